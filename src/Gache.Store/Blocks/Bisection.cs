using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Gache.Store.Blocks;

/// <summary>A binary search in one block. It goes step by step, so that several searches can wait for memory together.</summary>
/// <remarks>
/// It computes its steps, because the processor would guess half of all branches wrong.
/// The keys of a block in a deep tree share a long prefix, and the eight bytes after it nearly always decide.
/// </remarks>
internal struct Bisection
{
    /// <summary>Among fewer records, finding their common prefix costs more than it saves.</summary>
    private const int LeastRecordsForPrefix = 6;

    private readonly BlockRecords records;
    private readonly ulong wanted; // the key's bytes after the prefix
    private readonly int prefixBytes;
    private int places; // the possible results, from Low on

    /// <summary>Begins to search a key among the records from <paramref name="low"/> on.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Bisection(Block block, int low, ReadOnlySpan<byte> key)
    {
        (records, Low, places, wanted) = (block.Records, low, block.Count - low + 1, BlockSearch.WordOf(key));

        // If the first eight bytes decide the first step, the prefix is short. It is not worth the wait for two more records then.
        if (places <= LeastRecordsForPrefix || records[low + (places >> 1) - 1].KeyWordAt(0) != wanted) return;
        ReadOnlySpan<byte> first = records[low].Key;
        prefixBytes = SharedBytes(first, records[block.Count - 1].Key);
        int same = SharedBytes(first, key);
        if (same < prefixBytes) (Low, places, prefixBytes) = (same == key.Length || key[same] < first[same] ? low : block.Count, 1, 0);
        wanted = BlockSearch.WordOf(key, prefixBytes);
    }

    /// <summary>All records before this one come before the key. At the end, no other does.</summary>
    public int Low { get; private set; }

    public readonly bool IsDone => places <= 1;

    public readonly int StepsLeft => IsDone ? 0 : BitOperations.Log2((uint)places - 1) + 1;

    /// <summary>Halves the possible results. Returns false, and does nothing, if eight bytes do not decide.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryStep()
    {
        int half = places >> 1;
        ulong own = records[Low + half - 1].KeyWordAt(prefixBytes);
        if (own == wanted) return false;
        (Low, places) = (Low + (half & -(own < wanted ? 1 : 0)), places - half);
        return true;
    }

    /// <summary>Takes the step that <see cref="TryStep"/> has refused.</summary>
    /// <param name="key">The key with which the search began.</param>
    /// <param name="isEqualBefore">True if a record with this key counts as coming before it.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void StepByRest(ReadOnlySpan<byte> key, bool isEqualBefore)
    {
        int half = places >> 1;
        ReadOnlySpan<byte> rest = records[Low + half - 1].Key[prefixBytes..];
        (ulong own, ulong other) = BlockSearch.FirstDifference(rest, key[prefixBytes..], isEqualBefore);
        (Low, places) = (Low + (half & -(own < other ? 1 : 0)), places - half);
    }

    /// <summary>Returns the length of a common prefix. For short keys this is faster than the library's method.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SharedBytes(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        int last = Math.Min(one.Length, other.Length) - sizeof(ulong);
        if (last < 0) return one.CommonPrefixLength(other);
        for (int at = 0; ; at = Math.Min(at + sizeof(ulong), last)) // the last step overlaps bytes that are equal
        {
            ulong difference = BinaryPrimitives.ReadUInt64LittleEndian(one[at..]) ^ BinaryPrimitives.ReadUInt64LittleEndian(other[at..]);
            if (difference != 0 || at == last) return at + (BitOperations.TrailingZeroCount(difference) / 8);
        }
    }
}
