using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;

namespace Gache.Json.Paths;

/// <summary>Parses a path by recursive descent. Spaces may stand between any two tokens.</summary>
/// <remarks>The first mistake moves the parser to the end of the text. So all loops end, and no caller needs to check for it.</remarks>
internal ref struct PathParser(ReadOnlySpan<byte> path)
{
    private const int MaxNesting = 32;

    private readonly ReadOnlySpan<byte> text = path;
    private int at;
    private int nesting;
    private string? mistake;

    private readonly char Next => at < text.Length ? (char)text[at] : '\0';

    private readonly bool IsAtName => char.IsAsciiLetterOrDigit(Next) || !char.IsAscii(Next) || "_-:/$#%+^~`".Contains(Next);

    public static bool TryParse(ReadOnlySpan<byte> text, [NotNullWhen(true)] out JsonPath? path, [NotNullWhen(false)] out string? error)
    {
        bool isLegacy = JsonPath.HasLegacySyntax(text);
        var parser = new PathParser(text) { at = isLegacy ? 0 : 1 };
        if (text.Length > JsonPath.MaxBytes || !Utf8.IsValid(text)) parser.Fail("at most 64 KiB of UTF-8");
        Selector[] selectors = parser.ReadSelectors();
        if (selectors.Length == 0) parser.Fail("a name, `$`, `.` or `[`");
        if (parser.at < text.Length) parser.Fail("`.` or `[`");
        error = parser.mistake;
        path = error is null ? new JsonPath(selectors, isLegacy) : null;
        return error is null;
    }

    private static byte[] Quote(ReadOnlySpan<byte> plain)
    {
        var quoted = new ArrayBufferWriter<byte>(plain.Length + 2);
        JsonText.WriteString(plain, quoted);
        return quoted.WrittenSpan.ToArray();
    }

    private Selector[] ReadSelectors()
    {
        List<Selector> selectors = [];
        if (SkipSpaces() == '*' || IsAtName) selectors.Add(ReadSelector());
        while (SkipSpaces() is '.' or '[')
        {
            if (Take("..")) selectors.Add(new DescentSelector());
            else if (Next == '.') at++;
            selectors.Add(ReadSelector());
        }

        return [.. selectors];
    }

    private Selector ReadSelector()
    {
        if (Take("*")) return new WildcardSelector();
        if (Take("["))
        {
            Selector inside = ReadInsideBrackets();
            if (!Take("]")) Fail("`]`");
            return inside;
        }

        if (!IsAtName) Fail("a name, `*` or `[`");
        int start = at;
        while (IsAtName) at++;
        return new NameSelector([(byte)'"', .. text[start..at], (byte)'"']);
    }

    private Selector ReadInsideBrackets()
    {
        if (Take("*")) return new WildcardSelector();
        if (Take("?")) return new FilterSelector(ReadCondition());
        bool hasNames = Next is '"' or '\'';
        int start = at;
        int? first = ReadInteger();
        if (Take(":")) return ReadSlice(first ?? 0);
        if (mistake is null) at = start;

        List<Selector> parts = [];
        do
        {
            if (hasNames) parts.Add(new NameSelector(ReadString()));
            else if (ReadInteger() is { } index) parts.Add(new IndexSelector(index));
            else Fail(parts.Count > 0 ? "an index" : "a quoted name, an index, a slice, `*` or `?`");
        }
        while (Take(","));

        return parts.Count == 1 ? parts[0] : new UnionSelector(parts);
    }

    private SliceSelector ReadSlice(int start)
    {
        int end = ReadInteger() ?? int.MaxValue;
        int stride = Take(":") ? ReadInteger() ?? 1 : 1;
        if (stride < 1) Fail("a step above 0");
        return new SliceSelector(start, end, stride);
    }

    private Condition ReadCondition()
    {
        if (++nesting > MaxNesting) Fail("at most 32 levels of filters and parentheses");
        Condition condition = ReadJunction(isOr: true);
        nesting--;
        return condition;
    }

    private Condition ReadJunction(bool isOr)
    {
        List<Condition> parts = [];
        do
        {
            parts.Add(isOr ? ReadJunction(isOr: false) : ReadTest());
        }
        while (Take(isOr ? "||" : "&&"));

        return parts.Count == 1 ? parts[0] : new Junction(parts, isOr);
    }

    private Condition ReadTest()
    {
        if (Take("("))
        {
            Condition inner = ReadCondition();
            if (!Take(")")) Fail("`)`");
            return inner;
        }

        Operand left = ReadOperand();
        foreach (string symbol in Comparison.Operators)
            if (Take(symbol)) return new Comparison(left, symbol, ReadOperand());

        return left;
    }

    private Operand ReadOperand()
    {
        bool isRelative = Take("@");
        if (isRelative || Take("$")) return new PathOperand(new JsonPath(ReadSelectors(), isLegacy: false), isRelative);
        if (Next is '"' or '\'') return new Literal(ReadString());
        int start = at;
        while (char.IsAsciiLetterOrDigit(Next) || Next is '-' or '+' or '.') at++;
        if (!JsonText.TryCanonicalize(text[start..at], out ReadOnlySpan<byte> value, out _))
        {
            at = start;
            Fail("`@`, `$`, a number, a quoted string, true, false or null");
        }

        return new Literal(value.ToArray());
    }

    /// <summary>Reads text in either kind of quotes as a canonical string. A backslash escapes only itself and that quote.</summary>
    private byte[] ReadString()
    {
        char quote = SkipSpaces();
        if (!Take("'") && !Take("\"")) Fail("a quoted name");
        List<byte> plain = [];
        while (at < text.Length && Next != quote)
        {
            bool isEscaped = Next == '\\';
            if (isEscaped) at++;
            if (isEscaped && Next != quote && Next != '\\') Fail("a quote or a second backslash");
            else plain.Add(text[at++]);
        }

        if (at < text.Length) at++;
        else Fail("the closing quote");
        return Quote([.. plain]);
    }

    /// <summary>Reads an integer if one follows. No array has 2^31 elements, so a larger one is cut down.</summary>
    private int? ReadInteger()
    {
        bool isNegative = Take("-");
        if (isNegative && !char.IsAsciiDigit(Next)) Fail("a digit");
        if (!char.IsAsciiDigit(Next)) return null;
        long value = text[at++] - '0';
        while (value > 0 && char.IsAsciiDigit(Next)) value = Math.Min(int.MaxValue, (10 * value) + (text[at++] - '0'));
        return (int)(isNegative ? -value : value);
    }

    private char SkipSpaces()
    {
        while (Next == ' ') at++;
        return Next;
    }

    private bool Take(string token)
    {
        if (SkipSpaces() != token[0] || at + token.Length > text.Length || !Ascii.Equals(text.Slice(at, token.Length), token)) return false;
        at += token.Length;
        return true;
    }

    private void Fail(string expected)
    {
        mistake ??= $"invalid path: expected {expected} at position {at}";
        at = text.Length;
    }
}
