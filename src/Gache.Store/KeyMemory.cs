using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Computes the memory of records in bytes, without the free space in their blocks.</summary>
public static class KeyMemory
{
    private const int RecordBytes = Block.IndexBytes + BlockRecord.HeadBytes;

    /// <summary>Returns the memory of a key without its items. A large value, and an expiry, each hold a short key again.</summary>
    /// <param name="keyBytes">The length of the key, with the prefix of its database.</param>
    /// <param name="valueBytes">The length of its value or its head.</param>
    /// <param name="expires">True if it has an expiry.</param>
    public static long OfKey(int keyBytes, long valueBytes, bool expires)
    {
        bool isLarge = keyBytes + valueBytes > BlockRecord.InlineBytesMax;
        return RecordBytes + BlockRecord.BytesOf(keyBytes, isLarge) + valueBytes
            + (isLarge ? sizeof(ulong) + LargeBytes.SizeOf(keyBytes) : 0)
            + (expires ? sizeof(ulong) + OfOrder(keyBytes) : 0);
    }

    /// <summary>Returns the memory that a node below feature level 11 may need to keep a key in the order of expiry.</summary>
    public static long OfOrder(int keyBytes) => keyBytes <= 64 ? OfDueKey(keyBytes) : 0;

    /// <summary>Returns the memory of a key's place in the order of expiry. A hash has one more if a field expires.</summary>
    public static long OfDueKey(int keyBytes) => RecordBytes + sizeof(ulong) + keyBytes;

    /// <summary>Returns the memory of an item, given the lengths of its key in the tree and of its value.</summary>
    public static long OfItem(int keyBytes, int valueBytes) => Block.IndexBytes + BlockRecord.ItemHeadBytes + keyBytes + valueBytes;

    /// <summary>Returns the memory of a stored key with its items, but without the expiry of its fields.</summary>
    internal static long OfRecord(BlockRecord record) =>
        OfKey(record.Key.Length, record.ValueLength, record.Expires) + (record.IsHead ? record.Head.ItemBytes : 0);

    /// <summary>Returns the memory of a stored key with its items.</summary>
    internal static long Of(SlotTable table, int slot, BlockRecord record)
    {
        long bytes = OfKey(record.Key.Length, record.ValueLength, record.Expires);
        if (!record.IsHead) return bytes;
        var head = record.Head;
        if (head.HasExpiringFields) bytes += OfDueKey(record.Key.Length) + table.DueFields.EstimateBytes(Trees.ItemsOf(slot), head.Id);
        return bytes + head.ItemBytes;
    }
}
