using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.WriteLimits;

namespace Gache.Replication.Space;

/// <summary>Keeps the search indexes within their limit, by delaying or refusing the writes to their keys. Owned by the step.</summary>
internal sealed class IndexSpace(StepState state, SpaceWatch space)
{
    /// <summary>An index of short words can take this many times the bytes of their text.</summary>
    private const int MaxIndexBytesOfByte = 16;

    private readonly KeyValueStore store = state.Store;
    private readonly DerivedIndexes? indexes = state.Store.Indexes;
    private (long Bytes, ulong Term, ulong Index) pending; // growth of indexed keys that is proposed or not indexed, up to an entry
    private bool wereHeld; // at the last TryRelease, or since then
    private bool arePlainWritesFirst;

    /// <summary>True if a plain write had to wait for the indexes in the last batch of those writes.</summary>
    public bool IsPlainWriteHeld { get; set; }

    /// <summary>True while applied writes are not indexed.</summary>
    public bool AreBehind => indexes is { AreBehind: true };

    /// <summary>The memory of the indexes that the shard has allowed. A build that does not fit ends by itself.</summary>
    public long UsedBytes => indexes is null ? 0 : indexes.Bytes - indexes.TrialBytes;

    /// <summary>The limit of the indexes, in bytes. While a cache can be evicted for them, only the node's memory limits them.</summary>
    public long LimitBytes => indexes is null ? long.MaxValue
        : state.Evictor is { HasReserve: true } ? indexes.MaxBytes
        : Math.Max(0, indexes.LimitBytes(space.MemoryBoundBytes));

    /// <summary>The alarm of indexes that are near or at their limit; null if there is none.</summary>
    public Alarm? Alarm
    {
        get
        {
            (long used, long limit) = (UsedBytes, LimitBytes);
            if (used == 0 || used < limit / 100 * 85) return null;
            string sizes = $"Search indexes use {ByteSize.Describe(used)}, and may use {ByteSize.Describe(limit)}";
            string option = space.Data.SeparateBytes is not null && space.IsDataTightest ? "--max-data" : "--max-memory";
            string cure = limit == indexes!.MaxBytes
                ? $"{sizes}: 3/8 of the node's memory. Delete keys, drop an index, add a shard, or give the nodes more memory"
                : $"{sizes}: other keys need the rest of {option}. Delete keys, drop an index, or raise {option}";
            return used >= limit
                ? new Alarm(AlarmCode.IndexFull, $"writes that grow indexed keys are refused now. Other writes still work. {cure}")
                : new Alarm(AlarmCode.IndexLow, $"writes that grow indexed keys will soon be refused. {cure}");
        }
    }

    private bool IsPending => pending.Term == state.Core.Term && pending.Index > state.AppliedIndex;

    /// <summary>Returns the limits of the next batch; null if there is no index.</summary>
    /// <remarks>
    /// Only the index shows what a write needs, and that comes after apply. So the writes under way are limited to those that fit in
    /// the worst case. One write always may go, and so the indexes pass their limit by one write at most.
    /// </remarks>
    public IndexedWrites? Admit()
    {
        if (indexes is not { Bytes: > 0 }) return null;
        wereHeld |= indexes.HoldWrites;
        if (indexes.HoldWrites) return new IndexedWrites(BatchBytes: 0, MaxGrowthBytes: long.MaxValue);
        if (!IsPending && !AreBehind) pending = default;
        long freeBytes = LimitBytes - UsedBytes;
        long batchBytes = Math.Max(1, freeBytes / MaxIndexBytesOfByte) - pending.Bytes;

        // That one write may be a large transaction. It gets a further twentieth of the limit, at the present ratio of sizes.
        double factor = 1 + (UsedBytes / (double)Math.Max(store.DataBytes, space.MemoryBoundBytes / 100));
        long maxGrowthBytes = freeBytes <= 0 ? 0 : (long)((freeBytes + (space.MemoryBoundBytes / 20.0)) / factor);
        return new IndexedWrites(Math.Max(0, batchBytes), maxGrowthBytes);
    }

    /// <summary>Returns the limits of the next rehearsal.</summary>
    /// <remarks>
    /// Rehearsals come first in a round, and could take all space in the indexes. But if they always left it to the plain writes that
    /// have waited, a steady stream of those would starve them. So the two kinds go first in turns.
    /// </remarks>
    public IndexedWrites? AdmitRehearsal() =>
        Admit() is { } limits ? IsPlainWriteHeld && arePlainWritesFirst ? limits with { BatchBytes = 0 } : limits : null;

    /// <summary>Returns true once when writes that have waited may go on. Call this after the indexes have had their slice.</summary>
    public bool TryRelease()
    {
        bool hasWaited = wereHeld;
        wereHeld = Admit() is { BatchBytes: 0 };
        if (!hasWaited || wereHeld) return false;
        arePlainWritesFirst = !arePlainWritesFirst;
        return true;
    }

    /// <summary>Records that the entries proposed last grow indexed keys.</summary>
    public void Proposed(long growthBytes)
    {
        if (growthBytes > 0) pending = (pending.Bytes + growthBytes, state.Core.Term, state.Core.LastIndex);
    }
}
