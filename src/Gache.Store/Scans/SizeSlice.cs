using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Store.Scans;

/// <summary>The sizes of some keys, and the position of a walk through all. One object serves all slices of the walk.</summary>
public sealed class SizeSlice
{
    /// <summary>The most keys of a slice.</summary>
    public const int MaxKeys = 2_048;

    private const int MaxKeyBytes = 60 * 1024;

    private readonly ByteWriter keys = new();
    private readonly List<(int Start, int Length, long Bytes, CollectionSize Size)> sizes = [];

    /// <summary>Where the next slice begins.</summary>
    public ScanPosition Next { get; internal set; }

    /// <summary>The number of served slots that the walk has finished.</summary>
    public int FinishedSlots { get; internal set; }

    /// <summary>The number of keys in the slice.</summary>
    public int Count => sizes.Count;

    internal bool IsFull => Count == MaxKeys || keys.Length >= MaxKeyBytes;

    /// <summary>Returns a key, the bytes of its records, and its type with the number of items. A string has none.</summary>
    public (ReadOnlyMemory<byte> Key, long Bytes, CollectionSize Size) this[int index] =>
        (keys.WrittenMemory.Slice(sizes[index].Start, sizes[index].Length), sizes[index].Bytes, sizes[index].Size);

    internal void Add(ReadOnlySpan<byte> key, long bytes, CollectionSize size)
    {
        key = key[..Math.Min(key.Length, StoreLimits.MaxKeyBytes)]; // a report has no space for a long key
        sizes.Add((keys.Length, key.Length, bytes, size.IsString ? default : size));
        keys.WriteBytes(key);
    }

    internal void Clear()
    {
        keys.Clear();
        sizes.Clear();
    }
}
