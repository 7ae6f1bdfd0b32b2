using System.Runtime.CompilerServices;

namespace Gache.Store.Blocks;

/// <summary>Four bytes of each separator of an inner block, side by side. A search in them reads only one separator.</summary>
/// <remarks>
/// The separators of a deep tree share a long prefix, and the four bytes after it nearly always decide.
/// The first child has no separator, so its place holds the length of that prefix.
/// A change only marks the block, and the next search writes all places again.
/// </remarks>
internal readonly unsafe struct AbbreviatedKeys
{
    private readonly Block inner;
    private readonly byte* places;

    /// <summary>Opens those of an inner block.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public AbbreviatedKeys(Block inner)
    {
        this.inner = inner;
        places = inner.AbbreviatedKeys;
        if (inner.Changed != 0) Write(inner);
    }

    private int PrefixBytes => (int)this[0];

    private uint this[int child] => Unsafe.ReadUnaligned<uint>(places + ((nint)child * sizeof(uint)));

    /// <summary>Returns the child that a key belongs to.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Find(ReadOnlySpan<byte> key) => Correct(Guess(key), key);

    /// <summary>Returns the last child whose four bytes are not above those of a key. It reads no separator.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Guess(ReadOnlySpan<byte> key) => LastBelow(Abbreviate(key, PrefixBytes) + 1L);

    /// <summary>Returns the child that a key belongs to, given its <see cref="Guess"/>.</summary>
    /// <remarks>The keys of the first and the last child may lack the separators' prefix. In a small block these are most keys.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Correct(int guess, ReadOnlySpan<byte> key)
    {
        if (inner.Count == 1) return 0;
        ReadOnlySpan<byte> separator = inner[Math.Max(guess, 1)].Key;
        int shared = BlockSearch.SharedBytes(separator, key);
        if (shared < PrefixBytes) return shared == key.Length || key[shared] < separator[shared] ? 0 : inner.Count - 1;
        if (guess == 0 || shared == separator.Length || (shared < key.Length && key[shared] > separator[shared])) return guess;

        // The key is before this separator, and so has the same four bytes. Earlier ones may have them, too.
        return BlockSearch.FirstAfter(inner, LastBelow(this[guess]) + 1, guess, key, isEqualBefore: true) - 1;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Abbreviate(ReadOnlySpan<byte> key, int prefixBytes) =>
        (uint)(BlockSearch.WordOf(key, Math.Min(prefixBytes, key.Length)) >> 32);

    private static void Write(Block inner)
    {
        int prefixBytes = inner.Count > 1 ? BlockSearch.SharedBytes(inner[1].Key, inner.Last.Key) : 0;
        (BlockRecords records, inner.Changed) = (inner.Records, 0);
        byte* places = inner.AbbreviatedKeys;
        Unsafe.WriteUnaligned(places, prefixBytes);
        for (int i = 1; i < inner.Count; i++)
            Unsafe.WriteUnaligned(places + (i * sizeof(uint)), (uint)(records[i].KeyWordAt(prefixBytes) >> 32));
    }

    /// <summary>Returns the last child whose four bytes are below a bound, or else the first child.</summary>
    /// <remarks>It computes its steps, because the processor would guess half of all branches wrong.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int LastBelow(long bound)
    {
        int low = 0;
        for (int left = inner.Count, half; (half = left >> 1) > 0; left -= half) low += half & (int)((this[low + half] - bound) >> 63);
        return low;
    }
}
