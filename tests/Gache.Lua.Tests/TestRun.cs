using System.Text;

namespace Gache.Lua.Tests;

/// <summary>Runs scripts with the globals that all tests share.</summary>
internal static class TestRun
{
    public const long Work = 128 << 20;
    public const int Bytes = 64 << 20;

    public static LuaGlobals Globals { get; } = new();

    public static LuaChunk Compile(string source) => LuaChunk.Compile(Encoding.UTF8.GetBytes(source), "s");

    public static LuaValue Execute(string source, LuaRun? run = null, long work = Work, int bytes = Bytes)
    {
        run ??= new LuaRun(Globals);
        run.Begin(work, bytes);
        return run.Execute(Compile(source));
    }

    /// <summary>Returns all results of a script with spaces between them, or the text of its error.</summary>
    public static string Show(string source, LuaRun? run = null)
    {
        const string Join = "local t = {...} for i = 1, select('#', ...) do t[i] = tostring(t[i]) end return table.concat(t, ' ')";
        try
        {
            Compile(source);
            return Execute($"return (function(...) {Join} end)((function() {source}\nend)())", run).ToString();
        }
        catch (LuaErrorException e)
        {
            return e.Message;
        }
    }
}
