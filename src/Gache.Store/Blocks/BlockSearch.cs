using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Store.Blocks;

/// <summary>Finds a key in one block.</summary>
internal static class BlockSearch
{
    /// <summary>Among fewer records, finding their common prefix costs more than it saves.</summary>
    private const int LeastRecordsForPrefix = 6;

    /// <summary>Returns the first record of a leaf whose key is <paramref name="key"/> or a later one.</summary>
    public static int LowerBound(Block leaf, ReadOnlySpan<byte> key) => FirstAfter(leaf, 0, leaf.Count, key, isEqualBefore: false);

    /// <summary>Returns the child of an inner block that <paramref name="key"/> belongs to. The first child takes all keys before the second separator.</summary>
    public static int ChildFor(Block inner, ReadOnlySpan<byte> key) => new AbbreviatedKeys(inner).Find(key);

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

    /// <summary>Compares the key of a record with another key, whose first <see cref="WordOf"/> is known.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Compare(BlockRecord record, ReadOnlySpan<byte> key, ulong beginning)
    {
        (ulong own, ulong other) = (record.KeyWordAt(0), beginning);
        if (own == other) (own, other) = FirstDifference(record.Key, key, isEqualBefore: false);
        return (own > other ? 1 : 0) - (own < other ? 1 : 0);
    }

    /// <summary>Returns the <see cref="BlockRecord.KeyWordAt"/> of a record with this key.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong WordOf(ReadOnlySpan<byte> key, int offset = 0)
    {
        int missing = Math.Max(0, offset + sizeof(ulong) - key.Length);
        if (missing <= offset) return BinaryPrimitives.ReadUInt64BigEndian(key[(offset - missing)..]) << (4 * missing) << (4 * missing);
        ulong word = 0;
        for (int i = offset; i < key.Length; i++) word |= (ulong)key[i] << (56 - (8 * (i - offset)));
        return word;
    }

    /// <summary>Returns the length of a common prefix. For short keys this is faster than the library's method.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int SharedBytes(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        int last = Math.Min(one.Length, other.Length) - sizeof(ulong);
        if (last < 0) return one.CommonPrefixLength(other);
        for (int at = 0; ; at = Math.Min(at + sizeof(ulong), last)) // the last step overlaps bytes that are equal
        {
            ulong difference = BinaryPrimitives.ReadUInt64LittleEndian(one[at..]) ^ BinaryPrimitives.ReadUInt64LittleEndian(other[at..]);
            if (difference != 0 || at == last) return at + (BitOperations.TrailingZeroCount(difference) / 8);
        }
    }

    /// <summary>Returns the first of some records that comes after a key, or their end.</summary>
    /// <param name="block">The block.</param>
    /// <param name="low">The first record.</param>
    /// <param name="end">The record after the last one.</param>
    /// <param name="key">The key.</param>
    /// <param name="isEqualBefore">True if a record with this key counts as coming before it.</param>
    /// <remarks>It computes its steps, because the processor would guess half of all branches wrong.</remarks>
    [MethodImpl(MethodImplOptions.NoInlining)] // in a large caller its variables would not stay in registers
    public static int FirstAfter(Block block, int low, int end, ReadOnlySpan<byte> key, bool isEqualBefore)
    {
        (BlockRecords records, int places, int prefixBytes, ulong wanted) = (block.Records, end - low + 1, 0, WordOf(key));

        // If the first eight bytes decide the first step, the prefix is short. It is not worth the wait for two more records then.
        if (places > LeastRecordsForPrefix && records[low + (places >> 1) - 1].KeyWordAt(0) == wanted)
        {
            ReadOnlySpan<byte> first = records[low].Key;
            prefixBytes = SharedBytes(first, records[end - 1].Key);
            int shared = SharedBytes(first, key);
            if (shared < prefixBytes) return shared == key.Length || key[shared] < first[shared] ? low : end;
            wanted = WordOf(key, prefixBytes);
        }

        for (int half; (half = places >> 1) > 0; places -= half)
        {
            BlockRecord record = records[low + half - 1];
            (ulong own, ulong other) = (record.KeyWordAt(prefixBytes), wanted);
            if (own == other) (own, other) = FirstDifference(record.Key[prefixBytes..], key[prefixBytes..], isEqualBefore);
            low += half & -(own < other ? 1 : 0);
        }

        return low;
    }

    /// <summary>Returns two numbers that are in the order of two keys with the same beginning. Items often share more than that.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static (ulong Own, ulong Other) FirstDifference(ReadOnlySpan<byte> own, ReadOnlySpan<byte> other, bool isEqualBefore)
    {
        int last = Math.Min(own.Length, other.Length) - sizeof(ulong);
        for (int at = 0; at < last;)
        {
            at = Math.Min(at + sizeof(ulong), last); // the last step overlaps bytes that are equal
            ulong left = BinaryPrimitives.ReadUInt64BigEndian(own[at..]), right = BinaryPrimitives.ReadUInt64BigEndian(other[at..]);
            if (left != right) return (left, right);
        }

        return ((ulong)own.Length, (ulong)other.Length + (isEqualBefore ? 1u : 0u));
    }
}
