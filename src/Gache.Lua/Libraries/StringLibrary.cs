using Gache.Lua.Execution;

namespace Gache.Lua.Libraries;

/// <summary>The table <c>string</c>.</summary>
internal static class StringLibrary
{
    public static LuaTable Create()
    {
        var library = new LuaTable();
        library.Define("len", call => call.Return(call.Text(0).Length));
        library.Define("sub", Substring);
        library.Define("byte", Bytes);
        library.Define("char", Characters);
        library.Define("rep", Repeat);
        library.Define("reverse", Reverse);
        library.Define("lower", call => ChangeCase(call, 'A'));
        library.Define("upper", call => ChangeCase(call, 'a'));
        library.Define("format", StringFormat.Format);
        library.Define("find", call => PatternFunctions.Find(call, returnsPlace: true));
        library.Define("match", call => PatternFunctions.Find(call, returnsPlace: false));
        library.Define("gmatch", PatternFunctions.Iterate);
        library.Define("gfind", PatternFunctions.Iterate);
        library.Define("gsub", PatternFunctions.Replace);
        library.Define("dump", Dump);
        return library;
    }

    /// <summary>Turns a position that counts from the end into one that counts from 1. It is 0 before the start.</summary>
    public static long Position(long position, int length) => position >= 0 ? position : Math.Max(0, length + position + 1);

    private static (int Start, int Length) Range(LuaString text, long first, long last)
    {
        first = Math.Max(1, Position(first, text.Length));
        last = Math.Min(text.Length, Position(last, text.Length));
        return first > last ? default : ((int)first - 1, (int)(last - first) + 1);
    }

    private static void Substring(LuaCall call)
    {
        LuaString text = call.Text(0);
        (int start, int length) = Range(text, call.Integer(1), call.Integer(2, -1));
        call.Return(call.Run.Slice(text, start, length));
    }

    private static void Bytes(LuaCall call)
    {
        LuaString text = call.Text(0);
        long first = Position(call.Integer(1, 1), text.Length);
        (int start, int length) = Range(text, first, call.Integer(2, first));
        if (length + call.Count > ValueStack.MaxResults) throw call.Run.Error("stack overflow (string slice too long)");
        foreach (byte c in text.Bytes.Slice(start, length)) call.Return(c);
    }

    private static void Characters(LuaCall call)
    {
        var text = new TextBuilder(call.Run.Budget);
        for (int i = 0; i < call.Count; i++)
            text.Append((int)call.Integer(i) is >= 0 and <= byte.MaxValue and int c ? c : throw call.BadArgument(i, "invalid value"));
        call.Return(text.ToText());
    }

    private static void Repeat(LuaCall call)
    {
        ReadOnlySpan<byte> part = call.Text(0).Bytes;
        var text = new TextBuilder(call.Run.Budget);
        Span<byte> all = text.Extend(part.Length * Math.Clamp(call.Integer(1), 0, int.MaxValue));
        if (!all.IsEmpty) part.CopyTo(all);
        for (int done = part.Length, count; done < all.Length; done += count)
            all[..(count = Math.Min(done, all.Length - done))].CopyTo(all[done..]);
        call.Return(text.ToText());
    }

    private static void Reverse(LuaCall call)
    {
        ReadOnlySpan<byte> source = call.Text(0).Bytes;
        var text = new TextBuilder(call.Run.Budget);
        Span<byte> target = text.Extend(source.Length);
        source.CopyTo(target);
        target.Reverse();
        call.Return(text.ToText());
    }

    private static void ChangeCase(LuaCall call, char firstLetter)
    {
        ReadOnlySpan<byte> source = call.Text(0).Bytes;
        call.Run.Budget.Charge((long)source.Length * Cost.ScannedByte);
        var text = new TextBuilder(call.Run.Budget);
        Span<byte> target = text.Extend(source.Length);
        for (int i = 0; i < source.Length; i++) target[i] = (byte)(source[i] ^ ((uint)(source[i] - firstLetter) < 26 ? 32 : 0));
        call.Return(text.ToText());
    }

    /// <summary>Returns only the signature of a binary chunk. As in Redis, nothing can load such a chunk.</summary>
    private static void Dump(LuaCall call)
    {
        if (call.Function(0).Function!.Prototype is null) throw call.Run.Error("unable to dump given function");
        call.Return(call.Run.NewString("\eLuaQ"u8));
    }
}
