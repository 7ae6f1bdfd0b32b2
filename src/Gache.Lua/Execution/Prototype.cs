namespace Gache.Lua.Execution;

/// <summary>The compiled code of one function.</summary>
internal sealed class Prototype
{
    public required LuaChunk Chunk { get; init; }

    public required Instruction[] Code { get; init; }

    public required SourceSite[] Sites { get; init; }

    public required ConcatName[] ConcatNames { get; init; }

    public required Prototype[] Children { get; init; }

    /// <summary>Gets the source of each upvalue in the enclosing function: a register, or ~x for its upvalue x.</summary>
    public required int[] Captures { get; init; }

    public required int Parameters { get; init; }

    public required int Registers { get; init; }

    public required bool HasVarargs { get; init; }

    /// <summary>Gets whether the function reads its extra arguments from the table <c>arg</c>, as in Lua 5.0.</summary>
    public required bool NeedsArgTable { get; init; }

    public long SizeInBytes =>
        200 + (Code.Length * 36L) + (ConcatNames.Length * 16L) + (Captures.Length * 4L) + Children.Sum(child => child.SizeInBytes);
}

/// <summary>A variable that a function shares with the function around it. It lives on the stack until its block ends.</summary>
internal sealed class Upvalue(int slot, Upvalue? below)
{
    private LuaValue detached;

    /// <summary>Gets the place on the stack, or -1.</summary>
    public int Slot { get; private set; } = slot;

    /// <summary>Gets or sets the next upvalue down the stack.</summary>
    public Upvalue? Below { get; set; } = below;

    public ref LuaValue Value(LuaValue[] stack) => ref Slot >= 0 ? ref stack[Slot] : ref detached;

    public void Detach(LuaValue[] stack) => (detached, Slot, Below) = (stack[Slot], -1, null);
}
