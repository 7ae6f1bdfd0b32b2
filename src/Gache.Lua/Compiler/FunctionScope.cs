using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

/// <summary>A local variable while its block is parsed.</summary>
internal sealed class LocalVariable(int name, FunctionScope owner, int register, LocalVariable? shadowed)
{
    public int Name => name;

    public FunctionScope Owner => owner;

    public int Register => register;

    public LocalVariable? Shadowed => shadowed;

    public bool IsUsed { get; set; }

    public bool IsCaptured { get; set; }
}

/// <summary>The variables, loops and inner functions of the function that is being parsed.</summary>
internal sealed class FunctionScope(Lexer lexer, ConstantPool constants, FunctionScope? parent, int line)
{
    private const int MaxLocals = 200;
    private const int MaxUpvalues = 60;

    // All functions of a chunk share this map, so that a name is found in constant time.
    private readonly Dictionary<int, LocalVariable?> visible = parent?.visible ?? [];
    private readonly List<LocalVariable> locals = [];
    private readonly Dictionary<LocalVariable, int> upvalues = [];
    private readonly List<int> captures = [];

    public CodeWriter Code { get; } = new(lexer, constants);

    public List<Prototype> Children { get; } = [];

    public int Parameters { get; set; }

    public bool HasVarargs { get; set; }

    public bool UsesVarargs { get; set; }

    public LocalVariable? ArgTable { get; set; }

    /// <summary>Gets or sets the innermost loop: its first register, and the jumps that leave it.</summary>
    public (int Register, List<int> Breaks)? Loop { get; set; }

    public void CheckSpaceFor(int newLocals)
    {
        if (locals.Count + newLocals > MaxLocals) throw TooMany(MaxLocals, "local variables");
    }

    public LuaErrorException TooMany(int limit, string what) =>
        lexer.PlainError($"{(parent is null ? "main function" : $"function at line {line}")} has more than {limit} {what}");

    /// <summary>Gives a name to the first register behind the local variables.</summary>
    public LocalVariable Declare(int name)
    {
        CheckSpaceFor(1);
        var variable = new LocalVariable(name, this, Code.Locals++, visible.GetValueOrDefault(name));
        locals.Add(variable);
        return visible[name] = variable;
    }

    /// <summary>Ends the variables from a register on. Closures keep their own copies of them.</summary>
    public void EndBlock(int register)
    {
        bool isCaptured = false;
        for (; locals.Count > register; locals.RemoveAt(locals.Count - 1))
        {
            isCaptured |= locals[^1].IsCaptured;
            visible[locals[^1].Name] = locals[^1].Shadowed;
        }

        if (isCaptured) Code.Emit(OpCode.Close, register);
        Code.Free = Code.Locals = register;
    }

    public Operand Resolve(int name)
    {
        if (visible.GetValueOrDefault(name) is not { } variable)
            return new Operand(OperandKind.Global, name, new VariableName(VariableKind.Global, name));
        variable.IsUsed = true;
        return variable.Owner == this
            ? new Operand(OperandKind.Local, variable.Register, new VariableName(VariableKind.Local, name))
            : new Operand(OperandKind.Upvalue, Capture(variable), new VariableName(VariableKind.Upvalue, name));
    }

    public Prototype Finish(LuaChunk chunk)
    {
        EndBlock(0);
        Code.Emit(OpCode.Return, 0);
        (Instruction[] code, SourceSite[] sites) = Code.ToArrays();
        return new Prototype
        {
            Chunk = chunk,
            Code = code,
            Sites = sites,
            ConcatNames = [.. Code.ConcatNames],
            Children = [.. Children],
            Captures = [.. captures],
            Parameters = Parameters,
            Registers = Code.Registers,
            HasVarargs = HasVarargs,
            NeedsArgTable = ArgTable is { IsUsed: true } && !UsesVarargs,
        };
    }

    private int Capture(LocalVariable variable)
    {
        if (upvalues.TryGetValue(variable, out int index)) return index;
        variable.IsCaptured = true;
        int source = variable.Owner == parent ? variable.Register : ~parent!.Capture(variable);
        if (captures.Count == MaxUpvalues) throw TooMany(MaxUpvalues, "upvalues");
        captures.Add(source);
        return upvalues[variable] = captures.Count - 1;
    }
}
