using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Paging;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Replication.Space;

/// <summary>Removes keys of a cache when memory is short. See the store's DESIGN.md, "Eviction". Owned by the step.</summary>
internal sealed class Evictor
{
    private readonly StepState state;
    private readonly KeyValueStore store;
    private readonly SpaceWatch space;
    private readonly Rehearser rehearser;
    private readonly CacheKeys? keys;
    private readonly RecentReads reads;
    private readonly Caches cold;
    private readonly long plannedBytes; // the limit for which the table of reads was made
    private ApplicationTable followed = ApplicationTable.None;
    private long followedImports; // their version
    private bool wasForQuota; // the last search
    private (ulong Term, ulong Index) lastEntry;
    private PageJob? awaited; // by the last search
    private long emptySearchTick = -1;
    private long sweptGoal; // the store's SweptBytes when the items of all evicted collections are deleted
    private long lastBoundBytes; // an excess is tolerated once for each limit, or writes could raise it again and again
    private long lastExcessBytes; // above the limit, at the last look

    /// <summary>Begins to follow the reads and writes of the store.</summary>
    private Evictor(StepState state, SpaceWatch space, Rehearser rehearser, CacheKeys? keys)
    {
        (this.state, store, this.space, this.rehearser, this.keys) = (state, state.Store, space, rehearser, keys);
        plannedBytes = space.OwnLimitBytes;
        store.Observe(cold = new Caches(store, keys, plannedBytes));
        store.Reads = reads = cold.Reads;
        MakesSpaceFor = application => CanEvict && cold.ExcessOf(application) > 0;
    }

    /// <summary>The keys of ordinary users that may go; null if only applications have caches.</summary>
    public CacheKeys? Keys => keys;

    /// <summary>Returns true if an application is near its quota, and has keys that will be evicted.</summary>
    public Func<int, bool> MakesSpaceFor { get; }

    /// <summary>True if <see cref="Evict"/> has work for the memory of the whole store.</summary>
    public bool HasWork => ExcessBytes > 0 && CanEvict && cold.MayExist && !IsPending;

    /// <summary>True if that work is due although no write waits, or a quota needs some. An empty search is repeated once a tick.</summary>
    public bool IsDue => emptySearchTick != state.NowTick && (HasWork || HasQuotaWork);

    /// <summary>True unless the cache is empty, or nothing may be evicted now.</summary>
    public bool WillFreeMemory => CanEvict && (cold.MayExist || IsPending || store.IsBehind);

    /// <summary>True if eviction can free more than a trickle of new keys: a twentieth of the limit.</summary>
    public bool HasReserve => WillFreeMemory && cold.LeftBytes >= space.MemoryBoundBytes / 20;

    private bool CanEvict => state.NoWrites is null && !store.Imports.HoldAllKeys;

    private bool HasQuotaWork => store.Applications.HasCaches && CanEvict && !IsPending && cold.IsAnyOverQuota;

    private bool IsPending => (lastEntry.Term == state.Core.Term && lastEntry.Index > state.AppliedIndex) || awaited is { IsDone: false };

    /// <summary>True if new keys of a cache come faster than old ones go, so that they would fill the disk.</summary>
    private bool IsOutpaced => BytesBeyondMemory(freeBytes: 0, quarters: 3) > 0 && cold.LeftBytes != long.MaxValue;

    /// <summary>A fifth stays free, or will soon be.</summary>
    private long ExcessBytes =>
        Math.Max((space.MemoryBoundBytes / 5) - space.FreeMemoryBytes, BytesBeyondMemory(UnpagedFreeBytes, quarters: 1))
        - SoonFreeBytes - TrialBytes;

    /// <summary>The free memory at which a cache is still clear of the disk. In a small memory that is more than the fifth.</summary>
    private long UnpagedFreeBytes => Math.Max(
        space.MemoryBoundBytes / 5, space.MemoryBoundBytes - (PagerWatch.BudgetOf(space.MemoryBoundBytes, state.Options) / 8 * 7));

    /// <summary>A new index gets half of that fifth without eviction. By then it is clear whether the index can fit.</summary>
    private long TrialBytes => Math.Min(store.Indexes?.TrialBytes ?? 0, space.MemoryBoundBytes / 10);

    /// <summary>The memory that removed keys still hold. The size of collections that clients removed is unknown: a tenth.</summary>
    /// <remarks>Flushed keys count as the whole fifth. Otherwise keys of other databases would go in their place.</remarks>
    private long SoonFreeBytes => Math.Max(
        UnsweptBytes + OldRecordBytes,
        store.HasFlushedKeys ? space.MemoryBoundBytes / 5 : store.HasDroppedItems ? space.MemoryBoundBytes / 10 : 0);

    /// <summary>The old records that will soon go. A snapshot keeps evicted keys, so a further eviction would free nothing.</summary>
    /// <remarks>Those of backups count for less than the fifth, so that writes never wait for a slow client.</remarks>
    private long OldRecordBytes =>
        Math.Min(store.UsedPreimageBytes, Math.Max(store.SnapshotPreimageBytes, space.MemoryBoundBytes / 8));

    private long UnsweptBytes => store.HasDroppedItems ? Math.Max(0, sweptGoal - store.SweptBytes) : 0;

    /// <summary>Gives the step the evictor for the keys that the settings name. It is cheap while they stay the same.</summary>
    public static void Follow(StepState state, SpaceWatch space, Rehearser rehearser)
    {
        CacheKeys? wanted = state.Settings.MayEvict ? state.Settings.Values.Evict ?? state.Options.Evict : null;
        bool isOutgrown = space.OwnLimitBytes / 2 > state.Evictor?.plannedBytes;
        bool isNeeded = wanted is not null || state.Store.Applications.HasCaches;
        if (wanted?.ToString() != state.Evictor?.keys?.ToString() || isOutgrown || isNeeded != (state.Evictor is not null))
        {
            if (state.Evictor is { } old) state.Store.StopObserving(old.cold);
            (state.Store.Reads, space.ToleratedBytes) = (null, 0);
            state.Evictor = isNeeded ? new Evictor(state, space, rehearser, wanted) : null;
        }

        if (state.Evictor is not { } present) return;
        present.cold.CountsAllGrowth = space.DataBoundBytes > space.MemoryBoundBytes;
        if (present.followed != state.Store.Applications) present.cold.Follow(present.followed = state.Store.Applications);
        if (present.followedImports == state.Store.Imports.Version) return;
        present.followedImports = state.Store.Imports.Version;
        present.cold.StateReplaced(); // the keys of an import that has ended may go
    }

    /// <summary>Returns true if writes must wait for memory that will be freed. They would be refused otherwise.</summary>
    /// <param name="commandBytes">The size of a large command, which needs its memory beforehand; 0 for other writes.</param>
    public bool Holds(long commandBytes) => space.WritableBytes <= 0
        ? WillFreeMemory
        : (space.WritableBytes < 2 * commandBytes || IsOutpaced) && (HasWork || IsPending);

    /// <summary>Tolerates an excess that this leader found, as under a lowered limit. Writes get half of what is freed.</summary>
    public void Look()
    {
        long excessBytes = Math.Max(0, -space.FreeMemoryBytes);
        space.ToleratedBytes = excessBytes == 0 || !WillFreeMemory ? 0
            : space.MemoryBoundBytes != lastBoundBytes ? excessBytes
            : Math.Max(0, space.ToleratedBytes - (Math.Max(0, lastExcessBytes - excessBytes) / 2));
        (lastBoundBytes, lastExcessBytes) = (space.MemoryBoundBytes, excessBytes);
    }

    /// <summary>Searches for cold keys, and proposes their removal. Call this only if a rehearsal can follow the log.</summary>
    /// <param name="isUrgent">True if writes wait for it.</param>
    public void Evict(bool isUrgent)
    {
        // A little more than the excess goes, or each batch of writes would need an entry of removals.
        // A rehearsal would hide the old records, so the bytes are measured before it. The store and the quotas take turns.
        // Other threads release values, so HasWork may have become false since the caller read it. HasQuotaWork cannot.
        wasForQuota = !isUrgent && HasQuotaWork && (!wasForQuota || !HasWork);
        (ColdKeys cache, long wantedBytes) =
            wasForQuota ? cold.FindOverQuota() : (cold.FindLargest(), ExcessBytes + (space.MemoryBoundBytes / 256));
        sweptGoal = store.SweptBytes + UnsweptBytes;
        if (isUrgent || wasForQuota) cache.Hurry();
        bool hasEntry = rehearser.ProposeOwn(rehearsal => RemoveColdKeys(rehearsal, cache, wantedBytes));
        if (hasEntry) lastEntry = (state.Core.Term, state.Core.LastIndex);
        else if (cache.Awaited is null) emptySearchTick = state.NowTick;
        if ((awaited = cache.Awaited)?.Await(state.Wake) is false) state.Wake();
    }

    /// <summary>Sends a follower's reads to the leader. Called ten times a second.</summary>
    public void Report()
    {
        reads.Reports = !state.IsLeader && state.Core.IsLeaderHeard;
        if (reads.TakeUnreported() is { Length: > 0 } hashes && reads.Reports)
            state.Transport.Send(new KeysRead { To = state.Core.Leader, Hashes = hashes });
    }

    /// <summary>Records the reads of a follower.</summary>
    public void Take(KeysRead message)
    {
        foreach (uint hash in message.Hashes) reads.Note(hash, store.Revision);
    }

    /// <summary>Returns the bytes of the caches to evict in place of paging. Beside other data they keep a part of the memory.</summary>
    /// <param name="freeBytes">The memory that should stay free.</param>
    /// <param name="quarters">That part.</param>
    private long BytesBeyondMemory(long freeBytes, int quarters) => !cold.CountsAllGrowth ? long.MinValue / 2 : Math.Min(
        space.Data.UsedBytes + space.LeastHistoryBytes + freeBytes - space.MemoryBoundBytes,
        cold.LeftBytes - (space.MemoryBoundBytes / 4 * quarters));

    private void RemoveColdKeys(Rehearsal rehearsal, ColdKeys cache, long wantedBytes)
    {
        store.Reads = null; // a removal is no use, and would take the place of one
        foreach (byte[] key in cache.Search(wantedBytes))
        {
            if (rehearsal.IsFull) break;
            Invariant.Holds(cache.Keys.Contains(key), "a key would be evicted that --evict does not name");
            rehearsal.BeginCommand(Slot.Of(key), outdated: null);
            long itemBytes = rehearsal.Find(key).Head?.ItemBytes ?? 0;
            if (rehearsal.Remove(key)) rehearsal.Notify(KeyEvents.Evicted, "evicted"u8, key);
            rehearsal.EndCommand(out bool hasChanged);
            if (!hasChanged) continue;
            sweptGoal += itemBytes;
            int application = cache.Keys.Application;
            bool isFirst = state.Counters.EvictedKeysByApplication.AddOrUpdate(application, 1, static (_, count) => count + 1) == 1;
            state.Counters.EvictedKeys++;
            if (isFirst && wasForQuota) state.Logger.EvictsForQuota(store.Applications.Find(application)?.Name, cache.Keys);
            else if (isFirst) state.Logger.Evicts(cache.Keys);
        }

        store.Reads = reads;
    }
}
