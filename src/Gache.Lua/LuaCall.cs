namespace Gache.Lua;

/// <summary>One call of a host function: its arguments, counted from 0, and its results.</summary>
public readonly ref struct LuaCall
{
    internal LuaCall(LuaRun run, ReadOnlySpan<LuaValue> arguments)
    {
        Run = run;
        Arguments = arguments;
    }

    /// <summary>Gets the run that calls.</summary>
    public LuaRun Run { get; }

    /// <summary>Gets the arguments.</summary>
    public ReadOnlySpan<LuaValue> Arguments { get; }

    /// <summary>Gets the number of arguments.</summary>
    public int Count => Arguments.Length;

    /// <summary>Gets an argument, or <c>nil</c> behind the last one.</summary>
    public LuaValue this[int index] => index < Arguments.Length ? Arguments[index] : default;

    /// <summary>Adds one result.</summary>
    public void Return(LuaValue value) => Run.Stack.Push(value);

    /// <summary>Returns an argument that must be a string or a number, as a string.</summary>
    public LuaString Text(int index) => this[index].Text ?? Run.AsText(this[index]) ?? throw WrongType(index, "string");

    /// <summary>Returns an argument that must be a number, or a string that holds one.</summary>
    public double Number(int index) => this[index] is { IsNumber: true } value ? value.Number
        : Run.TryAsNumber(this[index], out double number) ? number : throw WrongType(index, "number");

    /// <summary>Returns an argument that must be a table.</summary>
    public LuaTable Table(int index) => this[index].Table ?? throw WrongType(index, "table");

    /// <summary>Makes the error <c>bad argument #1 to 'name' (reason)</c>, for the caller to throw.</summary>
    public LuaErrorException BadArgument(int index, string reason) => Run.Errors.BadArgument(index, reason);

    internal LuaValue Any(int index) => index < Count ? Arguments[index] : throw BadArgument(index, "value expected");

    internal long Integer(int index) => LuaNumber.ToInt64(Number(index));

    internal long Integer(int index, long fallback) => this[index].IsNil ? fallback : Integer(index);

    internal LuaValue Function(int index) => this[index].Function ?? throw WrongType(index, "function");

    /// <summary>Returns the place of an argument among the allowed strings.</summary>
    internal int Option(int index, params ReadOnlySpan<string> options)
    {
        Run.Budget.Charge(Cost.Object);
        string name = Text(index).Abridged();
        return options.IndexOf(name) is >= 0 and int place ? place : throw BadArgument(index, $"invalid option '{name}'");
    }

    internal LuaErrorException WrongType(int index, string expected) =>
        BadArgument(index, $"{expected} expected, got {(index < Count ? this[index].TypeName : "no value")}");
}
