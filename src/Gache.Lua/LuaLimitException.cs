namespace Gache.Lua;

/// <summary>The bounds of a <see cref="LuaBudget"/>.</summary>
public enum LuaLimit
{
    /// <summary>The units of work.</summary>
    Work,

    /// <summary>The allocated bytes.</summary>
    Memory,
}

/// <summary>Ends a run that has used up its budget. A script cannot catch it.</summary>
/// <param name="limit">The bound that the run has reached.</param>
public sealed class LuaLimitException(LuaLimit limit)
    : Exception(limit == LuaLimit.Work ? "The script does too much work." : "The script allocates too much memory.")
{
    /// <summary>Gets the bound that the run has reached.</summary>
    public LuaLimit Limit { get; } = limit;

    /// <summary>Gets the line at which the script was stopped, or 0 if none was running.</summary>
    public int Line { get; internal set; }
}
