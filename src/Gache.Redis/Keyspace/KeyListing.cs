using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Redis.Keyspace;

/// <summary>Reads the keys of a connection's database that match a pattern, page by page.</summary>
/// <remarks>Positions hold keys as they are stored. The pattern, the rights and the found keys have no prefix of a database.</remarks>
internal sealed class KeyListing
{
    private const int MostPagesAtOnce = 16; // after the cursor of another node
    private const int SlotsOfStride = 256; // a cursor that has passed only other users' keys stops at a multiple of this

    private static readonly Page Empty = new([], ScanPosition.End, IsOfPeer: false);

    private readonly RedisSession session;
    private readonly RedisHost server;
    private readonly byte[] pattern;
    private readonly byte[] ofPattern; // the prefix of all keys that match, as they are stored
    private readonly int hiddenBytes;

    /// <summary>Creates the listing.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="pattern">The pattern; see <see cref="Glob"/>.</param>
    public KeyListing(RedisSession session, byte[] pattern)
    {
        (this.session, server, this.pattern) = (session, session.Host, pattern);
        ReadOnlySpan<byte> ofDatabase = Databases.PrefixOf(session.Database);
        byte[] beginning = [.. ofDatabase, .. Glob.BeginningOf(pattern)];
        (ofPattern, hiddenBytes) = (beginning[..Math.Min(beginning.Length, StoreLimits.MaxKeyBytes)], ofDatabase.Length);
    }

    /// <summary>The type that the keys must have; null for any.</summary>
    public ValueKind? Kind { get; init; }

    /// <summary>The slot that the keys must have; null for any.</summary>
    public int? OnlySlot { get; init; }

    /// <summary>See <see cref="ScanQuery.Seed"/>. It counts only for a client that may read all keys of the pattern.</summary>
    public uint Seed { get; init; }

    /// <summary>True if a client that may read only some of the keys gets an error, and not those keys.</summary>
    public bool MustBeWhole { get; init; }

    /// <summary>The keys that were found so far, as the client names them.</summary>
    public List<ReadOnlyMemory<byte>> Found { get; } = [];

    /// <summary>Reads the next keys, and adds those that match to <see cref="Found"/>.</summary>
    /// <param name="from">Where to continue.</param>
    /// <param name="count">The most keys to read.</param>
    public async Task<(ScanPosition Next, RespError? Error)> ReadAsync(ScanPosition from, int count)
    {
        (Page page, RespError? error) = await PageAsync(from, count, Glob.PartOf(pattern)).ConfigureAwait(false);
        IReadOnlyList<ScannedKey> keys = page.Keys;
        for (int i = 0, end = keys.Count; i < end; i++)
        {
            ScannedKey one = keys[i];
            if (Databases.Of(one.Key.Span) != session.Database) continue; // a pattern may begin like the reserved keys
            ReadOnlyMemory<byte> key = one.Key[^Databases.NameOf(one.Key.Span).Length..];
            if (!Glob.IsMatch(pattern, key.Span) || (Kind is { } kind && (one.Collection?.Kind ?? ValueKind.String) != kind)) continue;
            Found.Add(page.IsOfPeer ? key.ToArray() : key); // the whole answer of a peer would stay in memory with one key (P10)
        }

        return (page.Next, error);
    }

    /// <summary>
    /// Continues a scan for which another node gave the cursor. Finds the last key by its number, and reads many keys after it at once:
    /// the next call may go to another node again, which then must find the key, too.
    /// </summary>
    /// <remarks>A small slot is searched. For a large one the other nodes are asked first.</remarks>
    public async Task<(ScanPosition Next, RespError? Error)> ResumeAsync(ulong cursor, int slot, ulong number)
    {
        var at = new ScanPosition(slot, default);
        ReadOnlyMemory<byte> last = default; // if the key was deleted and nobody remembers it, the slot begins again
        RespError? error = null;
        for (int pages = 0; error is null && last.IsEmpty && at.Slot == slot; pages++)
        {
            if (pages == 1 && await server.CursorKeepers!.FindAsync(session.Scope, cursor).ConfigureAwait(false) is { Length: > 0 } key)
                return await ReadAsync(new ScanPosition(slot, key), ScanQuery.MaxKeysOfPage).ConfigureAwait(false);

            if (pages > 0 && !await MayGoOnAsync().ConfigureAwait(false)) return (at, RedisErrors.Late);
            (Page page, error) = await PageAsync(at, ScanQuery.MaxKeysOfPage).ConfigureAwait(false);
            last = page.Keys.FirstOrDefault(one => ScanCursors.NumberOf(one.Key.Span) == number && Slot.Of(one.Key.Span) == slot).Key;
            at = page.Next;
        }

        at = new ScanPosition(slot, last);
        for (int pages = 0; error is null && pages < MostPagesAtOnce && at.Slot == slot; pages++)
            (at, error) = await ReadAsync(at, ScanQuery.MaxKeysOfPage).ConfigureAwait(false);

        return (at, error);
    }

    /// <summary>Gives the command its whole time for a further page, because a slot may have millions of keys.</summary>
    /// <returns>False if it is too late for that, or if the client has left.</returns>
    public async ValueTask<bool> MayGoOnAsync()
    {
        await server.Router.Yield(); // a lone member returns pages at once, and other clients need this thread
        return session.Deadline.TryRenew() || session.Deadline.MayStart();
    }

    private static bool IsBefore(ScanPosition one, ScanPosition other) =>
        one.Slot != other.Slot ? one.Slot < other.Slot : one.After.Span.SequenceCompareTo(other.After.Span) < 0;

    /// <summary>Reads the next keys that the client may read.</summary>
    /// <remarks>A cursor must not tell of other keys. So only the client's own prefixes are read, and their pages are merged.</remarks>
    private async Task<(Page Page, RespError? Error)> PageAsync(ScanPosition from, int count, KeyPart part = default)
    {
        if (session.Login.Identify(out Grant grant) is { } unknown) return (Empty, unknown);
        Permit permit = grant.Present;
        if (grant.ForAll(Rights.Read, ofPattern.AsSpan(hiddenBytes)) is not null)
            return await PageAsync(grant, permit, ofPattern, from, count, part: part, seed: Seed).ConfigureAwait(false);

        KeyRights rights = grant.KeyRights;
        IReadOnlyList<KeyRange> ranges = rights.ReadableUnder(ofPattern[hiddenBytes..]);
        if (MustBeWhole || (ranges.Count == 0 && rights.Rules is null))
            return (Empty, RedisErrors.Of(Refused.OfKeys(grant, Rights.Read)));

        List<ScannedKey> keys = [];
        ScanPosition next = ScanPosition.End;
        foreach ((byte[] own, bool isOneKey) in ranges)
        {
            byte[] prefix = [.. ofPattern.Take(hiddenBytes).Concat(own).Take(StoreLimits.MaxKeyBytes)];
            int share = ScanQuery.MaxKeysOfPage / ranges.Count; // all together are at most one full page (P10)
            (Page page, RespError? error) = rights.Allows(KeyAccess.Read, own, isPrefix: true)
                ? await PageAsync(grant, permit, prefix, from, Math.Min(count, share)).ConfigureAwait(false)
                : isOneKey && prefix.Length == hiddenBytes + own.Length ? await OneKeyAsync(prefix).ConfigureAwait(false)
                : await MixedPageAsync(prefix, share).ConfigureAwait(false);
            if (error is not null) return (Empty, error);
            if (IsBefore(page.Next, next)) next = page.Next;
            keys.AddRange(page.Keys.Where(IsReadable));
        }

        keys.RemoveAll(one => IsBefore(next, new ScanPosition(Slot.Of(one.Key.Span), one.Key))); // the next page has them
        return (new Page(keys, next, IsOfPeer: true), null);

        bool IsReadable(ScannedKey one) =>
            Planted.Is(PlantedFault.ListingIgnoresGlob) || rights.Allows(KeyAccess.Read, Databases.NameOf(one.Key.Span));

        // In its slot, a key comes before all longer keys that begin with it. So the first key of that slot decides.
        async Task<(Page Page, RespError? Error)> OneKeyAsync(byte[] key)
        {
            int slot = Slot.Of(key);
            if ((OnlySlot ?? slot) != slot) return (Empty, null);
            (Page page, RespError? error) = await PageAsync(grant, permit, key, from, 1, slot).ConfigureAwait(false);
            return (page.Next.After.IsEmpty ? page : page with { Next = ScanPosition.End }, error);
        }

        // A glob leaves other keys under the prefix. A cursor shows the slot and a hash of its key.
        // So this page ends only at a readable key, or at a place that depends on no single key (P13).
        async Task<(Page Page, RespError? Error)> MixedPageAsync(byte[] prefix, int share)
        {
            for (ScanPosition at = from; ;)
            {
                (Page page, RespError? error) = await PageAsync(grant, permit, prefix, at, share).ConfigureAwait(false);
                if (error is not null || page.Next.IsEnd) return (page, error);
                if (page.Keys.LastOrDefault(IsReadable).Key is { IsEmpty: false } last)
                    return (page with { Next = new ScanPosition(Slot.Of(last.Span), last) }, null);

                at = page.Next;
                int stride = at.Slot / SlotsOfStride * SlotsOfStride;
                if (stride > from.Slot) return (Empty with { Next = new ScanPosition(stride, default) }, null);
                if (!await MayGoOnAsync().ConfigureAwait(false)) return (Empty, RedisErrors.Late);
            }
        }
    }

    /// <summary>Reads the next keys with a prefix at the leaders of their shards. If the first has none, waits for one.</summary>
    private async Task<(Page Page, RespError? Error)> PageAsync(
        Grant grant, Permit permit, byte[] prefix, ScanPosition from, int count, int? onlySlot = null,
        KeyPart part = default, uint seed = 0)
    {
        if (session.FindKeys(grant, out _, out RespError none) is not { } own) return (Empty, none);
        SlotSpan span = (onlySlot ?? OnlySlot) is { } slot ? new SlotSpan(slot, slot) : SlotSpan.Of(prefix);
        ScanPosition begin = span.Begin(from);
        if (begin.Slot > span.Last || (hiddenBytes == 0 && ReservedKeys.IsReserved(prefix))) return (Empty, null);
        var bounds = new PageBounds(span.Last, count, ScanQuery.MaxBytesOfPage, WithValues: false, Seed: seed);
        return await server.Router.Loop.RunAsync<(Page, RespError?)>(async _ =>
        {
            // A node that joins may learn of other shards while this waits for a leader. Its own shard would skip their slots.
            session.FindKeys(grant, out bool isOfAllShards, out none);
            (Page page, RequestFailure? stop) = isOfAllShards
                ? await ReadAllShardsAsync(permit, own, prefix, begin, bounds).ConfigureAwait(false)
                : await ReadOwnShardAsync(permit, own, prefix, begin, bounds, part).ConfigureAwait(false);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return new((Empty, RedisErrors.Of(EndedRights.Of(permit))));
            if (stop is null) return new((page.Next.Slot > span.Last ? page with { Next = ScanPosition.End } : page, null));

            ShardResult end = stop.Refusal is null ? default : session.Deadline.RetryIfBusy(ShardResult.Refused(stop.Refusal));
            bool wantsRetry = end.MayGoElsewhere && session.Deadline.MayStart();
            return new((Empty, RedisErrors.Of(stop.Declined)), wantsRetry, MadeProgress: end.HasNewTimeout);
        }, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>Merges the pages of several leaders, so that scattered slots cost no further calls.</summary>
    private async Task<(Page, RequestFailure?)> ReadAllShardsAsync(
        Permit permit, IShard own, byte[] prefix, ScanPosition from, PageBounds bounds)
    {
        var merge = new ScanMerge(from, bounds.LastSlot, bounds.MaxKeys, bounds.MaxBytes);
        RequestFailure? stop = await new KeyPages(permit, server.Work, server.Router, own, isInCluster: true)
            .ReadAsync(merge, prefix, bounds, CancellationToken.None).ConfigureAwait(false);
        if (stop is not null && Planted.Is(PlantedFault.ScanSkipsUnservedSlot)) merge.PassTo(new(merge.Position.Slot + 1, default));
        bool hasAdvanced = merge.Keys.Count > 0 || merge.Position.Slot > from.Slot; // the next page meets the failure, if it lasts
        return (new Page(merge.Keys, merge.Position, IsOfPeer: true), hasAdvanced ? null : stop);
    }

    private async Task<(Page, RequestFailure?)> ReadOwnShardAsync(
        Permit permit, IShard own, byte[] prefix, ScanPosition from, PageBounds bounds, KeyPart part)
    {
        SlotLeader leader = OwnLeader(own);
        if (leader.Nowhere is { } nowhere) return (default, RequestFailure.OfNoLeader(nowhere));
        var query = new ScanQuery(prefix, from, bounds.LastSlot, bounds.MaxKeys, bounds.MaxBytes, WithValues: false, PassesForeign: true)
        {
            Part = part, Seed = bounds.Seed,
        };
        (ScanPage? page, Refusal? refusal) = await server.Work.ScanAsync(permit, own, leader.Peer, query).ConfigureAwait(false);
        if (page is null) return (default, RequestFailure.Of(refusal!, mayAskAnother: true));
        return (new Page(page.Keys, page.End == ScanEnd.Complete ? ScanPosition.End : page.Next, leader.Peer is not null), null);
    }

    private SlotLeader OwnLeader(IShard own) => server.Router.Cluster is { IsComparing: true }
        ? new SlotLeader(Nowhere: new Declined(ProblemTable.NoLeader, ManyHandler.Comparing.Detail))
        : new SlotLeader(Router.OtherLeaderOf(own) is { } leader ? server.Router.NodeAt(leader) : null);

    private readonly record struct Page(IReadOnlyList<ScannedKey> Keys, ScanPosition Next, bool IsOfPeer);
}
