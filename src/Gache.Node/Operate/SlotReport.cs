using Gache.Store;
using Gache.Store.Links;

namespace Gache.Node.Operate;

/// <summary>The facts about a shard's slots that a plan of moves needs.</summary>
/// <param name="FeatureLevel">The shard's level.</param>
/// <param name="StoreBytes">The memory that the store uses.</param>
/// <param name="MaxStoreBytes">Its limit.</param>
/// <param name="Evicts">True if the shard evicts keys when memory is short.</param>
/// <param name="SlotBytes">The part of that memory that each slot takes.</param>
/// <param name="Links">The slots that clients have used together.</param>
internal sealed record SlotReport(uint FeatureLevel, long StoreBytes, long MaxStoreBytes, bool Evicts, long[] SlotBytes, LinkSet Links)
{
    /// <summary>A group is growing if different commands have brought so many of its slots.</summary>
    private const int GrowingSlots = 32;

    /// <summary>It is also growing with so many slots in undeclared links: that of a script, and two of names that it has made.</summary>
    private const int UndeclaredSlots = 3;

    /// <summary>So many separate groups without an example of their own are one growing group.</summary>
    private const int GrowingGroups = 32;

    /// <summary>A fixed link is repeated less often: once in each period, and while it waits for the log.</summary>
    private const int ManyRepeats = 8;

    /// <summary>The part of the store's memory that search indexes use, and the most that the leader's node can give them.</summary>
    public (long Bytes, long MaxBytes) Indexes { get; init; } = (0, long.MaxValue);

    /// <summary>Reads the facts from a store, at a store time.</summary>
    public static SlotReport Of(KeyValueStore store, ulong time, long maxStoreBytes) => new(
        store.FeatureLevel, store.UsedBytes - store.UsedPreimageBytes, maxStoreBytes, store.Reads is not null, store.EstimateSlotBytes(),
        store.Links.All(time))
    {
        Indexes = (store.Indexes?.Bytes ?? 0, Math.Min(store.Indexes?.MaxBytes ?? long.MaxValue, maxStoreBytes)),
    };

    /// <summary>Lists the groups of linked slots.</summary>
    /// <remarks>
    /// A command that renames one random key to another makes a new pair each time, and no group grows. Only the first pair has an
    /// example, because the others repeat its command and prefixes. So many groups without one show that new pairs keep appearing.
    /// </remarks>
    public IEnumerable<LinkedGroup> Groups()
    {
        ILookup<bool, LinkedGroup> byRepeat = SeparateGroups().ToLookup(static group => group is { IsRequired: true, Examples.Count: 0 });
        if (byRepeat[true].Count() < GrowingGroups) return byRepeat.SelectMany(static groups => groups);
        LinkExample[] all = [.. Links.Examples.Where(static link => link.Kind == LinkKind.Required).Select(static link => link.Example!)];
        LinkExample[] repeated = [.. all.Where(one => Links.RepeatsOf(one) >= ManyRepeats).OrderByDescending(Links.RepeatsOf)];
        int[] slots = [.. byRepeat[true].SelectMany(static group => group.Slots).Order()];
        return byRepeat[false].Prepend(new LinkedGroup(slots, IsRequired: true, IsGrowing: true, repeated.Length > 0 ? repeated : all));
    }

    private IEnumerable<LinkedGroup> SeparateGroups()
    {
        HashSet<int> grown = SlotsOf(LinkKind.Growth), undeclared = SlotsOf(LinkKind.Undeclared);
        foreach (LinkKind kind in (LinkKind[])[LinkKind.Required, LinkKind.Atomic])
        {
            foreach (int[] slots in Links.GroupsOf(kind))
            {
                bool isRequired = kind == LinkKind.Required;
                IEnumerable<SlotLink> examples = Links.Examples.Where(link => link.Kind == kind && Links.Has(kind, link.Other, slots[0]));
                bool isGrowing = slots.Count(grown.Contains) >= GrowingSlots || slots.Count(undeclared.Contains) >= UndeclaredSlots;
                yield return new LinkedGroup(slots, isRequired, isRequired && isGrowing, [.. examples.Select(one => one.Example!)]);
            }
        }
    }

    private HashSet<int> SlotsOf(LinkKind kind) => [.. Links.GroupsOf(kind).SelectMany(static slots => slots)];
}

/// <summary>Slots that clients have used together.</summary>
/// <param name="Slots">The slots, in ascending order.</param>
/// <param name="IsRequired">True if their commands fail across shards; false if they only lose their atomicity.</param>
/// <param name="IsGrowing">True if the names of their keys keep changing, so that the next one may be in any slot.</param>
/// <param name="Examples">Some of their commands and keys.</param>
internal sealed record LinkedGroup(int[] Slots, bool IsRequired, bool IsGrowing, IReadOnlyList<LinkExample> Examples);
