using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Gache.Store.Blocks;

/// <summary>Finds a key in one block.</summary>
internal static class BlockSearch
{
    /// <summary>Returns the first record of a leaf whose key is <paramref name="key"/> or a later one.</summary>
    public static int LowerBound(Block leaf, ReadOnlySpan<byte> key) => FirstAfter(leaf, 0, key, isEqualBefore: false);

    /// <summary>Returns the child of an inner block that <paramref name="key"/> belongs to. The first child takes all keys before the second separator.</summary>
    public static int ChildFor(Block inner, ReadOnlySpan<byte> key) => FirstAfter(inner, 1, key, isEqualBefore: true) - 1;

    /// <summary>
    /// Returns the record of a leaf that has this key, or -1. It compares the fingerprints first. They are side by side in memory, so few records are read.
    /// </summary>
    public static int Find(Block leaf, ReadOnlySpan<byte> key, byte fingerprint)
    {
        ReadOnlySpan<byte> fingerprints = leaf.Fingerprints;
        int from = 0;
        while (true)
        {
            int hit = fingerprints[from..].IndexOf(fingerprint);
            if (hit < 0) return -1;
            from += hit;
            if (leaf[from].Key.SequenceEqual(key)) return from;
            from++;
        }
    }

    /// <summary>A binary search. Most steps compare only the first eight bytes of the keys, as numbers.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int FirstAfter(Block block, int low, ReadOnlySpan<byte> key, bool isEqualBefore)
    {
        ulong wanted = BeginningOf(key);
        for (int high = block.Count; low < high;)
        {
            int middle = (low + high) >> 1;
            BlockRecord record = block[middle];
            ulong beginning = record.KeyBeginning;
            bool isBefore = beginning != wanted ? beginning < wanted : record.Key.SequenceCompareTo(key) < (isEqualBefore ? 1 : 0);
            if (isBefore) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private static ulong BeginningOf(ReadOnlySpan<byte> key)
    {
        if (BinaryPrimitives.TryReadUInt64BigEndian(key, out ulong beginning)) return beginning;
        for (int i = 0; i < key.Length; i++) beginning |= (ulong)key[i] << (56 - (8 * i));
        return beginning;
    }
}
