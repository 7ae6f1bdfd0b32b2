using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

/// <summary>Parses expressions and writes their code. A chain such as <c>1 + 1 + 1</c> or <c>a.b.c</c> needs no depth.</summary>
internal sealed class ExpressionParser(ChunkParser parser, Lexer lexer)
{
    private const int UnaryPriority = 7;
    private const int ItemsPerStore = 50;

    private CodeWriter Code => parser.Scope.Code;

    /// <summary>Parses an expression up to the first operator whose priority is not above the given one.</summary>
    public Operand Parse(int abovePriority = 0)
    {
        parser.Descend();
        Operand left = lexer.Accept(TokenKind.Not) ? Code.Operate(OpCode.Not, Parse(UnaryPriority))
            : lexer.Accept(TokenKind.Minus) ? Code.Operate(OpCode.Negate, Parse(UnaryPriority))
            : lexer.Accept(TokenKind.Hash) ? Code.Operate(OpCode.Length, Parse(UnaryPriority))
            : ParseSimple();
        while (Describe(lexer.Token).Priority > abovePriority) left = ParseOperator(left);
        parser.Ascend();
        return left;
    }

    /// <summary>Parses a list of expressions, and pushes all but the last.</summary>
    public Operand ParseList(out int count)
    {
        Operand last = Parse();
        for (count = 1; lexer.Accept(TokenKind.Comma); count++)
        {
            Code.Push(last);
            last = Parse();
        }

        return last;
    }

    /// <summary>Pushes the last expression of a list with all its values, and returns the count for the next instruction.</summary>
    public int PushAll(Operand last, int count)
    {
        if (last.HasManyValues) Code.PushMany(last, Instruction.All);
        else Code.Push(last);
        return last.HasManyValues ? Instruction.All : count;
    }

    /// <summary>Parses a name or a parenthesis, and the keys and calls behind it.</summary>
    public Operand ParseSuffixed()
    {
        Operand operand = ParsePrimary();
        while (true)
        {
            if (lexer.Token == TokenKind.Dot) operand = ParseField(operand);
            else if (lexer.Token == TokenKind.OpenBracket) operand = ParseKey(Code.ToValue(operand));
            else if (lexer.Accept(TokenKind.Colon)) operand = ParseMethodCall(operand, lexer.ExpectName());
            else if (lexer.Token is TokenKind.OpenParen or TokenKind.Text or TokenKind.OpenBrace)
                operand = ParseCall(Code.Push(operand), 0);
            else return operand;
        }
    }

    /// <summary>Parses a dot or a colon, and the name behind it.</summary>
    public Operand ParseField(Operand table)
    {
        table = Code.ToValue(table);
        lexer.Advance();
        return new Operand(OperandKind.Indexed, table.Index, table.Name, lexer.ExpectName());
    }

    private static (int Priority, OpCode Op) Describe(TokenKind token) => token switch
    {
        TokenKind.Or => (1, OpCode.JumpIfTrue),
        TokenKind.And => (2, OpCode.JumpIfFalse),
        TokenKind.Equal => (3, OpCode.Equal),
        TokenKind.NotEqual => (3, OpCode.NotEqual),
        TokenKind.Less or TokenKind.Greater => (3, OpCode.Less),
        TokenKind.LessOrEqual or TokenKind.GreaterOrEqual => (3, OpCode.LessOrEqual),
        TokenKind.Concat => (4, OpCode.Concat),
        TokenKind.Plus => (5, OpCode.Add),
        TokenKind.Minus => (5, OpCode.Subtract),
        TokenKind.Star => (6, OpCode.Multiply),
        TokenKind.Slash => (6, OpCode.Divide),
        TokenKind.Percent => (6, OpCode.Modulo),
        TokenKind.Caret => (8, OpCode.Power),
        _ => default,
    };

    /// <summary>Rounds a size up to four significant bits, as C Lua does. The size decides which border <c>#</c> finds.</summary>
    private static int RoundSize(int size) => size < 16 ? size : 2 * RoundSize((size + 1) / 2);

    private Operand ParseOperator(Operand left)
    {
        (int priority, OpCode op) = Describe(lexer.Token);
        bool isSwapped = lexer.Token is TokenKind.Greater or TokenKind.GreaterOrEqual;
        lexer.Advance();
        if (op == OpCode.Concat) return Code.Concat(Code.Push(left), Parse(priority - 1));
        if (op is not (OpCode.JumpIfTrue or OpCode.JumpIfFalse))
            return Code.Operate(op, Code.ToValue(left), Parse(op == OpCode.Power ? priority - 1 : priority), isSwapped);

        int jump = Code.Emit(op, Code.Consume(Code.Push(left)));
        Operand right = Code.Push(Parse(priority));
        Code.Land(jump);
        return Operand.Value(right.Index);
    }

    private Operand ParseSimple()
    {
        int constant = lexer.Constant;
        if (lexer.Accept(TokenKind.Number) || lexer.Accept(TokenKind.Text)) return Operand.Value(constant);
        if (lexer.Accept(TokenKind.Nil)) return Operand.Value(ConstantPool.Nil);
        if (lexer.Accept(TokenKind.True)) return Operand.Value(ConstantPool.True);
        if (lexer.Accept(TokenKind.False)) return Operand.Value(ConstantPool.False);
        if (lexer.Accept(TokenKind.Function)) return parser.ParseFunction(lexer.Line);
        if (lexer.Token == TokenKind.OpenBrace) return ParseTable();
        if (lexer.Token != TokenKind.Dots) return ParseSuffixed();
        if (!parser.Scope.HasVarargs) throw lexer.Error("cannot use '...' outside a vararg function");
        parser.Scope.UsesVarargs = true;
        lexer.Advance();
        return new Operand(OperandKind.Varargs, Code.Emit(OpCode.Varargs, 0, 0, 1));
    }

    private Operand ParsePrimary()
    {
        if (lexer.Token == TokenKind.Name) return parser.Scope.Resolve(lexer.ExpectName());
        int line = lexer.Line;
        if (!lexer.Accept(TokenKind.OpenParen)) throw lexer.Error("unexpected symbol");
        Operand inner = Parse();
        lexer.ExpectClosing(TokenKind.CloseParen, TokenKind.OpenParen, line);
        return inner.Kind == OperandKind.Result ? inner : Code.ToValue(inner);
    }

    private Operand ParseKey(Operand table)
    {
        lexer.Advance();
        Operand key = Code.ToValue(Parse());
        lexer.Expect(TokenKind.CloseBracket);
        return new Operand(OperandKind.Indexed, table.Index, table.Name, key.Index);
    }

    private Operand ParseMethodCall(Operand self, int name)
    {
        self = Code.ToValue(self);
        Code.Release(self.Index);
        int register = Code.Reserve(2);
        Code.Emit(OpCode.GetMethod, register, self.Index, name, self.Name);
        return ParseCall(Operand.Value(register, new VariableName(VariableKind.Method, name)), 1);
    }

    private Operand ParseCall(Operand function, int pushed)
    {
        int line = lexer.Line, arguments = pushed;
        if (lexer.Token is TokenKind.Text or TokenKind.OpenBrace) arguments = PushAll(ParseSimple(), pushed + 1);
        else
        {
            if (lexer.Token != TokenKind.OpenParen) throw lexer.Error("function arguments expected");
            if (line != lexer.PreviousLine) throw lexer.Error("ambiguous syntax (function call x new statement)");
            lexer.Advance();
            if (lexer.Token != TokenKind.CloseParen) arguments = PushAll(ParseList(out int count), pushed + count);
            lexer.ExpectClosing(TokenKind.CloseParen, TokenKind.OpenParen, line);
        }

        Code.Free = function.Index + 1;
        return new Operand(OperandKind.Call, Code.Emit(OpCode.Call, function.Index, arguments, 1, function.Name, line: line));
    }

    private Operand ParseTable()
    {
        int line = lexer.Line, register = Code.Reserve(), creation = Code.Emit(OpCode.NewTable, register);
        int stored = 0, pushed = 0, fields = 0;
        Operand? item = null;
        lexer.Advance();
        while (lexer.Token != TokenKind.CloseBrace)
        {
            if (item is not null) Code.Push(item.Value);
            item = null;
            if (pushed == ItemsPerStore)
            {
                Code.Emit(OpCode.SetItems, register, pushed, stored);
                (stored, pushed, Code.Free) = (stored + pushed, 0, register + 1);
            }

            if (TryParseTableField(register)) fields++;
            else (item, pushed) = (Parse(), pushed + 1);
            if (!lexer.Accept(TokenKind.Comma) && !lexer.Accept(TokenKind.Semicolon)) break;
        }

        lexer.ExpectClosing(TokenKind.CloseBrace, TokenKind.OpenBrace, line);
        if (pushed > 0) Code.Emit(OpCode.SetItems, register, item is null ? pushed : PushAll(item.Value, pushed), stored);
        Code[creation].B = RoundSize(stored + pushed - (item is { HasManyValues: true } ? 1 : 0));
        Code[creation].C = fields;
        Code.Free = register + 1;
        return Operand.Value(register);
    }

    private bool TryParseTableField(int register)
    {
        int free = Code.Free;
        Operand field;
        if (lexer.Token == TokenKind.OpenBracket) field = ParseKey(Operand.Value(register));
        else if (lexer.Token != TokenKind.Name || !lexer.IsFollowedBy(TokenKind.Assign)) return false;
        else field = new Operand(OperandKind.Indexed, register, Key: lexer.ExpectName());
        lexer.Expect(TokenKind.Assign);
        Code.Assign(field, Parse());
        Code.Free = free;
        return true;
    }
}
