using Gache.Store;
using Gache.Store.Links;
using Gache.Store.Settings;

namespace Gache.Node.Operate;

/// <summary>The facts about a shard's slots that a plan of moves needs.</summary>
/// <param name="FeatureLevel">The shard's level.</param>
/// <param name="StoreBytes">The memory that the store uses.</param>
/// <param name="MaxStoreBytes">Its limit.</param>
/// <param name="Evicts">True if the shard evicts keys when memory is short.</param>
/// <param name="SlotBytes">The part of that memory that each slot takes.</param>
/// <param name="Links">The slots that clients have used together, by the name of their application.</param>
internal sealed record SlotReport(
    uint FeatureLevel, long StoreBytes, long MaxStoreBytes, bool Evicts, long[] SlotBytes, (string? Application, LinkSet Links)[] Links)
{
    /// <summary>The part of the store's memory that search indexes use, and the most that the leader's node can give them.</summary>
    public (long Bytes, long MaxBytes) Indexes { get; init; } = (0, long.MaxValue);

    /// <summary>The applications.</summary>
    public IReadOnlyList<ApplicationOptions> Applications { get; init; } = [];

    /// <summary>Reads the facts from a store, at a store time. It leaves out the links of removed applications.</summary>
    public static SlotReport Of(KeyValueStore store, ulong time, long maxStoreBytes) => new(
        store.FeatureLevel, store.UsedBytes - store.UsedPreimageBytes, maxStoreBytes, store.Reads is not null, store.EstimateSlotBytes(),
        [
            .. store.Links.Owners(time).Where(owner => !store.Applications.IsRemoved(owner.Application))
                .Select(owner => (store.Applications.Find(owner.Application)?.Name, store.Links.All(time, owner))),
        ])
    {
        Indexes = (store.Indexes?.Bytes ?? 0, Math.Min(store.Indexes?.MaxBytes ?? long.MaxValue, maxStoreBytes)),
        Applications = [.. store.Applications.All.Where(one => !store.Applications.IsRemoved(one.Id))],
    };

    /// <summary>Lists the groups of linked slots.</summary>
    public IEnumerable<LinkedGroup> Groups() =>
        Links.SelectMany(static set => new GroupFinder(set.Links).Groups().Select(group => group with { Application = set.Application }));
}
