using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store.Overflow;

/// <summary>Gives <see cref="ReadAhead"/> the order of writing back, after a snapshot was loaded.</summary>
/// <remarks>A snapshot goes by slots, and so scatters a queue that has a key for each job. The revisions still tell their order.</remarks>
internal static class WriteOrder
{
    /// <summary>Orders the large values of the listed keys by revision. The items of a collection stay in their own order.</summary>
    public static void Restore(SlotTable table)
    {
        List<WrittenKey> keys = FindLargeKeys(table);
        keys.Sort(static (a, b) => a.Revision.CompareTo(b.Revision));
        Span<byte> buffer = stackalloc byte[ItemKeys.MaxPrefixBytes];
        var items = default(BlockCursor);
        foreach (WrittenKey key in keys)
        {
            if (key.CollectionId == 0)
            {
                table.Cold.MoveToEnd(key.Value);
                continue;
            }

            Span<byte> prefix = ItemKeys.Prefix(key.CollectionId, buffer);
            for (items.SeekFrom(table.Blocks, Trees.ItemsOf(key.Slot), prefix); items.IsAtPrefix(prefix); items.MoveNext())
                if (items.Record.IsLarge) table.Cold.MoveToEnd(items.Record.Large);
        }
    }

    private static List<WrittenKey> FindLargeKeys(SlotTable table)
    {
        List<WrittenKey> found = [];
        var keys = default(BlockCursor);
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            if (table.Cold.ListedBytesOf(slot) == 0) continue;
            for (keys.SeekFrom(table.Blocks, slot, default); !keys.IsAtEnd; keys.MoveNext())
            {
                BlockRecord record = keys.Record;
                if (table.Cold.Keys?.Contains(record.Key) is not true) continue;
                if (record.IsHead && CollectionHead.Parse(record.Value) is { IsCompact: false, Bytes: > BlockRecord.InlineBytesMax } head)
                    found.Add(new WrittenKey(record.Revision, slot, head.Id, Value: default));
                else if (record.IsLarge)
                    found.Add(new WrittenKey(record.Revision, slot, CollectionId: 0, record.Large));
            }
        }

        return found;
    }

    /// <summary>A key with a collection, or with one large value.</summary>
    private readonly record struct WrittenKey(ulong Revision, int Slot, ulong CollectionId, LargeBytes Value);
}
