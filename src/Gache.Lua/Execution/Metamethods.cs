namespace Gache.Lua.Execution;

/// <summary>The keys of metatables.</summary>
internal static class Metamethods
{
    public static readonly LuaString Index = new("__index");
    public static readonly LuaString NewIndex = new("__newindex");
    public static readonly LuaString Call = new("__call");
    public static readonly LuaString Concat = new("__concat");
    public static readonly LuaString Equal = new("__eq");
    public static readonly LuaString Less = new("__lt");
    public static readonly LuaString LessOrEqual = new("__le");
    public static readonly LuaString Text = new("__tostring");
    public static readonly LuaString Metatable = new("__metatable");

    private static readonly LuaString Negate = new("__unm");
    private static readonly LuaString[] Binary = [new("__add"), new("__sub"), new("__mul"), new("__div"), new("__mod"), new("__pow")];

    public static LuaString OfArithmetic(OpCode op) => op == OpCode.Negate ? Negate : Binary[op - OpCode.Add];
}
