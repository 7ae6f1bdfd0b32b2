using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Reads items in any order. For dense ranks, one pass notes where each item is. That index serves until a change.</summary>
public readonly struct ItemsByRank
{
    /// <summary>A search by rank takes longer than passing this many items.</summary>
    private const int ItemsPerSearch = 8;

    private const int WorkOfRead = 256;

    private readonly Collection collection;
    private readonly AppliedKeys keys;
    private readonly SlotTable table;
    private readonly BlockRecord[] records = [];
    private readonly long first;
    private readonly long version = -1;

    internal ItemsByRank(Collection collection, AppliedKeys keys, SlotTable table, ReadOnlySpan<long> ranks)
    {
        (this.collection, this.keys, this.table) = (collection, keys, table);
        if (collection.Compact is not null || ranks.IsEmpty) return;
        long last = first = ranks[0];
        foreach (long rank in ranks) (first, last) = (Math.Min(first, rank), Math.Max(last, rank));
        long count = last - first + 1;
        if (ranks.Length <= 1 + (count / ItemsPerSearch)) return;
        records = keys.NewArray<BlockRecord>(count);
        for (ItemReader reader = collection.Read(first, count); reader.MoveNext();) records[reader.Rank - first] = reader.Record;
        if (!keys.IsRefused) version = table.Layout;
    }

    /// <summary>Returns the item that has one of the announced ranks.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Item At(long rank)
    {
        if (version != table.Layout) return collection.At(rank);
        keys.Spend(WorkOfRead);
        return new Item(records[rank - first], rank);
    }
}
