using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.Types.Streams.StreamCommands;

namespace Gache.Commands.Types.Streams;

/// <summary>Commands that read several streams behind given ids, and may wait for entries.</summary>
internal static class ReadCommands
{
    private const string Options = "[COUNT count] [BLOCK milliseconds]";
    private const string Streams = "STREAMS key… id…";

    /// <summary>The work of passing one argument (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfArgument = 64;

    /// <summary>No key changes when an entry becomes idle, so a reader that waits with <c>CLAIM</c> polls.</summary>
    private const int PollsPerIdleTime = 10, MinPollMilliseconds = 50, MaxPollMilliseconds = 1_000;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("XREAD", $"{Options} {Streams}", -4,
            "returns the entries after the given ids; `$` means only new entries, and `+` the last entry", KeyAccess.Read, Read) with
        {
            Keys = AfterKeyword,
            Blocking = new Blocking(TimeoutOf, EntriesBehindIds) { PinnedBy = PinnedBy },
        },
        Row(
            "XREADGROUP", $"GROUP group consumer {Options} [CLAIM min-idle-milliseconds] [NOACK] {Streams}", -7,
            "reads as a group's consumer: new entries for the id `>`, or pending entries for any other id", KeyAccess.ReadWrite, Read) with
        {
            Keys = AfterKeyword,
            Blocking = new Blocking(TimeoutOf, EntriesOfGroup) { PollIntervalOf = PollIntervalOf },
        },
    ];

    /// <summary>The hidden command that gets the arguments of <c>XREAD</c>, and replies with that command without a <c>$</c>.</summary>
    public static CommandRow PinRow { get; } = Row("XREAD.PIN", Streams, -4,
        "replaces `$` with the stream's last id", KeyAccess.Read, Pin) with
    {
        Keys = AfterKeyword,
    };

    private static KeyPositions AfterKeyword => new(2, 0, 1) { Find = static args => new ReadOptions(args).Keys };

    private static long? TimeoutOf(RespArgs args) => new ReadOptions(args) is { Error: null } options ? options.Timeout : null;

    private static long? PollIntervalOf(RespArgs args) =>
        new ReadOptions(args).MinIdle is { } idle ? Math.Clamp(idle / PollsPerIdleTime, MinPollMilliseconds, MaxPollMilliseconds) : null;

    private static RespArgs? PinnedBy(RespArgs args)
    {
        var options = new ReadOptions(args);
        if (options.Error is not null || !(args.HasFrom(options.Keys.End, "$"u8) || args.HasFrom(options.Keys.End, "+"u8))) return null;
        var all = new ReadOnlyMemory<byte>[args.Count];
        all[0] = "XREAD.PIN"u8.ToArray();
        for (int i = 1; i < all.Length; i++) all[i] = args[i];
        return RespArgs.Of(all);
    }

    private static void Pin(CommandContext context, in RespArgs args)
    {
        if (!TryCheck(context, args, out ReadOptions options)) return;
        context.Reply.Array(args.Count);
        context.Reply.Bulk("XREAD"u8);
        for (int i = 1; i < args.Count && !context.Keys.IsRefused; i++)
        {
            if (i < options.Keys.End || args.Span(i) is not [(byte)'$' or (byte)'+']) context.Reply.Bulk(args.Span(i));
            else if (!StoredStream.TryOpen(context, args[i - options.Keys.Count], out StoredStream stream)) return;
            else if (args.Is(i, "+"u8) && stream.Length > 0) context.Reply.Bulk(args.Span(i));
            else context.Reply.Id(stream.State.LastId); // a reader that has waited gets all new entries
        }
    }

    private static AwaitedItems EntriesBehindIds(RespArgs args, KeyIndexes keys)
    {
        // A stream that is named again needs only its least id. Each id would have a line that every new entry must check.
        Dictionary<ReadOnlyMemory<byte>, int> least = new(ByteKeys.Instance);
        foreach (int i in keys)
            if (!least.TryGetValue(args[i], out int earlier) || IdOf(i) < IdOf(earlier)) least[args[i]] = i;

        return new([.. least.Values], Available, QuestionOf);

        UInt128 IdOf(int keyIndex) => args.Is(keyIndex + keys.Count, "+"u8) ? 0
            : StreamIds.TryParse(args.Span(keyIndex + keys.Count), out UInt128 id) ? id : UInt128.MaxValue;

        long Available(CommandContext context, int keyIndex) => context.Keys.Open(args[keyIndex], ValueKind.Stream) is { } items
            && Behind(new StoredStream(items, context.Keys), IdOf(keyIndex), 1).Count > 0 ? long.MaxValue : 0;

        byte[] QuestionOf(int keyIndex)
        {
            Span<byte> id = stackalloc byte[2 * sizeof(ulong)];
            BinaryPrimitives.WriteUInt128BigEndian(id, IdOf(keyIndex));
            return [(byte)ValueKind.Stream, 0, .. id];
        }
    }

    private static AwaitedItems EntriesOfGroup(RespArgs args, KeyIndexes keys)
    {
        var options = new ReadOptions(args);
        byte[] name = ConsumerGroup.KeyOf(args.Span(options.GroupAt)); // short, however long the name is
        byte[] question = [(byte)ValueKind.Stream, 1, .. name];
        return new([.. Enumerable.Range(keys.First, keys.Count)], Available, _ => question);

        long Available(CommandContext context, int keyIndex)
        {
            if (context.Keys.Open(args[keyIndex], ValueKind.Stream) is not { } items) return long.MaxValue;
            var stream = new StoredStream(items, context.Keys);
            if (ConsumerGroup.FindByKey(stream, name) is not { } group) return long.MaxValue;
            long unread = stream.Length - stream.CountThrough(group.LastId);
            return unread == 0 ? 0 : 1 + ((unread - 1) / options.Most);
        }
    }

    private static void Read(CommandContext context, in RespArgs args)
    {
        if (!TryCheck(context, args, out ReadOptions options)) return;
        List<(int KeyIndex, StoredStream Stream, Delivery Entries)>? found = null; // the reply begins with their number
        var budget = new DeliveryBudget(context.Replies);
        foreach (int i in options.Keys)
        {
            if (!StoredStream.TryOpen(context, args[i], out StoredStream stream)) return;
            Delivery entries = options.GroupAt > 0
                ? Deliver(stream, args, options, i, ref budget)
                : Behind(stream, options.IdOf(args, i), options.Most);

            // A reader that does not wait may take its one reply for the whole stream. So it gets all entries, or an error.
            if (options is { GroupAt: 0, Timeout: not null }) entries = entries with { Count = IdsOf(stream, entries, ref budget).Count };
            if (entries.HasAny || entries.Repeated is not null) (found ??= []).Add((i, stream, entries));
        }

        RespWriter reply = context.Reply;
        if (found is null) reply.NullArray();
        else if (reply.IsVersion3) reply.Map(found.Count);
        else reply.Array(found.Count);
        for (int i = 0; i < found?.Count && !context.Keys.IsRefused; i++)
        {
            if (!reply.IsVersion3) reply.Array(2);
            reply.Bulk(args.Span(found[i].KeyIndex));
            found[i].Entries.WriteTo(reply, found[i].Stream);
        }
    }

    /// <summary>Checks the options, the keys and the ids before anything changes. Writes the first error.</summary>
    private static bool TryCheck(CommandContext context, in RespArgs args, out ReadOptions options)
    {
        context.Keys.Spend((long)args.Count * WorkOfArgument);
        options = new ReadOptions(args);
        if (!context.Passes(options.Error)) return false;
        foreach (int i in options.Keys)
        {
            if (!StoredStream.TryOpen(context, args[i], out StoredStream stream)) return false;
            if (options.GroupAt > 0 && ConsumerGroup.Find(stream, args.Span(options.GroupAt)) is null)
                return context.Fail($"{StreamErrors.NoKeyOrGroup(args, i, options.GroupAt)} in XREADGROUP with GROUP option");

            if (!context.Passes(ErrorOfId(options.IdOf(args, i), isOfGroup: options.GroupAt > 0))) return false;
        }

        return true;
    }

    private static string? ErrorOfId(ReadOnlySpan<byte> id, bool isOfGroup) => id switch
    {
        [(byte)'$' or (byte)'+'] => isOfGroup ? StreamErrors.LastIdInGroup.Replace('$', (char)id[0]) : null,
        [(byte)'>'] => isOfGroup ? null : StreamErrors.NewIdWithoutGroup,
        _ => StreamIds.TryParse(id, out _) ? null : StreamIds.Invalid,
    };

    /// <summary>Returns the entries behind an id. None is behind <c>$</c>, and the last one is behind <c>+</c>.</summary>
    private static Delivery Behind(StoredStream stream, ReadOnlySpan<byte> id, long most) =>
        StreamIds.TryParse(id, out UInt128 after) ? Behind(stream, after, most)
        : id is [(byte)'+'] && stream.Length > 0 ? new Delivery(stream.Length - 1, 1)
        : default;

    private static Delivery Behind(StoredStream stream, UInt128 id, long most)
    {
        long first = stream.CountThrough(id);
        return new Delivery(first, Math.Min(most, stream.Length - first));
    }

    /// <summary>Returns the ids of the first entries that fit the budget, and at least one.</summary>
    private static List<UInt128> IdsOf(StoredStream stream, Delivery entries, ref DeliveryBudget budget)
    {
        List<UInt128> ids = [];
        if (entries.Count <= 0) return ids;
        ReadOnlySpan<byte> shared = stream.SharedFields;
        foreach (Item entry in stream.Read(entries.First, entries.Count))
        {
            ids.Add(StreamEntry.IdOf(entry.Key));
            if (!budget.Take(new StreamEntry(entry.Value, shared))) break;
        }

        return ids;
    }

    private static Delivery Deliver(StoredStream stream, in RespArgs args, in ReadOptions options, int keyIndex, ref DeliveryBudget budget)
    {
        if (ConsumerGroup.Find(stream, args.Span(options.GroupAt)) is not { } group) return default;
        stream.Keys.Stored.NotePop();
        using MoveScope move = stream.Keys.Stored.BeginMove();
        ReadOnlySpan<byte> name = args.Span(options.GroupAt + 1);
        Consumer consumer = group.Join(name);
        bool wantsNew = !StreamIds.TryParse(options.IdOf(args, keyIndex), out UInt128 after) || after == UInt128.MaxValue;
        Delivery entries = !wantsNew ? DeliverAgain(group, consumer, after, options.Most, ref budget)
            : options.MinIdle is not null ? DeliverIdleAndNew(group, consumer, options, ref budget)
            : DeliverNew(group, consumer, options, options.Most, ref budget);

        bool isActive = entries.Claimed is [_, ..] || (entries.HasAny && wantsNew && !options.SkipsAcknowledgement);
        if (entries.HasAny && wantsNew) stream.Keys.Stored.NoteMovedItems();
        group.NoteVisit(name, consumer, entries.HasAny, isActive);
        return entries;
    }

    private static Delivery DeliverIdleAndNew(ConsumerGroup group, Consumer consumer, in ReadOptions options, ref DeliveryBudget budget)
    {
        List<PendingEntry> claimed = IdleEntries.Claim(group, consumer, options.MinIdle!.Value, options.Most, ref budget);
        long left = claimed.Count > 0 && budget.IsSpent ? 0 : options.Most - claimed.Count;
        return DeliverNew(group, consumer, options, left, ref budget) with { Claimed = claimed };
    }

    private static Delivery DeliverNew(ConsumerGroup group, Consumer consumer, in ReadOptions options, long most, ref DeliveryBudget budget)
    {
        StoredStream stream = group.Stream;
        Delivery entries = Behind(stream, group.LastId, most);
        List<UInt128> ids = IdsOf(stream, entries, ref budget); // pending entries change the ranks of all entries
        if (ids.Count == 0 || stream.Keys.IsRefused) return default;

        // Entries that the group has not read are pending only after XGROUP SETID or XCLAIM FORCE.
        bool mayBePending = !options.SkipsAcknowledgement && group.Pending(first: ids[0]).Count > 0;
        var progress = new ReadProgress(stream);
        long read = group.EntriesRead;
        for (int i = 0; i < ids.Count && !stream.Keys.IsRefused; i++)
        {
            read = progress.After(read, i == 0 ? group.LastId : ids[i - 1], ids[i]);
            var pending = new PendingEntry(ids[i], consumer.Number, (long)stream.Keys.Date, Deliveries: 1);
            if (!options.SkipsAcknowledgement) group.PutPending(pending, mayBePending ? group.FindPending(ids[i]) : null);
        }

        group.MoveTo(ids[^1], read);
        return entries with { Count = ids.Count };
    }

    /// <summary>Delivers all pending entries that were asked for, because the same call would return the same ones again.</summary>
    /// <remarks>They still count for the budget of the new entries that other streams add to the reply.</remarks>
    private static Delivery DeliverAgain(ConsumerGroup group, Consumer consumer, UInt128 after, long most, ref DeliveryBudget budget)
    {
        StoredStream stream = group.Stream;
        List<UInt128> ids = group.IdsOf(group.Pending(consumer, after + 1).Take(most));
        for (int i = 0; i < ids.Count && !stream.Keys.IsRefused; i++)
        {
            bool exists = stream.TryGet(ids[i], out ReadOnlySpan<byte> packed);
            budget.Take(new StreamEntry(packed, stream.SharedFields));
            if (exists && group.FindPending(ids[i]) is { } old)
                group.PutPending(old with { DeliveredAt = (long)stream.Keys.Date, Deliveries = old.Deliveries + 1 }, old);
        }

        return new Delivery(0, ids.Count, ids);
    }

    /// <summary>The entries that one stream gives.</summary>
    /// <param name="First">The index of the first one.</param>
    /// <param name="Count">Their number.</param>
    /// <param name="Repeated">The ids of pending entries that are delivered again; null if the index counts.</param>
    private readonly record struct Delivery(long First, long Count, List<UInt128>? Repeated = null)
    {
        /// <summary>The idle entries that come before the counted ones; null without <c>CLAIM</c>.</summary>
        public List<PendingEntry>? Claimed { get; init; }

        public bool HasAny => Count > 0 || Claimed is [_, ..];

        public void WriteTo(RespWriter reply, StoredStream stream)
        {
            if (Claimed is not null) IdleEntries.Write(reply, stream, Claimed, First, Count);
            else if (Repeated is null) stream.WriteEntries(reply, First, Count);
            else stream.WriteEntries(reply, Repeated);
        }
    }
}
