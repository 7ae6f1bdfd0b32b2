using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

/// <summary>Parses statements and writes their code.</summary>
internal sealed class StatementParser(ChunkParser parser, Lexer lexer, ExpressionParser expressions)
{
    private const int MaxTargets = 200;

    /// <summary>A loop's counter or iterator, its limit or state, and its step or control.</summary>
    private const int HiddenRegisters = 3;

    private FunctionScope Scope => parser.Scope;

    private CodeWriter Code => parser.Scope.Code;

    private bool IsAtEndOfBlock =>
        lexer.Token is TokenKind.Else or TokenKind.Elseif or TokenKind.End or TokenKind.Until or TokenKind.EndOfSource;

    public void ParseStatements()
    {
        parser.Descend();
        for (bool isLast = false; !isLast && !IsAtEndOfBlock; Code.Free = Code.Locals)
        {
            isLast = lexer.Token is TokenKind.Return or TokenKind.Break;
            ParseStatement(lexer.Line);
            lexer.Accept(TokenKind.Semicolon);
        }

        parser.Ascend();
    }

    private void ParseStatement(int line)
    {
        if (lexer.Token == TokenKind.Name) ParseCallOrAssignment();
        else if (lexer.Accept(TokenKind.Local)) ParseLocal();
        else if (lexer.Accept(TokenKind.If)) ParseIf(line);
        else if (lexer.Accept(TokenKind.Return)) ParseReturn();
        else if (lexer.Accept(TokenKind.Function)) ParseNamedFunction(line);
        else if (lexer.Token is TokenKind.While or TokenKind.Repeat or TokenKind.For) ParseLoop(line);
        else if (lexer.Accept(TokenKind.Break))
        {
            (int register, List<int> breaks) = Scope.Loop ?? throw lexer.Error("no loop to break");
            Code.Emit(OpCode.Close, register);
            breaks.Add(Code.Emit(OpCode.Jump, 0));
        }
        else if (lexer.Accept(TokenKind.Do))
        {
            ParseBlock();
            lexer.ExpectClosing(TokenKind.End, TokenKind.Do, line);
        }
        else ParseCallOrAssignment();
    }

    private void ParseBlock()
    {
        int register = Code.Locals;
        ParseStatements();
        Scope.EndBlock(register);
    }

    /// <summary>Parses a condition and the block that it guards, and returns the jump that skips the block.</summary>
    private int ParseGuardedBlock(TokenKind keyword)
    {
        int skip = Code.Emit(OpCode.JumpIfFalse, Code.Consume(expressions.Parse()));
        lexer.Expect(keyword);
        ParseBlock();
        return skip;
    }

    private void ParseIf(int line)
    {
        List<int> exits = [];
        do
        {
            int skip = ParseGuardedBlock(TokenKind.Then);
            if (lexer.Token is TokenKind.Else or TokenKind.Elseif) exits.Add(Code.Emit(OpCode.Jump, 0));
            Code.Land(skip);
        }
        while (lexer.Accept(TokenKind.Elseif));
        if (lexer.Accept(TokenKind.Else)) ParseBlock();
        lexer.ExpectClosing(TokenKind.End, TokenKind.If, line);
        exits.ForEach(Code.Land);
    }

    private void ParseLoop(int line)
    {
        (int, List<int>)? outer = Scope.Loop;
        (TokenKind keyword, int start, int register) = (lexer.Token, Code.Here, Code.Locals);
        List<int> exits = [];
        Scope.Loop = (register, exits);
        lexer.Advance();
        if (keyword == TokenKind.For) ParseFor(line);
        else if (keyword == TokenKind.While)
        {
            exits.Add(ParseGuardedBlock(TokenKind.Do));
            Code.Emit(OpCode.Jump, 0, start);
        }
        else
        {
            ParseStatements();
            lexer.ExpectClosing(TokenKind.Until, keyword, line);
            int condition = Code.Consume(expressions.Parse());
            Scope.EndBlock(register);
            Code.Emit(OpCode.JumpIfFalse, condition, start);
        }

        if (keyword != TokenKind.Repeat) lexer.ExpectClosing(TokenKind.End, keyword, line);
        exits.ForEach(Code.Land);
        Scope.Loop = outer;
    }

    private void ParseFor(int line)
    {
        int register = Code.Locals;
        List<int> names = ParseNames();
        bool isNumeric = names.Count == 1 && lexer.Accept(TokenKind.Assign);
        if (isNumeric)
        {
            Code.Push(expressions.Parse());
            lexer.Expect(TokenKind.Comma);
            Code.Push(expressions.Parse());
            Code.Push(lexer.Accept(TokenKind.Comma) ? expressions.Parse() : Operand.Value(parser.Constants.Add(1)));
        }
        else
        {
            if (names.Count == 1 && lexer.Token != TokenKind.In) throw lexer.Error("'=' or 'in' expected");
            lexer.Expect(TokenKind.In);
            line = lexer.Line;
            PushList(HiddenRegisters);
        }

        int hidden = parser.Constants.Add("(for generator)"u8);
        for (int i = 0; i < HiddenRegisters; i++) Scope.Declare(hidden);
        lexer.Expect(TokenKind.Do);
        int entry = Code.Emit(isNumeric ? OpCode.ForPrepare : OpCode.Jump, register);

        // The call of an iterator needs three registers, even if the loop has fewer variables.
        Code.Free = Code.Reserve(HiddenRegisters);
        Code.Reserve(names.Count);
        names.ForEach(name => Scope.Declare(name));
        ParseStatements();
        Scope.EndBlock(register + HiddenRegisters);
        Code.Land(entry);
        if (!isNumeric) Code.Emit(OpCode.Iterate, register, 0, names.Count, new VariableName(VariableKind.Local, hidden), line: line);
        Code.Emit(isNumeric ? OpCode.ForLoop : OpCode.IterateLoop, register, entry + 1, line: line);
        Scope.EndBlock(register);
    }

    private List<int> ParseNames()
    {
        List<int> names = [];
        do
        {
            names.Add(lexer.ExpectName());
            Scope.CheckSpaceFor(names.Count);
        }
        while (lexer.Accept(TokenKind.Comma));
        return names;
    }

    private void PushList(int wanted)
    {
        int first = Code.Free;
        Operand last = expressions.ParseList(out int count);
        Code.PushExactly(first, wanted, count, last);
    }

    private void ParseLocal()
    {
        if (lexer.Accept(TokenKind.Function))
        {
            LocalVariable variable = Scope.Declare(lexer.ExpectName());
            Code.Reserve();
            Code.Assign(new Operand(OperandKind.Local, variable.Register), parser.ParseFunction(lexer.Line));
            return;
        }

        List<int> names = ParseNames();
        if (lexer.Accept(TokenKind.Assign)) PushList(names.Count);
        else Code.PushExactly(Code.Free, names.Count, 1, Operand.Value(ConstantPool.Nil));
        foreach (int name in names) Scope.Declare(name);
    }

    private void ParseNamedFunction(int line)
    {
        Operand target = Scope.Resolve(lexer.ExpectName());
        while (lexer.Token == TokenKind.Dot) target = expressions.ParseField(target);
        bool isMethod = lexer.Token == TokenKind.Colon;
        if (isMethod) target = expressions.ParseField(target);
        Code.Assign(target, parser.ParseFunction(line, isMethod));
        Code.SetLastLine(line);
    }

    private void ParseReturn()
    {
        int first = Code.Free, count = 0;
        if (!IsAtEndOfBlock && lexer.Token != TokenKind.Semicolon)
        {
            Operand last = expressions.ParseList(out count);
            if (count == 1 && last.Kind == OperandKind.Call) Code[last.Index].Op = OpCode.TailCall;
            if (count == 1 && last.Kind == OperandKind.Local) first = last.Index;
            else count = expressions.PushAll(last, count);
        }

        Code.Emit(OpCode.Return, first, count);
    }

    private void ParseCallOrAssignment()
    {
        Operand target = expressions.ParseSuffixed();
        if (target.Kind == OperandKind.Call)
        {
            Code.PushMany(target, 0);
            return;
        }

        List<Operand> targets = [];
        for (AddTarget(targets, target); lexer.Accept(TokenKind.Comma);) AddTarget(targets, expressions.ParseSuffixed());
        lexer.Expect(TokenKind.Assign);
        int first = Code.Free;
        Operand last = expressions.ParseList(out int count);
        if (count != targets.Count) Code.PushExactly(first, targets.Count, count, last);
        else Code.Assign(targets[^1], last);
        for (int i = Code.Free - first - 1; i >= 0; i--) Code.Assign(targets[i], Operand.Value(first + i));
    }

    private void AddTarget(List<Operand> targets, Operand target)
    {
        if (target.Kind is not (OperandKind.Local or OperandKind.Upvalue or OperandKind.Global or OperandKind.Indexed))
            throw lexer.Error("syntax error");
        if (targets.Count == MaxTargets) throw Scope.TooMany(MaxTargets, "variables in assignment");

        // Targets are assigned from the right. In "t[i], i = 1, 2" the key must be a copy of the old i.
        int? copy = null;
        for (int i = 0; i < targets.Count && target.Kind == OperandKind.Local; i++)
        {
            if (targets[i].Kind != OperandKind.Indexed) continue;
            if (targets[i].Index == target.Index) targets[i] = targets[i] with { Index = copy ??= Code.Push(target).Index };
            if (targets[i].Key == target.Index) targets[i] = targets[i] with { Key = copy ??= Code.Push(target).Index };
        }

        targets.Add(target);
    }
}
