using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.StringCommands;

namespace Gache.Commands.Types;

/// <summary>Commands on parts of strings.</summary>
internal static class RangeCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("APPEND", "key value", 3, "appends to the value and returns its length", ReadWrite, Append, Fast),
        Row("STRLEN", "key", 2, "returns the length of the value", Read, Length, Fast),
        Row("GETRANGE", "key first last", 4, "returns a part of the value", Read, GetRange),
        Row("SUBSTR", "key first last", 4, "works like `GETRANGE`", Read, GetRange),
        Row("SETRANGE", "key offset value", 4, "overwrites a part of the value and returns the new length", ReadWrite, SetRange),
    ];

    /// <summary>Turns places that may count from the end into the places from <c>Start</c> up to, but without, <c>End</c>.</summary>
    public static (long Start, long End) RangeOf(long first, long last, long length)
    {
        if (first < 0) first = Math.Max(0, length + first);
        if (last < 0) last = Math.Max(0, length + last);
        last = Math.Min(last, length - 1);
        return first > last ? default : (first, last + 1);
    }

    /// <summary>Returns true if both places count from the end, and the first is behind the last.</summary>
    public static bool IsBackwards(long first, long last) => first < 0 && first > last;

    private static void Append(CommandContext context, in RespArgs args)
    {
        if (!context.TryFindString(args[1], out StoredString key)) return;
        int length = key.Length + args.Span(2).Length;
        if (!context.FitsString(length, isAppended: true)) return;
        if (key.TakesItems(length))
        {
            if (!key.TryWrite(key.Length, args.Span(2))) return;
        }
        else if (!context.Keys.TryPatch(args[1], key.Length, args.Span(2)))
        {
            ByteWriter value = CommandContext.BeginValue();
            value.WriteBytes(key.Read());
            value.WriteBytes(args.Span(2));
            context.Keys.Revise(args[1], value.Written, Expiry.Keep);
        }

        context.Keys.Notify(KeyEvents.Strings, "append"u8, args[1]);
        context.Reply.Number(length);
    }

    private static void Length(CommandContext context, in RespArgs args)
    {
        if (context.TryFindString(args[1], out StoredString key)) context.Reply.Number(key.Length);
    }

    private static void GetRange(CommandContext context, in RespArgs args)
    {
        if (!Numbers.TryParse(args.Span(2), out long first) || !Numbers.TryParse(args.Span(3), out long last))
        {
            context.Reply.Error(CommandErrors.NotANumber);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        (long start, long end) = IsBackwards(first, last) ? default : RangeOf(first, last, key.Length);
        key.Reply((int)start, (int)end);
    }

    private static void SetRange(CommandContext context, in RespArgs args)
    {
        bool isNumber = Numbers.TryParse(args.Span(2), out long offset);
        if (!isNumber || offset < 0)
        {
            context.Reply.Error(isNumber ? "ERR offset is out of range" : CommandErrors.NotANumber);
            return;
        }

        if (!context.TryFindString(args[1], out StoredString key)) return;
        ReadOnlySpan<byte> part = args.Span(3);
        if (part.IsEmpty) context.Reply.Number(key.Length);
        else if (key.TryWrite(offset, part))
        {
            context.Reply.Number(Math.Max(key.Length, offset + part.Length));
            context.Keys.Notify(KeyEvents.Strings, "setrange"u8, args[1]);
        }
    }
}
