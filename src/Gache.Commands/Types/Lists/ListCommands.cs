using System.Runtime.CompilerServices;
using Gache.Commands.Scratch;
using Gache.Store;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Lists.ListEnd;

namespace Gache.Commands.Types.Lists;

/// <summary>Commands on lists, beside the <see cref="PopCommands"/>.</summary>
internal static class ListCommands
{
    private const string NoOpposite = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";

    private const string ZeroRank = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
        + "or use negative to start from the end of the list";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Pushing("LPUSH", "adds elements at the left end and returns the length", Left, creates: true),
        Pushing("RPUSH", "adds elements at the right end and returns the length", Right, creates: true),
        Pushing("LPUSHX", "adds elements at the left end, only if the list exists", Left, creates: false),
        Pushing("RPUSHX", "adds elements at the right end, only if the list exists", Right, creates: false),
        Row("LLEN", "key", 2, "counts the elements", Read, Count, Fast),
        Row("LRANGE", "key first last", 4, "returns the elements in a range of indexes", Read, GetRange),
        Row("LINDEX", "key index", 3, "returns the element at an index", Read, Get),
        Row("LPOS", "key element [RANK n] [COUNT n] [MAXLEN n]", -3, "returns the indexes of an element", Read, Locate),
        Row("LSET", "key index element", 4, "replaces the element at an index", Write, Set),
        Row("LINSERT", "key BEFORE \\| AFTER pivot element", 5, "inserts an element before or after another element", ReadWrite, Insert),
        Row("LREM", "key count element", 4, "removes occurrences of an element", ReadWrite, RemoveEqual, Removes),
        Row("LTRIM", "key first last", 4, "keeps only a range of elements", Write, Trim, Removes),
        .. PopCommands.All,
    ];

    /// <summary>Returns the row of a command on one list.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Lists, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    /// <summary>Reads a number with a lower bound. If it is wrong, writes the error and returns false.</summary>
    public static bool TryRead(CommandContext context, ReadOnlySpan<byte> text, long least, string error, out long number) =>
        (Numbers.TryParse(text, out number) && number >= least) || context.Fail(error);

    private static CommandRow Pushing(string name, string summary, ListEnd end, bool creates) =>
        Row(name, "key element…", -3, summary, ReadWrite, (context, in args) => Push(context, args, end, creates), Fast);

    private static bool TryRead(CommandContext context, ReadOnlySpan<byte> text, out long number) =>
        TryRead(context, text, long.MinValue, CommandErrors.NotANumber, out number);

    /// <summary>Reads a number whose sign names the end at which a search begins.</summary>
    private static bool TryReadDirected(CommandContext context, ReadOnlySpan<byte> text, out long number) =>
        TryRead(context, text, out number) && (number != long.MinValue || context.Fail(NoOpposite));

    /// <summary>Opens the list of LRANGE or LTRIM, and finds the part of the given range that exists.</summary>
    private static bool TryOpenRange(CommandContext context, in RespArgs args, out StoredList list, out long first, out long count)
    {
        list = default;
        count = 0;
        if (!TryRead(context, args.Span(2), out first) || !TryRead(context, args.Span(3), out long last)) return false;
        if (!StoredList.TryOpen(context, args[1], out list)) return false;
        first = Math.Clamp(first < 0 ? list.Count + first : first, 0, list.Count);
        last = Math.Min(list.Count - 1, last < 0 ? list.Count + last : last);
        count = last < first ? 0 : last - first + 1;
        return true;
    }

    /// <summary>Returns the index that an argument names, or null if the list has no such element.</summary>
    private static long? IndexIn(long count, long index) => index >= count || index < -count ? null : index < 0 ? count + index : index;

    [SkipLocalsInit]
    private static void Push(CommandContext context, in RespArgs args, ListEnd end, bool creates)
    {
        if (!StoredList.TryOpen(context, args[1], out StoredList list)) return;
        long count = list.Count;
        if (count == 0 && !creates)
        {
            context.Reply.Number(0);
            return;
        }

        for (int i = 2; i < args.Count; i++)
            if (!context.Fits(args.Span(i).Length)) return;

        if (!list.TryPush(end, new Elements(args, 2))) return;
        context.Keys.Notify(KeyEvents.Lists, end == Left ? "lpush"u8 : "rpush"u8, args[1]);
        context.Reply.Number(count + args.Count - 2);
    }

    private static void Count(CommandContext context, in RespArgs args)
    {
        if (StoredList.TryOpen(context, args[1], out StoredList list)) context.Reply.Number(list.Count);
    }

    private static void GetRange(CommandContext context, in RespArgs args)
    {
        if (TryOpenRange(context, args, out StoredList list, out long first, out long count)) list.Reply(Left, first, count);
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        long given = 0;
        if (!StoredList.TryOpen(context, args[1], out StoredList list)) return;
        if (list.Count > 0 && !TryRead(context, args.Span(2), out given)) return;
        if (IndexIn(list.Count, given) is { } index) context.Reply.Bulk(list.At(index));
        else context.Reply.Null();
    }

    private static void Locate(CommandContext context, in RespArgs args)
    {
        (long rank, long count, long maxCompared) = (1, -1, 0);
        for (int i = 3; i < args.Count; i += 2)
        {
            bool isRight = i + 1 == args.Count ? context.Fail(CommandErrors.Syntax)
                : args.Is(i, "RANK"u8) ? TryReadDirected(context, args.Span(i + 1), out rank) && (rank != 0 || context.Fail(ZeroRank))
                : args.Is(i, "COUNT"u8) ? TryRead(context, args.Span(i + 1), 0, "ERR COUNT can't be negative", out count)
                : args.Is(i, "MAXLEN"u8) ? TryRead(context, args.Span(i + 1), 0, "ERR MAXLEN can't be negative", out maxCompared)
                : context.Fail(CommandErrors.Syntax);
            if (!isRight) return;
        }

        if (!StoredList.TryOpen(context, args[1], out StoredList list)) return;
        long most = count < 0 ? 1 : AllIfZero(count);
        ChunkedList<long> indexes =
            list.IndexesOf(args.Span(2), rank < 0 ? Right : Left, most, Math.Abs(rank) - 1, AllIfZero(maxCompared));
        if (count >= 0) context.Reply.Array(indexes.Count);
        else if (indexes.Count == 0) context.Reply.Null();
        for (int i = 0; i < indexes.Count; i++) context.Reply.Number(indexes[i]);
    }

    private static long AllIfZero(long count) => count == 0 ? long.MaxValue : count;

    private static void Set(CommandContext context, in RespArgs args)
    {
        if (!StoredList.TryOpen(context, args[1], out StoredList list)) return;
        if (list.Count == 0) context.Fail("ERR no such key");
        else if (!TryRead(context, args.Span(2), out long given)) return;
        else if (IndexIn(list.Count, given) is not { } index) context.Fail("ERR index out of range");
        else if (context.Fits(args.Span(3).Length) && list.TrySet(index, args.Span(3)))
        {
            context.Keys.Notify(KeyEvents.Lists, "lset"u8, args[1]);
            context.Reply.Ok();
        }
    }

    private static void Insert(CommandContext context, in RespArgs args)
    {
        bool isAfter = args.Is(2, "AFTER"u8);
        if (!isAfter && !args.Is(2, "BEFORE"u8))
        {
            context.Fail(CommandErrors.Syntax);
            return;
        }

        if (!StoredList.TryOpen(context, args[1], out StoredList list)) return;
        long count = list.Count;
        if (list.IndexesOf(args.Span(3), Left, most: 1) is not [long pivot]) context.Reply.Number(count == 0 ? 0 : -1);
        else if (context.Fits(args.Span(4).Length) && list.TryInsert(isAfter ? pivot + 1 : pivot, args.Span(4)))
        {
            context.Keys.Notify(KeyEvents.Lists, "linsert"u8, args[1]);
            context.Reply.Number(count + 1);
        }
    }

    private static void RemoveEqual(CommandContext context, in RespArgs args)
    {
        if (!TryReadDirected(context, args.Span(2), out long most) || !StoredList.TryOpen(context, args[1], out StoredList list)) return;
        long removed = list.RemoveEqual(args[3], most < 0 ? Right : Left, AllIfZero(Math.Abs(most)));
        if (removed > 0) context.Stored.NotePop();
        if (removed > 0) context.Keys.Notify(KeyEvents.Lists, "lrem"u8, args[1]);
        context.Reply.Number(removed);
    }

    private static void Trim(CommandContext context, in RespArgs args)
    {
        if (!TryOpenRange(context, args, out StoredList list, out long first, out long count)) return;
        bool exists = list.Count > 0;
        context.Stored.NoteTrim(list.Count - count);
        if (count == 0) context.Keys.Remove(args[1]); // this costs O(1)
        else if (count < list.Count) list.Trim(first, count);
        if (exists) context.Keys.Notify(KeyEvents.Lists, "ltrim"u8, args[1]);
        context.Reply.Ok();
    }
}
