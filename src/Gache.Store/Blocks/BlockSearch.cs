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

    /// <summary>Returns two numbers that are in the order of two keys with the same beginning. Items often share more than that.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static (ulong Own, ulong Other) FirstDifference(ReadOnlySpan<byte> own, ReadOnlySpan<byte> other, bool isEqualBefore)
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

    [MethodImpl(MethodImplOptions.NoInlining)] // in a large caller its variables would not stay in registers
    private static int FirstAfter(Block block, int low, ReadOnlySpan<byte> key, bool isEqualBefore)
    {
        var search = new Bisection(block, low, key);
        while (!search.IsDone)
            if (!search.TryStep()) search.StepByRest(key, isEqualBefore);

        return search.Low;
    }
}
