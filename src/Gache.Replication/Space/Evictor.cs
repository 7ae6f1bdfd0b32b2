using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Slots;

namespace Gache.Replication.Space;

/// <summary>Removes keys of a cache when memory is short. See the store's DESIGN.md, "Eviction". Owned by the step.</summary>
internal sealed class Evictor
{
    private readonly StepState state;
    private readonly KeyValueStore store;
    private readonly SpaceWatch space;
    private readonly Rehearser rehearser;
    private readonly CacheKeys keys;
    private readonly RecentReads reads;
    private readonly ColdKeys cold;
    private (ulong Term, ulong Index) lastEntry;
    private long emptySearchTick = -1;
    private bool hasLogged;

    /// <summary>Begins to follow the reads and writes of the store.</summary>
    public Evictor(StepState state, SpaceWatch space, Rehearser rehearser, CacheKeys keys)
    {
        (this.state, store, this.space, this.rehearser, this.keys) = (state, state.Store, space, rehearser, keys);
        store.Reads = reads = new RecentReads(keys, state.Options.MaxStoreBytes);
        store.Observe(cold = new ColdKeys(store, keys, reads));
    }

    /// <summary>True if writes must wait for memory that will be freed. They would be refused otherwise.</summary>
    public bool HoldsWrites => space.FreeMemoryBytes <= 0 && CanEvict && (cold.MayExist || IsPending || store.IsBehind);

    /// <summary>True if <see cref="Evict"/> has work.</summary>
    public bool IsDue => ExcessBytes > 0 && CanEvict && cold.MayExist && !IsPending && state.Core.TakesProposals
        && (emptySearchTick != state.NowTick || HoldsWrites);

    /// <summary>An import would apply later changes to an evicted key, and leave a part of it.</summary>
    private bool CanEvict => store.FeatureLevel >= FeatureLevels.Third && state.NoWrites is null && !store.HasImportMark;

    private bool IsPending => lastEntry.Term == state.Core.Term && lastEntry.Index > state.AppliedIndex;

    /// <summary>A fifth stays free, or a tenth while removed items still hold memory. The rest would be evicted for nothing.</summary>
    private long ExcessBytes => (space.MemoryBoundBytes / (store.HasDroppedItems ? 10 : 5)) - space.FreeMemoryBytes;

    /// <summary>Searches for cold keys, and proposes their removal. Call this only if a rehearsal can follow the log.</summary>
    public void Evict()
    {
        if (rehearser.ProposeOwn(RemoveColdKeys)) lastEntry = (state.Core.Term, state.Core.LastIndex);
        else emptySearchTick = state.NowTick;
    }

    /// <summary>Sends a follower's reads to the leader. Called ten times a second.</summary>
    public void Report()
    {
        reads.Reports = !state.IsLeader && state.Core.IsLeaderHeard && store.FeatureLevel >= FeatureLevels.Fourth;
        if (reads.TakeUnreported() is { Length: > 0 } hashes && reads.Reports)
            state.Transport.Send(new KeysRead { To = state.Core.Leader, Hashes = hashes });

        if (hasLogged || !state.IsLeader || !state.IsTermApplied || ExcessBytes <= 0 || store.FeatureLevel >= FeatureLevels.Third) return;
        hasLogged = true;
        state.Logger.CannotEvict();
    }

    /// <summary>Records the reads of a follower.</summary>
    public void Take(KeysRead message)
    {
        foreach (uint hash in message.Hashes) reads.Note(hash, store.Revision);
    }

    private void RemoveColdKeys(Rehearsal rehearsal)
    {
        store.Reads = null; // a removal is no use, and would take the place of one

        // A little more than the excess goes, or each batch of writes would need an entry of removals.
        foreach (byte[] key in cold.Search(ExcessBytes + (space.MemoryBoundBytes / 256)))
        {
            if (rehearsal.IsFull) break;
            Invariant.Holds(keys.Contains(key), "a key would be evicted that --evict does not name");
            rehearsal.BeginCommand(Slot.Of(key), outdated: null);
            if (rehearsal.Remove(key)) rehearsal.Notify(KeyEvents.Evicted, "evicted"u8, key);
            rehearsal.EndCommand(out bool hasChanged);
            if (hasChanged && state.Counters.EvictedKeys++ == 0) state.Logger.Evicts(keys);
        }

        store.Reads = reads;
    }
}
