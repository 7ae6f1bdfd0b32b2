using Gache.Lua.Codecs;
using Gache.Lua.Execution;
using Gache.Lua.Libraries;

namespace Gache.Lua;

/// <summary>The read-only globals: the libraries and what the host adds. All runs and threads can share one instance.</summary>
public sealed class LuaGlobals
{
    /// <summary>Builds the globals.</summary>
    /// <param name="additions">The host's globals by their names. All tables in it are frozen.</param>
    public LuaGlobals(LuaTable? additions = null)
    {
        BaseLibrary.Define(Table);
        Loading.Define(Table);
        StringMetatable[Metamethods.Index] = Table[new LuaString("string")] = StringLibrary.Create();
        Table[new LuaString("table")] = TableLibrary.Create();
        Table[new LuaString("math")] = MathLibrary.Create();
        Table[new LuaString("bit")] = BitLibrary.Create();
        Table[new LuaString("cjson")] = new JsonLibrary(null).Create();
        Table[new LuaString("cmsgpack")] = MessagePackReader.CreateLibrary();
        Table[new LuaString("struct")] = StructLibrary.Create();
        for (int position = 0; additions is not null && additions.Next(ref position, out LuaValue name, out LuaValue value);)
            Table[name] = value;
        Table.Freeze();
        StringMetatable.Freeze();
    }

    /// <summary>Gets a function that turns an error's value into what <c>pcall</c> returns. It does not apply to <c>xpcall</c>.</summary>
    public Func<LuaValue, LuaValue>? CaughtError { get; init; }

    internal LuaTable Table { get; } = new();

    internal LuaTable StringMetatable { get; } = new();

    /// <summary>Makes the read of a table's missing field an error, as that of a missing global is.</summary>
    public static void ForbidMissingFields(LuaTable table)
    {
        table.Metatable = new LuaTable();
        table.Metatable.Define("__index", static call => throw call.Run.Errors.MissingGlobal(call.Text(1), level: 1));
    }
}
