using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>The collections of an import that ends without its source. Heads and items have arrived at different times.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>Keeps only collections whose items match their head. The others count as keys that have not arrived.</summary>
    /// <remarks>This reads the whole slot in one entry. Only a recovery leads to it.</remarks>
    private void RemoveTornCollections(int slot)
    {
        int tree = Trees.ItemsOf(slot);
        while (table.HasDroppedItems(slot) && table.Blocks.TryFirst(tree, out BlockRecord tombstone))
            table.Remove(tree, tombstone.Key.ToArray()); // its items may be missing

        Dictionary<ulong, (long Items, long Bytes, long Values)> unclaimed = [];
        var cursor = default(BlockCursor);
        for (cursor.SeekBehind(table.Blocks, tree, default); !cursor.IsAtEnd; cursor.MoveNext())
        {
            BlockRecord item = cursor.Record;
            ref (long Items, long Bytes, long Values) sum =
                ref CollectionsMarshal.GetValueRefOrAddDefault(unclaimed, ItemKeys.IdOf(item.Key), out _);
            sum = (sum.Items + 1, sum.Bytes + CollectionHead.BytesOfItem(item.Key.Length, item.ValueLength), sum.Values + item.Elements);
        }

        List<byte[]> torn = [];
        for (cursor.SeekBehind(table.Blocks, slot, default); !cursor.IsAtEnd; cursor.MoveNext())
        {
            if (!cursor.Record.IsHead || CollectionHead.IsCompactIn(cursor.Record.Value)) continue;
            var head = cursor.Record.Head;
            bool hasItsDues = table.DueFields.DuesOf(tree, head) == FieldDues.Of(cursor.Record);
            if (hasItsDues && unclaimed.GetValueOrDefault(head.Id) == (head.Items, head.Bytes, head.Values)) unclaimed.Remove(head.Id);
            else torn.Add(cursor.Record.Key.ToArray());
        }

        foreach (byte[] key in torn) table.Remove(slot, key);
        Span<byte> prefix = stackalloc byte[ItemKeys.MaxPrefixBytes];
        foreach (ulong id in unclaimed.Keys) Drop(slot, ItemKeys.Prefix(id, prefix));
    }
}
