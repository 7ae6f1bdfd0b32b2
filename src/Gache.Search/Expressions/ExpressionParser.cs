using System.Text;
using Gache.Search.Results;
using Gache.Search.Text;

namespace Gache.Search.Expressions;

/// <summary>Parses the expression of an APPLY or a FILTER, with the precedence of RediSearch 8.</summary>
/// <param name="text">The expression.</param>
/// <param name="columnOf">Returns the column of a property, or refuses its name.</param>
/// <param name="termsColumn">Returns the column with the words that the query matches.</param>
internal sealed class ExpressionParser(byte[] text, Func<byte[], int> columnOf, Func<int> termsColumn)
{
    private const int NotLevel = 2;
    private const int TokensPerWorkUnit = 4;
    private const int BytesPerWorkUnit = 256;

    /// <summary>The binary operators that group to the left, from the loosest. A symbol stands before its own prefix.</summary>
    private static readonly string[][] Levels = [["||"], ["&&"], ["==", "!=", "<=", ">=", "<", ">"], ["+", "-"], ["*", "/", "%"]];

    private (Expression? Expression, int Column) lastProperty;
    private int at;
    private int depth;

    public int Tokens { get; private set; }

    /// <summary>Gets the work of one evaluation, apart from the text of the row.</summary>
    public int Work => 1 + (Tokens / TokensPerWorkUnit) + (text.Length / BytesPerWorkUnit);

    private ReadOnlySpan<byte> Rest => text.AsSpan(at);

    public Expression Parse()
    {
        SkipBlanks();
        Expression expression = Binary(0);
        return Rest.IsEmpty ? expression : throw SyntaxError();
    }

    private static Expression Constant(Value value) => _ => value;

    private static Expression ValueOf(int column) => evaluation => evaluation.Row[column];

    /// <summary>Returns a chain of "||" or of "&amp;&amp;". It ends at the first operand that decides it.</summary>
    private static Expression Logic(List<Expression> operands, bool deciding) => evaluation =>
    {
        foreach (Expression operand in operands)
        {
            if (Operators.IsTrue(operand(evaluation)) == deciding) return Operators.Of(deciding);
        }

        return Operators.Of(!deciding);
    };

    /// <summary>A chain is a loop and no tree, so the depth of an evaluation does not grow with its length.</summary>
    private static Expression Chain(List<Expression> operands, List<Func<Value, Value, Value>> operators) => evaluation =>
    {
        Value result = operands[0](evaluation);
        for (int i = 0; i < operators.Count; i++) result = operators[i](result, operands[i + 1](evaluation));
        return result;
    };

    private Expression Binary(int level)
    {
        if (level == Levels.Length) return Power();
        if (level == NotLevel && Take("!")) return Not();
        List<Expression> operands = [Binary(level + 1)];
        List<string> symbols = [];
        while (Array.Find(Levels[level], Take) is { } symbol)
        {
            symbols.Add(symbol);
            operands.Add(Binary(level + 1));
        }

        if (symbols.Count == 0) return operands[0];
        return level < NotLevel ? Logic(operands, deciding: level == 0) : Chain(operands, symbols.ConvertAll(Operators.Named));
    }

    private Expression Not()
    {
        Expression operand = Nested(() => Binary(NotLevel));
        return evaluation => Operators.Of(!Operators.IsTrue(operand(evaluation)));
    }

    private Expression Power()
    {
        Expression left = Operand();
        return Take("^") ? Chain([left, Nested(Power)], [Operators.Named("^")]) : left;
    }

    private Expression Nested(Func<Expression> parse)
    {
        Limits.Check(++depth, Limits.ExpressionDepth, "levels in an expression");
        Expression inner = parse();
        depth--;
        return inner;
    }

    private Expression Operand()
    {
        // In RediSearch a sign is part of its number, so "-2^2" is 4.
        if (Take("-")) return Chain([Constant(Value.Of(0)), Nested(Operand)], [Operators.Named("-")]);
        if (Take("+")) return Chain([Constant(Value.Of(0)), Nested(Operand)], [Operators.Named("+")]);
        if (Take("!")) return Not();
        if (Take("("))
        {
            Expression inner = Nested(() => Binary(0));
            return Take(")") ? inner : throw SyntaxError();
        }

        return Rest switch
        {
            [(byte)'@', ..] => Property(),
            [(byte)'"' or (byte)'\'', ..] => Quoted(),
            [>= (byte)'0' and <= (byte)'9', ..] => Number(),
            [byte first, ..] when char.IsAsciiLetter((char)first) => Symbol(),
            _ => throw SyntaxError(),
        };
    }

    private Expression Property()
    {
        int length = WordEnd(1);
        if (length == 1) throw SyntaxError();
        byte[] name = Characters.Unescape(Next(length)[1..]);
        int column = columnOf(name);
        lastProperty = (Read, column);
        return lastProperty.Expression;

        Value Read(Evaluation evaluation)
        {
            Value value = evaluation.Row[column];
            evaluation.Spend(value.Text.Length);
            return !value.IsMissing ? value : throw new RefusedException(
                $"Could not find the value for a parameter name, consider using EXISTS if applicable for {RefusedException.Show(name)}");
        }
    }

    private Expression Quoted()
    {
        int end = 1;
        while (end < Rest.Length && Rest[end] != Rest[0]) end += Characters.StartsWithEscape(Rest[end..]) ? 2 : 1;
        return end < Rest.Length ? Constant(Value.Of(Characters.Unescape(Next(end + 1)[1..^1]))) : throw SyntaxError();
    }

    private Expression Number()
    {
        int length = WordEnd(0);
        if (Rest[length..] is [(byte)'.', ..]) length = WordEnd(length + 1);
        if (Rest[(length - 1)..] is [(byte)'e' or (byte)'E', (byte)'+' or (byte)'-', ..]) length = WordEnd(length + 1);
        if (!Numbers.TryParse(Rest[..length], out double number)) throw SyntaxError();
        Next(length);
        return Constant(Value.Of(number));
    }

    private Expression Symbol()
    {
        string name = RefusedException.Show(Next(WordEnd(0)));
        if (name == "NULL") return Constant(Value.Null);
        if (name == "inf") return Constant(Value.Of(double.PositiveInfinity));
        if (!Take("(")) throw new RefusedException($"Unknown symbol '{name}'");
        List<Expression> arguments = [];
        while (!Take(")"))
        {
            if (arguments.Count > 0 && !Take(",")) throw SyntaxError();
            arguments.Add(Nested(() => Binary(0)));
        }

        if (name.Equals("matched_terms", StringComparison.OrdinalIgnoreCase)) arguments.Insert(0, ValueOf(termsColumn()));

        // A missing property is an error everywhere else.
        bool isExists = name.Equals("exists", StringComparison.OrdinalIgnoreCase);
        if (isExists && arguments is [{ } only] && only == lastProperty.Expression) arguments[0] = ValueOf(lastProperty.Column);
        return Functions.Call(name, [.. arguments]);
    }

    /// <summary>Returns where a word ends that begins at an offset of the rest.</summary>
    private int WordEnd(int offset)
    {
        while (offset < Rest.Length)
        {
            if (Characters.StartsWithEscape(Rest[offset..])) offset += 2;
            else if (Characters.IsWordPart(Rest[offset])) offset++;
            else break;
        }

        return offset;
    }

    private bool Take(string symbol)
    {
        if (Rest.Length < symbol.Length || !Ascii.Equals(Rest[..symbol.Length], symbol)) return false;
        Next(symbol.Length);
        return true;
    }

    private ReadOnlySpan<byte> Next(int length)
    {
        Limits.Check(++Tokens, Limits.ExpressionTokens, "tokens in expressions");
        ReadOnlySpan<byte> token = Rest[..length];
        at += length;
        SkipBlanks();
        return token;
    }

    private void SkipBlanks() => at = text.Length - Rest.TrimStart(Characters.Blanks).Length;

    private RefusedException SyntaxError() => new($"Syntax error at offset {at} near '{RefusedException.Show(Rest)}'");
}
