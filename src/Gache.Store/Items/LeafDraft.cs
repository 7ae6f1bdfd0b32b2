using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Collects neighbours without large value or expiry, and inserts them as one leaf.</summary>
/// <param name="prefix">The prefix of their collection.</param>
/// <param name="buffer">Memory of <see cref="BufferBytes"/>.</param>
internal unsafe ref struct LeafDraft(ReadOnlySpan<byte> prefix, byte* buffer)
{
    /// <summary>The size of the buffer: records, their ends, and their fingerprints.</summary>
    public const int BufferBytes = BlockSizes.MaxBytes + (Block.IndexBytes * MaxRecords);

    /// <summary>The space for items in a leaf (see <see cref="BytesOf"/>).</summary>
    public const int Capacity = BlockSizes.MaxBytes - Block.HeadBytes;

    private const int MaxRecords = Capacity / (Block.IndexBytes + BlockRecord.ItemHeadBytes);

    private readonly ReadOnlySpan<byte> prefix = prefix;
    private readonly uint prefixCrc = Crc32C.Compute(prefix);
    private int recordBytes;

    /// <summary>The number of items.</summary>
    public int Count { get; private set; }

    /// <summary>Their length, as <see cref="CollectionHead.Bytes"/> counts it.</summary>
    public readonly long ItemBytes => recordBytes + (Count * (CollectionHead.BytesOfItem(0, 0) - BlockRecord.ItemHeadBytes));

    /// <summary>The key of the first item, with the prefix.</summary>
    public readonly ReadOnlySpan<byte> FirstKey => new BlockRecord(buffer, Ends[0], BlockRecord.ItemHeadBytes).Key;

    private readonly ushort* Ends => (ushort*)(buffer + BlockSizes.MaxBytes);

    private readonly byte* Fingerprints => (byte*)(Ends + MaxRecords);

    /// <summary>Returns the space that an item takes in a leaf, given the length of its prefix, key and value together.</summary>
    public static int BytesOf(int length) => Block.IndexBytes + BlockRecord.ItemHeadBytes + length;

    /// <summary>Adds an item behind the others. Returns false if the leaf is full, or if the item needs memory outside a block.</summary>
    /// <param name="item">Its key without the prefix, and its value.</param>
    /// <param name="keyLength">The length of that key.</param>
    /// <param name="isRun">True if the value is a <see cref="ListRun"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryAdd(scoped ReadOnlySpan<byte> item, int keyLength, bool isRun)
    {
        int length = prefix.Length + item.Length;
        if (length > BlockRecord.InlineBytesMax || (Block.IndexBytes * Count) + recordBytes + BytesOf(length) > Capacity) return false;
        BlockRecord.WriteItem(buffer + recordBytes, prefix, item, keyLength, isRun);
        Fingerprints[Count] = (byte)Crc32C.Compute(item[..keyLength], prefixCrc);
        Ends[Count++] = (ushort)(recordBytes += BlockRecord.ItemHeadBytes + length);
        return true;
    }

    /// <summary>Adds the copy of a record in the same way. Its own prefix has the given length, and it has no expiry.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryAdd(BlockRecord record, int prefixLength) =>
        !record.IsLarge && TryAdd(record.KeyAndValue[prefixLength..], record.Key.Length - prefixLength, record.IsHead);

    /// <summary>Begins the next leaf.</summary>
    public void Clear() => (Count, recordBytes) = (0, 0);

    /// <summary>Inserts the items, and begins the next leaf. The tree must have no key from the first item to the last.</summary>
    [SkipLocalsInit]
    public void InsertInto(SlotTable table, int tree)
    {
        byte* block = stackalloc byte[BlockSizes.MaxBytes];
        var leaf = new Block(block);
        leaf.Initialize(tree, level: 0, BlockSizes.Count - 1);
        leaf.Fill(new(Fingerprints, Count), new(Ends, Count), new(buffer, recordBytes));
        table.InsertRange(leaf);
        Clear();
    }
}
