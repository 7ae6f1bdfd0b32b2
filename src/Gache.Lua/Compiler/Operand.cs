using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

internal enum OperandKind
{
    /// <summary>A constant or a register that is no target of an assignment.</summary>
    Value,
    Local,
    Upvalue,
    Global,

    /// <summary>A table and a key, both already values.</summary>
    Indexed,

    /// <summary>The result of the last instruction, whose register is not chosen yet.</summary>
    Result,
    Call,
    Varargs,
}

/// <summary>An expression that is parsed, and whose last instruction depends on how it is used.</summary>
/// <param name="Kind">The kind of expression.</param>
/// <param name="Index">The register, the constant, the upvalue, the table or the instruction.</param>
/// <param name="Name">The name of the value; for an indexed operand that of the table.</param>
/// <param name="Key">The key of an indexed operand.</param>
internal readonly record struct Operand(OperandKind Kind, int Index, VariableName Name = default, int Key = 0)
{
    public bool HasManyValues => Kind is OperandKind.Call or OperandKind.Varargs;

    public static Operand Value(int index, VariableName name = default) => new(OperandKind.Value, index, name);
}
