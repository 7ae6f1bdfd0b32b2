namespace Gache.Lua;

/// <summary>An ordinary error of a script, which <c>pcall</c> can catch, or a syntax error.</summary>
/// <param name="value">The value that the script gets, unchanged. <see cref="LuaRun.Error(string)"/> puts the place before a text.</param>
public sealed class LuaErrorException(LuaValue value) : Exception
{
    /// <summary>Gets the error's value: usually a string, but <c>error</c> takes any value.</summary>
    public LuaValue Value { get; } = value;

    /// <summary>Gets the line at which the script failed, from 1. It is set when the error leaves the run or the compiler.</summary>
    public int Line { get; internal set; }

    /// <summary>Gets the name of the missing global variable, if the script has failed by reading one; else null.</summary>
    public string? MissingGlobal { get; internal set; }

    /// <inheritdoc/>
    public override string Message => Value.ToString();
}
