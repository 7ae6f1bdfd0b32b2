using Gache.Store.Effects;
using Gache.Store.Eviction;

namespace Gache.Store.WriteLimits;

/// <summary>The limits of one batch of plain writes or rehearsed commands. See DESIGN.md.</summary>
/// <param name="Node">The tightest limit of the shard's voters.</param>
/// <param name="IsDiskLow">True if the disk of some voter is nearly full.</param>
/// <param name="Indexed">The limits of indexed keys; null if the store has no index.</param>
public readonly record struct BatchLimits(Limit Node, bool IsDiskLow = false, IndexedWrites? Indexed = null)
{
    /// <summary>Returns true if eviction is about to free memory of an application; null if nothing is evicted.</summary>
    public Func<int, bool>? MakesSpaceFor { get; init; }

    /// <summary>True if eviction keeps the store within <see cref="Node"/>. Batches then wait at that limit, and need no reserve.</summary>
    public bool IsEvicting { get; init; }

    /// <summary>True if writes that drain a backlog may use the log's reserve on a nearly full disk.</summary>
    public bool HasDiskReserve { get; init; }

    /// <summary>The limits that refuse nothing.</summary>
    public static BatchLimits None => new(Limit.None);

    /// <summary>True if the node's own limits refuse some writes.</summary>
    public bool IsShort => Node.IsReached || IsDiskLow;

    /// <summary>The growth up to which all writes of one entry pass the node's limits, whatever their keys are.</summary>
    public long FarBytes => IsDiskLow ? 0 : IsEvicting && !Node.IsReached ? long.MaxValue : Node.BytesUntilNear;

    /// <summary>Returns the limits that remain after earlier writes of the batch have grown the store by so many bytes.</summary>
    public BatchLimits After(long growthBytes) =>
        growthBytes <= 0 || IsEvicting ? this : this with { Node = Node with { UsedBytes = Node.UsedBytes + growthBytes } };

    /// <summary>Decides whether a write goes, waits or is refused. Each limit is one row, and the first that applies decides.</summary>
    /// <param name="cost">The write.</param>
    /// <param name="indexedInBatchBytes">The growth of indexed keys by earlier writes of the batch; null if this one cannot wait.</param>
    /// <returns><see cref="CommandEnd.Done"/> if it goes, <see cref="CommandEnd.EntryFull"/> if it waits, or else the refusal.</returns>
    public CommandEnd Decide(in WriteCost cost, long? indexedInBatchBytes) =>
        AwaitsEviction(cost) ? CommandEnd.AwaitsEviction
        : AtQuota(cost) == Admission.Refused ? CommandEnd.NoQuota
        : ExceedsDisk(cost) ? CommandEnd.NoSpace
        : AtNode(cost) == Admission.Refused ? Node.Kind == LimitKind.Disk ? CommandEnd.NoBacklogDisk : CommandEnd.NoSpace
        : cost.IndexedBytes is not null && indexedInBatchBytes >= Indexed?.BatchBytes ? CommandEnd.EntryFull
        : cost.IndexedBytes > (cost.IsAtIndexShare ? 0 : Indexed?.MaxGrowthBytes) ? CommandEnd.NoIndexSpace
        : CommandEnd.Done;

    internal static Admission AtQuota(in WriteCost cost) =>
        cost.Quota is { } quota ? GrowthRule.Decide(quota.Limit, cost, quota.GrowthBytes, quota.BigGroup is not null) : Admission.Passes;

    internal Admission AtNode(in WriteCost cost) => IsEvicting && !Node.IsReached && !cost.FillsEntries
        ? Admission.Passes
        : GrowthRule.Decide(Node, cost, cost.Bytes, cost.BigGroup is not null);

    /// <summary>A cache leaves the reserve alone. Eviction stops at a fixed level, so only a write that fits there may wait.</summary>
    private bool AwaitsEviction(in WriteCost cost)
    {
        if (MakesSpaceFor is null || cost.Quota is not { GrowthBytes: > 0 } quota) return false;
        bool usesReserve = quota is { Limit.IsReached: true, BigGroup: not null } && cost is { IsPaid: false, IsMove: false };
        if (!usesReserve && AtQuota(cost) != Admission.Refused) return false;
        Limit evicted = quota.Limit with { UsedBytes = Caches.FilledBytesOf(quota.Limit.MaxBytes) };
        return AtQuota(cost with { Quota = quota with { Limit = evicted } }) != Admission.Refused && MakesSpaceFor(quota.Application);
    }

    /// <summary>A write of the same size needs no memory, but it fills the log.</summary>
    private bool ExceedsDisk(in WriteCost cost) =>
        IsDiskLow && cost is { Stores: true, Bytes: >= 0 } && !(HasDiskReserve && (cost.IsMove || cost.IsPaid));
}

/// <summary>The limits of a batch of writes to indexed keys.</summary>
/// <param name="BatchBytes">Further writes wait once the batch has grown such keys by this much. With 0, all of them wait.</param>
/// <param name="MaxGrowthBytes">A write that grows such keys by more is refused.</param>
public readonly record struct IndexedWrites(long BatchBytes, long MaxGrowthBytes);
