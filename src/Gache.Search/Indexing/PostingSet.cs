using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Search.Collections;

namespace Gache.Search.Indexing;

/// <summary>The documents of one term: a bitmap, or a table with linear probing whose slots have an id plus one.</summary>
internal readonly ref struct PostingSet(Span<int> items, bool isBitmap)
{
    private readonly Span<int> items = items;

    public bool IsBitmap { get; } = isBitmap;

    /// <summary>Gets the size in units of four bytes.</summary>
    public int Length => items.Length;

    public Span<ulong> Words => MemoryMarshal.Cast<int, ulong>(items);

    /// <summary>Returns true if the set has space for a document, given the number that it holds.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool HasSpaceFor(int document, int count) => IsBitmap ? document >> 6 < items.Length >> 1 : count * 4L < items.Length * 3L;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Prefetch(int document) =>
        CacheLines.Prefetch(ref items[IsBitmap ? Math.Min(document >> 5, items.Length - 1) : HomeOf(document + 1)]);

    /// <summary>Adds a document. Returns false if the set has it already.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Add(int document)
    {
        if (IsBitmap) return TrySetBit(document, isSet: true);
        int at = Find(document + 1);
        if (items[at] != 0) return false;
        items[at] = document + 1;
        return true;
    }

    /// <summary>Removes a document. Returns false if the set lacks it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Remove(int document)
    {
        if (IsBitmap) return document >> 6 < items.Length >> 1 && TrySetBit(document, isSet: false);
        int gap = Find(document + 1);
        if (items[gap] == 0) return false;

        // A later slot moves into the gap if a search for it would otherwise stop there.
        // A distance that wraps around the end is negative, so it is larger as an unsigned number.
        for (int at = After(gap); items[at] != 0; at = After(at))
        {
            if ((uint)(at - HomeOf(items[at])) < (uint)(at - gap)) continue;
            (items[gap], gap) = (items[at], at);
        }

        items[gap] = 0;
        return true;
    }

    /// <summary>Adds the documents of another set to this empty one. They must fit.</summary>
    public void Fill(PostingSet other)
    {
        if (IsBitmap && other.IsBitmap && other.Length <= Length) other.Words.CopyTo(Words);
        else for (int position = 0; other.TryNext(ref position, out int document);) Add(document);
    }

    public void Clear() => items.Clear();

    /// <summary>Finds the next document, in any order. The position is 0 at first.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool TryNext(ref int position, out int document)
    {
        while (!IsBitmap && position < items.Length)
        {
            document = items[position++] - 1;
            if (document >= 0) return true;
        }

        for (; IsBitmap && position / 64 < Words.Length; position = (position | 63) + 1)
        {
            ulong rest = Words[position / 64] >> position;
            if (rest == 0) continue;
            document = position + BitOperations.TrailingZeroCount(rest);
            position = document + 1;
            return true;
        }

        document = -1;
        return false;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TrySetBit(int document, bool isSet)
    {
        ref ulong word = ref Words[document >> 6];
        ulong before = word;
        word = isSet ? word | (1UL << document) : word & ~(1UL << document);
        return word != before;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int HomeOf(int item) => (int)(((ulong)((uint)item * 0x9E3779B1) * (uint)items.Length) >> 32);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int After(int at) => at + 1 == items.Length ? 0 : at + 1;

    /// <summary>Returns the slot of an item, or the free one in which it belongs.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int Find(int item)
    {
        int at = HomeOf(item);
        while (items[at] != 0 && items[at] != item) at = After(at);
        return at;
    }
}
