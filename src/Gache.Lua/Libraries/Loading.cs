namespace Gache.Lua.Libraries;

/// <summary><c>loadstring</c> and <c>load</c>, which compile within the budget of the run.</summary>
internal static class Loading
{
    private const int BytesPerSourceByte = 100;
    private const int BytesPerChunk = 2000;
    private const int MaxNameLength = 59;
    private const int MaxQuotedLength = 43;

    /// <summary>A syntax error may unwind the deepest nesting that the parser allows, with one level for each byte.</summary>
    private const int MaxUnwoundLevels = 200;

    public static void Define(LuaTable globals)
    {
        globals.Define("loadstring", call => Compile(call, call.Text(0), call[1].IsNil ? call.Text(0) : call.Text(1)));
        globals.Define("load", Load);
    }

    private static void Load(LuaCall call)
    {
        LuaValue reader = call.Function(0);
        LuaString name = call[1].IsNil ? call.Run.NewString("=(load)"u8) : call.Text(1);
        var source = new TextBuilder(call.Run.Budget);
        LuaValue error;
        while (call.Run.Calls.TryCall(reader, [], 1, out error))
        {
            LuaValue piece = call.Run.Stack.Values[--call.Run.Stack.Top];
            if (piece.IsNil || piece.Text is { Length: 0 })
            {
                Compile(call, source.ToText(), name);
                return;
            }

            if (source.TryAppend(piece)) continue;
            error = call.Run.Error("reader function must return a string").Value;
            break;
        }

        call.Return(LuaValue.Nil);
        call.Return(error);
    }

    private static void Compile(LuaCall call, LuaString source, LuaString name)
    {
        LuaBudget budget = call.Run.Budget;
        budget.Allocate(BytesPerChunk + ((long)source.Length * BytesPerSourceByte));
        budget.Charge((long)source.Length * LuaChunk.WorkPerSourceByte);
        try
        {
            call.Return(LuaChunk.Compile(source.Bytes, Shorten(name.Abridged())).Main);
        }
        catch (LuaErrorException e)
        {
            budget.Charge(Cost.Throw + (Math.Min(source.Length, MaxUnwoundLevels) * Cost.UnwoundCall));
            call.Return(LuaValue.Nil);
            call.Return(e.Value);
        }
    }

    /// <summary>Makes the name for error messages: a given name, or the start of the source.</summary>
    private static string Shorten(string name)
    {
        if (name is ['=' or '@', ..]) return name.Substring(1, Math.Min(name.Length - 1, MaxNameLength));
        int length = Math.Min(name.AsSpan().IndexOfAny('\n', '\r') is >= 0 and int end ? end : name.Length, MaxQuotedLength);
        return $"[string \"{name[..length]}{(length < name.Length ? "..." : "")}\"]";
    }
}
