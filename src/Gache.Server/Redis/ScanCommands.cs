using System.Globalization;
using System.IO.Hashing;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Server.Redis;

/// <summary>Commands that list keys.</summary>
/// <remarks>
/// A node lists those of its own shard, because clients of a cluster ask each shard. A client to whom the cluster appears as one server
/// gets the keys of all shards.
/// </remarks>
internal static class ScanCommands
{
    /// <summary>The most keys that KEYS returns.</summary>
    public const int MostKeys = 100_000;

    private const int MostPagesAtOnce = 16; // after the cursor of another node

    private const int BytesOfListed = 48; // what a key in a list takes beside its own bytes

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        new("SCAN", CommandGroup.Keys, "cursor [MATCH pattern] [COUNT keys]", -2, "lists the keys of the node's shard, page by page") { Later = ScanAsync },
        new("KEYS", CommandGroup.Keys, "pattern", 2, "lists the keys of the node's shard, at most 100,000") { Later = ListAsync },
    ];

    private static async Task ScanAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (!ulong.TryParse(args.Span(1), NumberStyles.None, CultureInfo.InvariantCulture, out ulong cursor) || session.Server.Cursors.Find(cursor, out ulong unknown) is not { } from)
        {
            reply.Error("ERR invalid cursor");
            return;
        }

        byte[] pattern = "*"u8.ToArray();
        long count = 10;
        for (int i = 2; i < args.Count; i += 2)
        {
            if (i + 1 == args.Count)
            {
                reply.Error(RedisErrors.Syntax);
                return;
            }

            if (args.Is(i, "MATCH"u8)) pattern = args.Span(i + 1).ToArray();
            else if (args.Is(i, "TYPE"u8))
            {
                reply.Error("ERR SCAN has no TYPE here: ask each key for its TYPE");
                return;
            }
            else if (!args.Is(i, "COUNT"u8))
            {
                reply.Error(RedisErrors.Syntax);
                return;
            }
            else if (!Numbers.TryParse(args.Span(i + 1), out count) || count < 1)
            {
                reply.Error(Numbers.TryParse(args.Span(i + 1), out _) ? RedisErrors.Syntax : RedisErrors.NotANumber);
                return;
            }
        }

        var found = new List<ReadOnlyMemory<byte>>();
        (ScanPosition next, string? error) = unknown == 0
            ? await PageAsync(session, pattern, from, (int)Math.Min(count, ScanQuery.MaxKeysOfPage), found).ConfigureAwait(false)
            : await ResumeAsync(session, pattern, from.Slot, unknown, found).ConfigureAwait(false);
        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        reply.Array(2);
        reply.Bulk(session.Server.Cursors.Add(next).ToString(CultureInfo.InvariantCulture));
        reply.Array(found.Count);
        foreach (ReadOnlyMemory<byte> key in found) reply.Bulk(key.Span);
    }

    /// <summary>
    /// Continues a scan for which another node gave the cursor. Finds the last key by its number, and reads many keys after it at once: the next call may
    /// go to another node again, which then must search, too.
    /// </summary>
    private static async Task<(ScanPosition Next, string? Error)> ResumeAsync(RedisSession session, byte[] pattern, int slot, ulong number, List<ReadOnlyMemory<byte>> found)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // a lone member returns pages at once, and other clients need this thread
        var begin = new ScanPosition(slot, default);
        ScanPosition at = begin;
        string? error = null;
        while (error is null && found.Count == 0 && at.Slot == slot)
            (at, error) = await PageAsync(session, pattern, at, ScanQuery.MaxKeysOfPage, found, key => ScanCursors.NumberOf(key.Span) == number && Store.Slots.Slot.Of(key.Span) == slot).ConfigureAwait(false);

        at = found.Count > 0 ? new ScanPosition(slot, found[0]) : begin; // if the key was deleted, the slot begins again
        found.Clear();
        for (int pages = 0; error is null && pages < MostPagesAtOnce && at.Slot == slot; pages++)
            (at, error) = await PageAsync(session, pattern, at, ScanQuery.MaxKeysOfPage, found).ConfigureAwait(false);

        return (at, error);
    }

    private static async Task ListAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        byte[] pattern = args.Span(1).ToArray();
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // a lone member returns pages at once, and other clients need this thread
        var found = new List<ReadOnlyMemory<byte>>();
        long bytes = 0, latest = Environment.TickCount64 + (long)(session.Server.Settings.RedisPatience.TotalMilliseconds * 7 / 8); // soon the client is told to repeat the command
        int mostBytes = session.Server.Settings.MaxReplyBytes;
        for (ScanPosition at = ScanPosition.Start; !at.IsEnd;)
        {
            int before = found.Count;
            (at, string? error) = await PageAsync(session, pattern, at, ScanQuery.MaxKeysOfPage, found).ConfigureAwait(false);
            for (int i = before; i < found.Count; i++) bytes += found[i].Length;
            if (error is null && (found.Count > MostKeys || bytes > mostBytes))
                error = $"ERR more than {MostKeys} keys match, or more than {mostBytes} bytes of keys: use SCAN";
            if (!at.IsEnd && Environment.TickCount64 > latest) error ??= "ERR KEYS takes too long here: use SCAN";
            error ??= session.Connection!.TakeRoom(bytes + ((long)found.Count * BytesOfListed));
            if (error is null) continue;
            reply.Error(error);
            return;
        }

        reply.Array(found.Count);
        foreach (ReadOnlyMemory<byte> key in found) reply.Bulk(key.Span);
    }

    /// <summary>Reads the next keys at the leader of their shard. If there is none, waits for one for up to a second.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="pattern">The pattern of the scan.</param>
    /// <param name="from">Where to continue.</param>
    /// <param name="count">The most keys to read.</param>
    /// <param name="found">Takes the keys that match.</param>
    /// <param name="isWanted">Chooses the keys, also among reserved ones that the client must not see; null for those that match the pattern.</param>
    private static async Task<(ScanPosition Next, string? Error)> PageAsync(
        RedisSession session, byte[] pattern, ScanPosition from, int count, List<ReadOnlyMemory<byte>> found, Predicate<ReadOnlyMemory<byte>>? isWanted = null)
    {
        RedisServer server = session.Server;
        byte[] prefix = Glob.BeginningOf(pattern);
        if (session.Identify(out Grant grant) is { } unknown) return (from, unknown);
        if (prefix.Length > StoreLimits.MaxKeyBytes) return (new ScanPosition(Store.Slots.Slot.Count, default), null); // no key is that long
        if (grant.ForAll(Rights.Read, prefix) is not { } permit)
            return (from, RedisErrors.Of(Refused.OfKeys(grant, Rights.Read)));

        bool isOfAllShards = server.Router.Cluster is not null && !session.SeenAs(grant).IsCluster;
        string none = RedisErrors.Starting;
        if ((isOfAllShards ? server.Shard : server.FindShard(out none)) is not { } own) return (from, none);
        SlotSpan span = SlotSpan.Of(prefix);
        ScanPosition begin = span.Begin(from);
        if (begin.Slot > span.Last) return (new ScanPosition(Store.Slots.Slot.Count, default), null);
        var query =
            new ScanQuery(prefix, begin, span.Last, count, ScanQuery.MaxBytesOfPage, WithValues: false, PassesForeign: !isOfAllShards);
        var patience = new Patience(TimeProvider.System);
        long latest = Environment.TickCount64 + (long)(server.Settings.RedisPatience.TotalMilliseconds * 3 / 4); // a leader may have been silent for longer than that
        while (true)
        {
            SlotLeader leader = isOfAllShards ? server.Places.Find(own, begin.Slot) : OwnLeader(server, own);
            (ScanPage? page, Refusal? refusal) = leader.Nowhere is null
                ? await server.Work.ScanAsync(permit, own, leader.Peer, query).ConfigureAwait(false)
                : (null, null);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return (from, RedisErrors.Of(Refused.OfEnded(permit)));
            if (page is not null)
            {
                foreach (ScannedKey key in page.Keys)
                    if (isWanted?.Invoke(key.Key) ?? ((permit.SeesReservedKeys || !ReservedKeys.IsReserved(key.Key.Span)) && Glob.IsMatch(pattern, key.Key.Span)))
                        // The whole page of another node would stay in memory with one key (P10).
                        found.Add(leader.Peer is null ? key.Key : key.Key.ToArray());

                return (page.End == ScanEnd.Complete || page.Next.Slot > span.Last ? new ScanPosition(Store.Slots.Slot.Count, default) : page.Next, null);
            }

            bool mayPass = refusal is null || StepEnd.Refused(refusal).MayGoElsewhere;
            if (!mayPass || Environment.TickCount64 > latest || !await server.Places.WaitAsync(patience).ConfigureAwait(false))
                return (from, RedisErrors.Of(leader.Nowhere ?? Declined.Of(refusal!)));
        }
    }

    private static SlotLeader OwnLeader(RedisServer server, IShard own) => server.Router.Cluster is { IsComparing: true }
        ? new SlotLeader(Nowhere: new Declined(ProblemTable.NoLeader, ManyHandler.Comparing.Detail))
        : new SlotLeader(RequestRouter.OtherLeaderOf(own) is { } leader ? server.Router.NodeAt(leader) : null);
}

/// <summary>The cursors of SCAN. Clients need a number below 2^53: the slot, and a number that is made from the last key.</summary>
/// <remarks>
/// The node remembers the latest keys by their numbers. For another number, which another node gave or which is too old, it must search the slot for the
/// key. All nodes make the same numbers, so a scan goes on at any of them. Only if the key was deleted, the slot begins again. So a scan may repeat keys,
/// but misses none.
/// </remarks>
internal sealed class ScanCursors
{
    /// <summary>The keys that are remembered.</summary>
    public const int Most = 10_000;

    private const int NumberBits = 39;
    private const ulong NumberMask = (1ul << NumberBits) - 1;

    private readonly Lock gate = new();
    private readonly Dictionary<ulong, ReadOnlyMemory<byte>> keys = [];
    private readonly Queue<ulong> latest = new();

    /// <summary>Returns the number of a key; never 0.</summary>
    public static ulong NumberOf(ReadOnlySpan<byte> key) => Math.Max(1, XxHash3.HashToUInt64(key) & NumberMask);

    /// <summary>Returns the cursor for a position; 0 at the end.</summary>
    public ulong Add(ScanPosition position)
    {
        if (position.IsEnd) return 0;
        ulong slot = (ulong)position.Slot << NumberBits;
        if (position.After.IsEmpty && position.Slot > 0) return slot;
        ulong number = NumberOf(position.After.Span);
        lock (gate)
        {
            if (keys.TryAdd(number, position.After.ToArray()))
            {
                latest.Enqueue(number);
                if (latest.Count > Most) keys.Remove(latest.Dequeue());
            }
            else if (!keys[number].Span.SequenceEqual(position.After.Span))
            {
                keys[number] = default; // two keys have this number, so it must be searched for
            }
        }

        return slot | number;
    }

    /// <summary>Returns the position of a cursor; null if there is no such slot.</summary>
    /// <param name="cursor">The cursor.</param>
    /// <param name="unknown">The number of the last key if this node does not remember it; else 0. The position is then the beginning of the slot.</param>
    public ScanPosition? Find(ulong cursor, out ulong unknown)
    {
        unknown = 0;
        int slot = (int)Math.Min(cursor >> NumberBits, int.MaxValue);
        if (slot >= Store.Slots.Slot.Count) return null;
        ulong number = cursor & NumberMask;
        if (number == 0) return new ScanPosition(slot, default);
        lock (gate)
        {
            if (keys.TryGetValue(number, out ReadOnlyMemory<byte> after) && !after.IsEmpty && Store.Slots.Slot.Of(after.Span) == slot) return new ScanPosition(slot, after);
        }

        unknown = number;
        return new ScanPosition(slot, default);
    }
}
