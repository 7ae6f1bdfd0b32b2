using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Reads items in any order. For many reads, one pass notes where each item is. That index serves until a change.</summary>
public readonly struct ItemsByRank
{
    /// <summary>A search by rank takes longer than passing this many items.</summary>
    private const int ItemsPerSearch = 8;

    private const int WorkOfRead = 256;

    private readonly Collection collection;
    private readonly AppliedKeys keys;
    private readonly SlotTable table;
    private readonly BlockRecord[] records = [];
    private readonly long version = -1;

    internal ItemsByRank(Collection collection, AppliedKeys keys, SlotTable table, long reads)
    {
        (this.collection, this.keys, this.table) = (collection, keys, table);
        if (collection.Compact is not null || reads <= 1 + (collection.Items / ItemsPerSearch)) return;
        records = keys.NewArray<BlockRecord>(collection.Items);
        for (ItemReader reader = collection.Read(); reader.MoveNext();) records[reader.Current.Rank] = reader.Record;
        if (!keys.IsRefused) version = table.Version;
    }

    /// <summary>Returns the item that has this rank. It must exist.</summary>
    public Item At(long rank)
    {
        if (version != table.Version) return collection.At(rank);
        keys.Spend(WorkOfRead);
        return new Item(records[rank], rank);
    }
}
