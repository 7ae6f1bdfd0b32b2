using Gache.Commands.Scratch;
using Gache.Store.Effects;
using Gache.Store.Items;
using static Gache.Commands.CommandTraits;
using static Gache.Commands.Types.Streams.StreamCommands;

namespace Gache.Commands.Types.Streams;

/// <summary>Commands that give pending entries to another consumer.</summary>
internal static class ClaimCommands
{
    private const string Common = "key group consumer min-idle-milliseconds";
    private const string Options = "[IDLE milliseconds] [TIME date] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]";
    private const int DefaultCount = 100;
    private const long MaxCount = long.MaxValue / StreamIds.Bytes; // as in Redis

    /// <summary><c>XAUTOCLAIM</c> looks at this many pending entries for each one that it may claim.</summary>
    private const int AttemptsPerEntry = 10;

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("XCLAIM", $"{Common} id… {Options}", -6, "transfers idle pending entries to a consumer", KeyAccess.ReadWrite,
            ClaimNamed, Fast),
        Row(
            "XAUTOCLAIM", $"{Common} start [COUNT count] [JUSTID]", -6, "finds idle pending entries, and transfers them to a consumer",
            KeyAccess.ReadWrite, ClaimFound, Fast),
    ];

    private static void ClaimNamed(CommandContext context, in RespArgs args)
    {
        if (!PendingCommands.TryFindGroup(context, args, out ConsumerGroup? group)) return;
        int end = 5;
        while (end < args.Count && StreamIds.TryParse(args.Span(end), out _)) end++;
        var claim = new Claim((long)context.Keys.Date);
        if (!context.Passes(ReadMinIdle(args, "XCLAIM", out long minIdle) ?? claim.ReadOptions(args, end))) return;
        using MoveScope move = context.Stored.BeginMove();
        if (claim.LastId > group.LastId) group.MoveTo(claim.LastId, group.EntriesRead);
        Consumer consumer = group.Join(args.Span(3));
        var claimed = new List<UInt128>();
        for (int i = 5; i < end && !context.Keys.IsRefused && StreamIds.TryParse(args.Span(i), out UInt128 id); i++)
        {
            PendingEntry? old = group.FindPending(id);
            if (!group.Stream.Has(id))
            {
                if (old is { } deleted) group.RemovePending(deleted);
            }
            else if (old is { } pending ? pending.IdleAt(context.Keys.Date) >= minIdle : claim.IsForced)
            {
                group.PutPending(claim.For(consumer, id, old?.Deliveries ?? 1), old);
                claimed.Add(id);
            }
        }

        if (claimed.Count > 0) context.Stored.NoteMovedItems();
        group.NoteVisit(args.Span(3), consumer, gotEntries: claimed.Count > 0, isActive: claimed.Count > 0);
        Write(context.Reply, group.Stream, claimed, claim.GivesOnlyIds);
    }

    private static void ClaimFound(CommandContext context, in RespArgs args)
    {
        (long most, UInt128 start) = (DefaultCount, 0);
        var claim = new Claim((long)context.Keys.Date);
        string? error = ReadMinIdle(args, "XAUTOCLAIM", out long minIdle) ?? StreamIds.ReadBound(args.Span(5), isEnd: false, out start);
        for (int i = 6; i < args.Count && error is null; i++)
        {
            if (args.Is(i, "JUSTID"u8)) claim.GivesOnlyIds = true;
            else if (!args.Is(i, "COUNT"u8) || ++i == args.Count) error = CommandErrors.Syntax;
            else if (!Numbers.TryParse(args.Span(i), out most) || most is < 1 or > MaxCount) error = "ERR COUNT must be > 0";
        }

        if (!context.Passes(error) || !PendingCommands.TryFindGroup(context, args, out ConsumerGroup? group)) return;
        using MoveScope move = context.Stored.BeginMove();
        Consumer consumer = group.Join(args.Span(3));
        UInt128 next = Choose(group, start, most, minIdle, out ChunkedList<(PendingEntry Entry, bool Exists)> chosen);
        List<UInt128> claimed = [], deleted = [];
        for (int i = 0; i < chosen.Count && !context.Keys.IsRefused; i++)
        {
            (PendingEntry old, bool exists) = chosen[i];
            if (exists) group.PutPending(claim.For(consumer, old.Id, old.Deliveries), old);
            else group.RemovePending(old);
            (exists ? claimed : deleted).Add(old.Id);
        }

        if (claimed.Count > 0) context.Stored.NoteMovedItems();
        group.NoteVisit(args.Span(3), consumer, gotEntries: claimed.Count > 0, isActive: claimed.Count > 0);
        context.Reply.Array(3);
        context.Reply.Id(next);
        Write(context.Reply, group.Stream, claimed, claim.GivesOnlyIds);
        Write(context.Reply, group.Stream, deleted, onlyIds: true);
    }

    /// <summary>Finds pending entries that are idle or deleted. Returns the id at which to go on; 0 at the end.</summary>
    private static UInt128 Choose(ConsumerGroup group, UInt128 start, long most, long minIdle, out ChunkedList<(PendingEntry, bool)> chosen)
    {
        chosen = new();
        long attempts = most * AttemptsPerEntry;
        foreach (Item item in group.Read(group.Pending(first: start)))
        {
            PendingEntry pending = group.PendingOf(item);
            if (chosen.Count == most || attempts-- == 0) return pending.Id;
            bool exists = group.Stream.Has(pending.Id);
            if (!exists || pending.IdleAt(group.Stream.Keys.Date) >= minIdle) chosen.Add((pending, exists));
        }

        return 0;
    }

    private static string? ReadMinIdle(in RespArgs args, string command, out long minIdle) =>
        Numbers.TryParse(args.Span(4), out minIdle) ? null : $"ERR Invalid min-idle-time argument for {command}";

    private static void Write(RespWriter reply, StoredStream stream, List<UInt128> ids, bool onlyIds)
    {
        if (!onlyIds)
        {
            stream.WriteEntries(reply, ids);
            return;
        }

        reply.Array(ids.Count);
        foreach (UInt128 id in ids) reply.Id(id);
    }

    /// <summary>The options of a claim.</summary>
    /// <param name="now">The present date.</param>
    private struct Claim(long now)
    {
        private long deliveredAt = -1; // negative: now
        private long deliveries = -1; // negative: counted

        public bool IsForced { get; private set; }

        public bool GivesOnlyIds { get; set; }

        public UInt128 LastId { get; private set; }

        /// <summary>Returns a pending entry as it is after the claim.</summary>
        public readonly PendingEntry For(Consumer consumer, UInt128 id, long earlierDeliveries) => new(
            id,
            consumer.Number,
            deliveredAt < 0 ? now : Math.Min(deliveredAt, now),
            deliveries >= 0 ? deliveries : earlierDeliveries + (GivesOnlyIds ? 0 : 1));

        /// <summary>Reads the options of <c>XCLAIM</c>. Returns the error, or null.</summary>
        public string? ReadOptions(in RespArgs args, int from)
        {
            string? error = null;
            for (int i = from; i < args.Count && error is null; i++)
            {
                bool hasValue = i + 1 < args.Count;
                if (args.Is(i, "FORCE"u8)) IsForced = true;
                else if (args.Is(i, "JUSTID"u8)) GivesOnlyIds = true;
                else if (hasValue && args.Is(i, "IDLE"u8)) error = ReadIdle(args.Span(++i));
                else if (hasValue && args.Is(i, "TIME"u8)) error = ReadNumber(args.Span(++i), "TIME", out deliveredAt);
                else if (hasValue && args.Is(i, "RETRYCOUNT"u8)) error = ReadNumber(args.Span(++i), "RETRYCOUNT", out deliveries);
                else if (hasValue && args.Is(i, "LASTID"u8)) error = ReadLastId(args.Span(++i));
                else error = $"ERR Unrecognized XCLAIM option '{StreamErrors.Shown(args, i)}'";
            }

            return error;
        }

        private static string? ReadNumber(ReadOnlySpan<byte> text, string option, out long number) =>
            Numbers.TryParse(text, out number) ? null : $"ERR Invalid {option} option argument for XCLAIM";

        private string? ReadIdle(ReadOnlySpan<byte> text)
        {
            string? error = ReadNumber(text, "IDLE", out long idle);
            deliveredAt = now - Math.Max(0, idle);
            return error;
        }

        private string? ReadLastId(ReadOnlySpan<byte> text)
        {
            bool isId = StreamIds.TryParse(text, out UInt128 id);
            LastId = id;
            return isId ? null : StreamIds.Invalid;
        }
    }
}
