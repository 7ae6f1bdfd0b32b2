using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.KeyAccess;

namespace Gache.Commands.Types.Streams;

/// <summary>Commands on the entries of one stream.</summary>
internal static class StreamCommands
{
    private const string TrimSyntax = $"(MAXLEN \\| MINID) [= \\| ~] threshold [LIMIT count] {EntryReferences.Syntax}";

    /// <summary>The rows of all commands on streams.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("XADD", $"key [NOMKSTREAM] [{TrimSyntax}] id (field value)…", -5,
            "appends an entry; `*` generates an id from the current time",
            Write, Add, Fast),
        Row("XLEN", "key", 2, "returns the number of entries", Read, Length, Fast),
        Row("XRANGE", "key start end [COUNT count]", -4, "returns the entries between two ids", Read, Forwards),
        Row("XREVRANGE", "key end start [COUNT count]", -4, "returns the entries between two ids, newest first", Read, Backwards),
        Row("XDEL", "key id…", -3, "removes entries", Write, Delete, Fast | Removes),
        Row("XTRIM", $"key {TrimSyntax}", -4, "removes the oldest entries", Write, Trim, Removes),
        Row("XSETID", "key id [ENTRIESADDED count] [MAXDELETEDID id]", -3, "sets a stream's last id and counters", Write, SetId, Fast),
        .. DeleteCommands.All, .. ReadCommands.All, GroupCommand.Row, .. PendingCommands.All, .. ClaimCommands.All, DescribeCommand.Row,
    ];

    /// <summary>Returns the row of a command whose key follows its name.</summary>
    public static CommandRow Row(
        string name, string syntax, int arity, string summary, KeyAccess access, CommandFunction run, CommandTraits traits = default) =>
        new(name, CommandGroup.Streams, syntax, arity, summary) { Keys = KeyPositions.One, Access = access, Run = run, Traits = traits };

    private static void Add(CommandContext context, in RespArgs args)
    {
        AddOptions options = default;
        if (!context.Passes(options.Read(args, adds: true) ?? ErrorOfEntry(args, options))) return;
        if (!StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        if (!stream.Exists && options.NeedsKey)
        {
            context.Reply.Null();
            return;
        }

        if (!context.Passes(ChooseId(options, stream.State.LastId, context.Keys.Date, out UInt128 id))) return;
        ReadOnlySpan<byte> entry = stream.Pack(args, options.IdAt + 1);
        if (context.Fits(entry.Length))
        {
            stream.Append(id, entry);
            stream.Notify("xadd"u8);
            if (options.Trim(context, stream) > 0) stream.Notify("xtrim"u8);
            context.Reply.Id(id);
        }
    }

    private static RespError? ErrorOfEntry(in RespArgs args, in AddOptions options) =>
        args.Count - options.IdAt - 1 is var count && (count < 2 || count % 2 != 0) ? CommandErrors.WrongCount("XADD")
        : options.Id == 0 && !options.ChoosesSequence ? "ERR The ID specified in XADD must be greater than 0-0"
        : null;

    private static string? ChooseId(in AddOptions options, UInt128 last, ulong date, out UInt128 id)
    {
        id = options.Id ?? UInt128.Max(new UInt128(date, 0), last + 1); // the date may go back in a failover
        if (last == UInt128.MaxValue) return "ERR The stream has exhausted the last possible ID, unable to add more items";
        if (options.ChoosesSequence && StreamIds.MillisecondsOf(id) == StreamIds.MillisecondsOf(last + 1)) id = last + 1;
        return id > last ? null : "ERR The ID specified in XADD is equal or smaller than the target stream top item";
    }

    private static void Length(CommandContext context, in RespArgs args)
    {
        if (StoredStream.TryOpen(context, args[1], out StoredStream stream)) context.Reply.Number(stream.Length);
    }

    private static void Forwards(CommandContext context, in RespArgs args) => Range(context, args, isBackwards: false);

    private static void Backwards(CommandContext context, in RespArgs args) => Range(context, args, isBackwards: true);

    private static void Range(CommandContext context, in RespArgs args, bool isBackwards)
    {
        long most = long.MaxValue;
        (int startAt, int endAt) = isBackwards ? (3, 2) : (2, 3);
        string? error = StreamIds.ReadRange(args.Span(startAt), args.Span(endAt), out UInt128 first, out UInt128 last);
        for (int i = 4; i < args.Count && error is null; i += 2)
        {
            error = !args.Is(i, "COUNT"u8) || i + 1 == args.Count ? CommandErrors.Syntax
                : Numbers.TryParse(args.Span(i + 1), out most) ? null
                : CommandErrors.NotANumber;
        }

        if (!context.Passes(error) || !StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        long from = stream.CountBefore(first), end = stream.CountThrough(last);
        if (stream.Exists && most <= 0) context.Reply.NullArray();
        else stream.WriteEntries(context.Reply, isBackwards ? end - 1 : from, Math.Max(0, Math.Min(most, end - from)), isBackwards);
    }

    private static void Delete(CommandContext context, in RespArgs args)
    {
        if (!StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        if (!context.Passes(!stream.Exists || StreamIds.AreAll(args, 2) ? null : StreamIds.Invalid)) return;
        long removed = 0;
        for (int i = 2; i < args.Count && !context.Keys.IsRefused; i++)
            if (StreamIds.TryParse(args.Span(i), out UInt128 id) && stream.Remove(id)) removed++;

        if (removed > 0) context.Stored.NoteRemoval();
        if (removed > 0) stream.Notify("xdel"u8);
        context.Reply.Number(removed);
    }

    private static void Trim(CommandContext context, in RespArgs args)
    {
        AddOptions options = default;
        if (!context.Passes(options.Read(args, adds: false)) || !StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        long removed = options.Trim(context, stream);
        if (removed > 0) stream.Notify("xtrim"u8);
        context.Reply.Number(removed);
    }

    private static void SetId(CommandContext context, in RespArgs args)
    {
        const string Smaller = "ERR The ID specified in XSETID is smaller than";
        (long added, UInt128 deleted) = (-1, 0);
        string? error = StreamIds.TryParse(args.Span(2), out UInt128 id) ? null : StreamIds.Invalid;
        for (int i = 3; i < args.Count && error is null; i += 2)
        {
            if (i + 1 < args.Count && args.Is(i, "ENTRIESADDED"u8))
            {
                error = !Numbers.TryParse(args.Span(i + 1), out added) ? CommandErrors.NotANumber
                    : added < 0 ? "ERR entries_added must be positive"
                    : null;
            }
            else
            {
                error = i + 1 == args.Count || !args.Is(i, "MAXDELETEDID"u8) ? CommandErrors.Syntax
                    : !StreamIds.TryParse(args.Span(i + 1), out deleted) ? StreamIds.Invalid
                    : id < deleted ? $"{Smaller} the provided max_deleted_entry_id"
                    : null;
            }
        }

        if (!context.Passes(error) || !StoredStream.TryOpen(context, args[1], out StoredStream stream)) return;
        StreamState old = stream.State;
        error = !stream.Exists ? StreamErrors.NoKey
            : id < old.MaxDeletedId ? $"{Smaller} current max_deleted_entry_id"
            : id < stream.IdAt(stream.Length - 1) ? $"{Smaller} the target stream top item"
            : added >= 0 && added < stream.Length ? "ERR The entries_added specified in XSETID is smaller than the target stream length"
            : null;

        if (!context.Passes(error)) return;
        stream.State = old with
        {
            LastId = id,
            Added = added < 0 ? old.Added : added,
            MaxDeletedId = deleted == 0 ? old.MaxDeletedId : deleted,
        };
        if (id < old.LastId) ForgetOldestDeliveries(stream);
        stream.Notify("xsetid"u8);
        context.Reply.Ok();
    }

    /// <summary>The lists leave out pending entries that the stream has lost. After a lower last id, such an id can come back.</summary>
    private static void ForgetOldestDeliveries(StoredStream stream)
    {
        Ranks all = ConsumerGroup.AllOf(stream);
        List<ConsumerGroup> listing = [];
        foreach (Item item in stream.Items.Read(all.First, all.Count))
            if (ConsumerGroup.Of(stream, item) is { Horizon: not null } group) listing.Add(group);

        foreach (ConsumerGroup group in listing) group.ListOldest([], horizon: null);
    }
}
