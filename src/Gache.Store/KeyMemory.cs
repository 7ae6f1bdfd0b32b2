using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store;

/// <summary>Computes the memory of records in bytes, without the free space in their blocks.</summary>
public static class KeyMemory
{
    private const int RecordBytes = Block.IndexBytes + BlockRecord.HeadBytes;

    /// <summary>Returns the memory of a key. A long one is stored twice, and one that expires once more.</summary>
    /// <param name="keyBytes">The length of the key.</param>
    /// <param name="contentBytes">The length of its value, or <see cref="CollectionHead.ContentBytes"/>.</param>
    /// <param name="expires">True if it has an expiry.</param>
    public static long OfKey(int keyBytes, long contentBytes, bool expires) =>
        RecordBytes + (keyBytes > BlockForest.MaxKeyBytes ? 2 * keyBytes : keyBytes) + contentBytes
        + (expires ? RecordBytes + keyBytes + (2 * sizeof(ulong)) : 0);

    /// <summary>Returns the memory of an item, given the lengths of its key in the tree and of its value.</summary>
    public static long OfItem(int keyBytes, int valueBytes) => Block.IndexBytes + BlockRecord.ItemHeadBytes + keyBytes + valueBytes;
}
