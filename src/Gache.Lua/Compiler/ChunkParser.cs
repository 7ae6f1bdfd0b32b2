using System.Runtime.CompilerServices;
using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

/// <summary>Parses a chunk and its functions in one pass, and bounds how deeply they nest.</summary>
internal sealed class ChunkParser
{
    private const int MaxDepth = 200;

    private readonly LuaChunk chunk;
    private readonly StatementParser statements;
    private int depth;

    public ChunkParser(ReadOnlySpan<byte> source, LuaChunk target)
    {
        chunk = target;
        Lexer = new Lexer(source.ToArray(), chunk.Name, Constants);
        Scope = new FunctionScope(Lexer, Constants, null, 0) { HasVarargs = true };
        statements = new StatementParser(this, Lexer, new ExpressionParser(this, Lexer));
    }

    public ConstantPool Constants { get; } = new();

    public FunctionScope Scope { get; private set; }

    private Lexer Lexer { get; }

    public Prototype ParseChunk()
    {
        Lexer.Advance();
        statements.ParseStatements();
        Lexer.Expect(TokenKind.EndOfSource);
        return Scope.Finish(chunk);
    }

    /// <summary>Parses the parameters and the body of a function.</summary>
    public Operand ParseFunction(int line, bool isMethod = false)
    {
        FunctionScope outer = Scope;
        Scope = new FunctionScope(Lexer, Constants, outer, line);
        Lexer.Expect(TokenKind.OpenParen);
        if (isMethod) Scope.Declare(Constants.Add("self"u8));
        if (Lexer.Token != TokenKind.CloseParen)
        {
            do
            {
                if (Lexer.Token == TokenKind.Name) Scope.Declare(Lexer.ExpectName());
                else Scope.HasVarargs = Lexer.Accept(TokenKind.Dots) ? true : throw Lexer.Error("<name> or '...' expected");
            }
            while (!Scope.HasVarargs && Lexer.Accept(TokenKind.Comma));
        }

        Scope.Parameters = Scope.Code.Locals;
        if (Scope.HasVarargs) Scope.ArgTable = Scope.Declare(Constants.Add("arg"u8));
        Scope.Code.Reserve(Scope.Code.Locals);
        Lexer.Expect(TokenKind.CloseParen);
        statements.ParseStatements();
        Lexer.ExpectClosing(TokenKind.End, TokenKind.Function, line);
        outer.Children.Add(Scope.Finish(chunk));
        Scope = outer;
        return new Operand(OperandKind.Result, outer.Code.Emit(OpCode.Closure, 0, outer.Children.Count - 1));
    }

    public void Descend()
    {
        if (++depth > MaxDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw Lexer.PlainError("chunk has too many syntax levels");
    }

    public void Ascend() => depth--;
}
