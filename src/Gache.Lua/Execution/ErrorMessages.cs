namespace Gache.Lua.Execution;

/// <summary>Words the errors of a run as Lua 5.1 does, with the line and the name of the variable.</summary>
internal sealed class ErrorMessages(LuaRun run, ValueStack stack)
{
    /// <summary>Gets the line of the innermost function of the script, or 0.</summary>
    public int Line
    {
        get
        {
            int depth = stack.Depth - 1;
            while (depth >= 0 && stack.PrototypeAt(depth) is null) depth--;
            return SiteAt(depth).Line;
        }
    }

    /// <summary>Returns "name:line: " for the running function (level 0) or a caller. It is empty for a host function.</summary>
    public string Place(long level)
    {
        int depth = stack.Depth - 1;
        for (; level > 0 && depth >= 0; depth--)
        {
            run.Budget.Charge(Cost.CopiedValue);
            level -= 1 + stack[depth].TailCalls;
        }

        return level == 0 && depth >= 0 && stack.PrototypeAt(depth) is { } code ? $"{code.Chunk.Name}:{SiteAt(depth).Line}: " : "";
    }

    public LuaErrorException InOperation(string message) => Make(Place(0) + message);

    public LuaErrorException InHostFunction(string message) => Make(Place(1) + message);

    public LuaErrorException ReadOnly() => InOperation("Attempt to modify a readonly table");

    public LuaErrorException MissingGlobal(LuaString name, int level)
    {
        string shown = name.Abridged();
        LuaErrorException error = Make($"{Place(level)}Script attempted to access nonexistent global variable '{shown}'");
        error.MissingGlobal = shown;
        return error;
    }

    public LuaErrorException BadArgument(int index, string reason)
    {
        int caller = stack.Depth - 2;
        bool isNamed = InstructionAt(caller) is { Op: OpCode.Call or OpCode.TailCall or OpCode.Iterate };
        VariableName function = isNamed ? SiteAt(caller).First : default;
        string name = Spell(function, caller);
        bool isMethod = function.Kind == VariableKind.Method;
        if (isMethod && index == 0) return InHostFunction($"calling '{name}' on bad self ({reason})");
        return InHostFunction($"bad argument #{(isMethod ? index : index + 1)} to '{name}' ({reason})");
    }

    /// <summary>Blames the first (0) or the second (1) operand of the current instruction, or a value without a name (negative).</summary>
    public LuaErrorException WrongOperand(string action, LuaValue value, int operand)
    {
        SourceSite site = SiteAt(stack.Depth - 1);
        return WrongType(action, value, operand switch { 0 => site.First, 1 => site.Second, _ => default });
    }

    public LuaErrorException NotCallable(LuaValue value, int slot)
    {
        bool isNamed = InstructionAt(stack.Depth - 1) is { Op: OpCode.Call or OpCode.TailCall } call && stack.Current.Base + call.A == slot;
        return WrongOperand("call", value, isNamed ? 0 : -1);
    }

    public LuaErrorException NotJoinable(int slot)
    {
        ConcatName[] names = stack.PrototypeAt(stack.Depth - 1)!.ConcatNames;
        (int place, int register) = (stack.Current.Next - 1, slot - stack.Current.Base);
        run.Budget.Charge((long)names.Length * Cost.CopiedValue);
        ConcatName operand = Array.Find(names, name => name.Place == place && name.Register == register);
        return WrongType("concatenate", stack.Values[slot], operand.Name);
    }

    public LuaErrorException NotComparable(LuaValue left, LuaValue right) => InOperation(left.Kind == right.Kind
        ? $"attempt to compare two {left.TypeName} values"
        : $"attempt to compare {left.TypeName} with {right.TypeName}");

    private LuaErrorException Make(string message)
    {
        var text = new LuaString(message);
        run.Budget.Allocate(Cost.StringBytes + text.Length);
        return new LuaErrorException(text);
    }

    private LuaErrorException WrongType(string action, LuaValue value, VariableName name) => InOperation(name.Kind == VariableKind.None
        ? $"attempt to {action} a {value.TypeName} value"
        : $"attempt to {action} {name.Kind.ToString().ToLowerInvariant()} '{Spell(name, stack.Depth - 1)}' (a {value.TypeName} value)");

    private string Spell(VariableName name, int depth) =>
        name.Name < 0 && stack.PrototypeAt(depth)!.Chunk.Constants[~name.Name].Text is { } text ? text.Abridged() : "?";

    private Instruction? InstructionAt(int depth) => depth >= 0 ? stack.PrototypeAt(depth)?.Code[Math.Max(0, stack[depth].Next - 1)] : null;

    private SourceSite SiteAt(int depth) =>
        depth >= 0 && stack.PrototypeAt(depth) is { } code ? code.Sites[Math.Max(0, stack[depth].Next - 1)] : default;
}
