using System.Runtime.CompilerServices;
using Gache.Lua.Execution;

namespace Gache.Lua.Codecs;

/// <summary>The table <c>cmsgpack</c>, and its functions that unpack. As in Redis, the types "bin" and "ext" are errors.</summary>
internal sealed class MessagePackReader(LuaRun run, LuaString source, int position)
{
    private const int MaxDepth = 1000;

    private int depth;

    private bool IsAtEnd => position == source.Length;

    public static LuaTable CreateLibrary()
    {
        var library = new LuaTable
        {
            [new LuaString("_NAME")] = new LuaString("cmsgpack"),
            [new LuaString("_VERSION")] = new LuaString("lua-cmsgpack 0.4.0"),
        };
        library.Define("pack", MessagePackWriter.Pack);
        library.Define("unpack", call => Unpack(call, 0, 0));
        library.Define("unpack_one", call => Unpack(call, 1, (int)call.Integer(1, 0)));
        library.Define("unpack_limit", call => Unpack(call, (int)call.Integer(1), (int)call.Integer(2, 0)));
        return library;
    }

    /// <summary>Without a limit and an offset it returns all values. Otherwise the next offset comes first, or -1.</summary>
    private static void Unpack(LuaCall call, int limit, int offset)
    {
        LuaString source = call.Text(0);
        if (offset < 0 || limit < 0)
            throw call.Run.Error($"Invalid request to unpack with offset of {offset} and limit of {source.Length}.");
        if (offset > source.Length) throw call.Run.Error($"Start offset {offset} greater than input length {source.Length}.");
        new MessagePackReader(call.Run, source, offset).ReturnValues(call, limit == 0 && offset == 0 ? null : limit);
    }

    private void ReturnValues(LuaCall call, int? limit)
    {
        int first = run.Stack.Top;
        if (limit is not null) call.Return(LuaValue.Nil);
        for (int count = 0; !IsAtEnd && count != limit; count++)
            call.Return(count < ValueStack.MaxResults ? Read() : throw TooLarge());
        if (limit is not null) run.Stack.Values[first] = IsAtEnd ? -1 : position;
    }

    private LuaErrorException TooLarge() =>
        Error("stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)");

    private LuaErrorException Error(string message)
    {
        run.Budget.Charge((long)depth * Cost.UnwoundCall);
        return run.Error(message);
    }

    private LuaValue Read()
    {
        run.Budget.Charge(Cost.CodecValue / 2);
        int tag = (int)ReadUnsigned(1);
        return tag switch
        {
            < 0x80 or >= 0xe0 => (sbyte)tag,
            < 0xa0 => ReadTable((ulong)tag & 15, isArray: tag >= 0x90),
            < 0xc0 => ReadText((ulong)tag & 31),
            0xc0 => LuaValue.Nil,
            0xc2 or 0xc3 => tag == 0xc3,
            0xca => BitConverter.UInt32BitsToSingle((uint)ReadUnsigned(4)),
            0xcb => BitConverter.UInt64BitsToDouble(ReadUnsigned(8)),
            >= 0xcc and <= 0xcf => (long)ReadUnsigned(1 << (tag - 0xcc)),
            >= 0xd0 and <= 0xd3 => ReadSigned(1 << (tag - 0xd0)),
            >= 0xd9 and <= 0xdb => ReadText(ReadUnsigned(1 << (tag - 0xd9))),
            >= 0xdc => ReadTable(ReadUnsigned(2 << (tag & 1)), isArray: tag < 0xde),
            _ => throw Error("Bad data format in input."),
        };
    }

    private LuaTable ReadTable(ulong count, bool isArray)
    {
        if (++depth > MaxDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack()) throw TooLarge();

        // A map with names gets its size at once. Other tables grow, so that "#" finds the borders that it finds in Redis.
        bool hasNames = !isArray && !IsAtEnd && source.Bytes[position] is >= 0xa0 and < 0xc0;
        LuaTable table = run.NewTable(0, hasNames && count <= (ulong)(source.Length - position) / 2 ? (int)count : 0);
        for (ulong index = 1; index <= count; index++)
        {
            (LuaValue key, LuaValue value) = (isArray ? index : Read(), Read());
            if (!LuaTable.IsKey(key)) run.Budget.Charge((long)depth * Cost.UnwoundCall);
            run.Operators.SetRaw(table, key, value);
        }

        depth--;
        return table;
    }

    private LuaString ReadText(ulong length) => run.Slice(source, Take(length), (int)length);

    private long ReadSigned(int length) => (long)ReadUnsigned(length) << (64 - (8 * length)) >> (64 - (8 * length));

    private ulong ReadUnsigned(int length)
    {
        ulong number = 0;
        foreach (byte part in source.Bytes.Slice(Take((ulong)length), length)) number = (number << 8) | part;
        return number;
    }

    /// <summary>Skips bytes, and returns where they begin.</summary>
    private int Take(ulong length)
    {
        if (length > (ulong)(source.Length - position)) throw Error("Missing bytes in input.");
        position += (int)length;
        return position - (int)length;
    }
}
