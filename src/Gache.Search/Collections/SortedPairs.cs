using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

/// <summary>A place in the order of pairs.</summary>
internal interface IPlace
{
    /// <summary>Returns true if a pair comes before this place.</summary>
    bool Follows(Pair pair);
}

/// <summary>A key and an id. As a place, it stands directly before itself.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Pair(ulong Key, int Id) : IPlace
{
    /// <summary>Returns the place before all pairs with a key.</summary>
    public static Pair Below(ulong key) => new(key, -1);

    /// <summary>Returns the place after all pairs with a key.</summary>
    public static Pair Above(ulong key) => new(key, int.MaxValue);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Follows(Pair pair) => pair.Key == Key ? pair.Id < Id : pair.Key < Key;
}

/// <summary>
/// Holds distinct pairs in their order, as a B+ tree of two levels.
/// A reader remembers a place and no position, so it can go on after any change.
/// </summary>
internal sealed class SortedPairs
{
    private const int LeafSize = 128;

    /// <summary>A pair has 12 bytes, and leaves are about two thirds full.</summary>
    private const int BytesPerPair = 19;

    private readonly Cells leaves = new(LeafSize * Unsafe.SizeOf<Pair>());

    /// <summary>The cell, the size and the last pair of each leaf, in their order. No leaf is empty.</summary>
    private readonly List<int> cells = [];
    private readonly List<int> sizes = [];
    private readonly List<Pair> lasts = [];
    private long count;

    /// <summary>The leaf of the last search. The next one often needs it too: times rise, and a counter moves only a little.</summary>
    private int recent;

    public long Bytes => count * BytesPerPair;

    public void Add(Pair pair) => Add(pair, pair);

    public void Remove(Pair pair) => Remove(pair, pair);

    public void Add<TPlace>(Pair pair, TPlace place) where TPlace : IPlace, allows ref struct
    {
        if (count++ == 0) InsertLeaf(0, size: 0, last: pair);
        (int number, int at) = Locate(place);
        if (sizes[number] == LeafSize)
        {
            // Rising keys, such as times, would leave all leaves half empty after even splits.
            int kept = at == LeafSize ? LeafSize * 7 / 8 : LeafSize / 2;
            Split(number, kept);
            if (at >= kept) (number, at) = (number + 1, at - kept);
        }

        Span<Pair> leaf = LeafAt(number);
        int size = CollectionsMarshal.AsSpan(sizes)[number]++;
        leaf[at..size].CopyTo(leaf[(at + 1)..]);
        leaf[at] = pair;
        if (at == size) lasts[number] = pair;
    }

    public void Remove<TPlace>(Pair pair, TPlace place) where TPlace : IPlace, allows ref struct
    {
        (int number, int at) = Locate(place);
        Span<Pair> used = UsedAt(number);
        if (used[at] != pair) throw new InvalidOperationException("A record names a pair that its index lacks.");
        used[(at + 1)..].CopyTo(used[at..]);
        count--;
        int size = --CollectionsMarshal.AsSpan(sizes)[number];
        if (size == 0)
        {
            RemoveLeaf(number);
            return;
        }

        if (at == size) lasts[number] = used[at - 1];
        if (IsSparse(number)) Merge(number);
        if (IsSparse(number - 1)) Merge(number - 1);
    }

    /// <summary>Returns some of the next pairs, up to a key; none only at their end. They are valid until a change.</summary>
    public ReadOnlySpan<Pair> After(Pair place, ulong max = ulong.MaxValue)
    {
        (int number, int at) = PositionOf(place with { Id = Math.Min(place.Id, int.MaxValue - 1) + 1 });
        ReadOnlySpan<Pair> pairs = PairsOf(number)[at..];
        return pairs.IsEmpty || pairs[^1].Key <= max ? pairs : pairs[..CountBefore(pairs, Pair.Above(max))];
    }

    /// <summary>Returns some of the pairs that directly precede a place, in the same way.</summary>
    public ReadOnlySpan<Pair> Before(Pair place)
    {
        if (count == 0) return [];
        (int number, int at) = Locate(place);
        return at == 0 && number > 0 ? UsedAt(number - 1) : LeafAt(number)[..at];
    }

    /// <summary>Returns the position of the pairs that follow a place. It is valid until a change.</summary>
    public (int Leaf, int At) PositionOf<TPlace>(scoped TPlace place) where TPlace : IPlace, allows ref struct =>
        count == 0 ? default : Locate(place);

    /// <summary>Returns the pairs of a leaf; none behind the last one.</summary>
    public ReadOnlySpan<Pair> PairsOf(int leaf) => leaf < leaves.Count ? UsedAt(leaf) : [];

    /// <summary>Estimates the number of pairs between two places, in logarithmic time.</summary>
    public long Estimate(Pair low, Pair high)
    {
        if (count == 0) return 0;
        (int first, int from) = Locate(low);
        (int last, int to) = Locate(high);
        return Math.Max(0, first >= last ? to - from : sizes[first] - from + to + ((last - first - 1) * count / leaves.Count));
    }

    private static int CountBefore<TPlace>(ReadOnlySpan<Pair> pairs, scoped TPlace place) where TPlace : IPlace, allows ref struct
    {
        int low = 0;
        for (int left = pairs.Length; left > 0; left >>= 1)
        {
            // A mask chooses the half, because the processor would guess every other branch wrong.
            int half = left >> 1;
            low += -Unsafe.BitCast<bool, byte>(place.Follows(pairs[low + half])) & (left - half);
        }

        return low;
    }

    private (int Leaf, int At) Locate<TPlace>(scoped TPlace place) where TPlace : IPlace, allows ref struct
    {
        ReadOnlySpan<Pair> bounds = CollectionsMarshal.AsSpan(lasts)[..^1];
        int number = Math.Min(recent, bounds.Length);
        if ((number > 0 && !place.Follows(bounds[number - 1])) || (number < bounds.Length && place.Follows(bounds[number])))
        {
            recent = number = CountBefore(bounds, place);

            // A binary search would wait for one cache miss after the other. This fetches all lines of the leaf at the same time.
            leaves.Prefetch(cells[number], sizes[number] * Unsafe.SizeOf<Pair>());
        }

        return (number, CountBefore(UsedAt(number), place));
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<Pair> LeafAt(int number) => MemoryMarshal.Cast<byte, Pair>(leaves[cells[number]]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Span<Pair> UsedAt(int number) => LeafAt(number)[..sizes[number]];

    private void InsertLeaf(int number, int size, Pair last)
    {
        cells.Insert(number, leaves.Add());
        sizes.Insert(number, size);
        lasts.Insert(number, last);
    }

    private void RemoveLeaf(int number)
    {
        if (leaves.RemoveAt(cells[number])) cells[cells.IndexOf(leaves.Count)] = cells[number];
        cells.RemoveAt(number);
        sizes.RemoveAt(number);
        lasts.RemoveAt(number);
    }

    private void Split(int number, int kept)
    {
        InsertLeaf(number + 1, LeafSize - kept, lasts[number]);
        Span<Pair> left = LeafAt(number);
        left[kept..].CopyTo(LeafAt(number + 1));
        (sizes[number], lasts[number]) = (kept, left[kept - 1]);
    }

    /// <summary>Returns true if a leaf and the next one should become one.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsSparse(int number) => number >= 0 && number + 1 < sizes.Count && sizes[number] + sizes[number + 1] <= LeafSize * 3 / 4;

    private void Merge(int number)
    {
        UsedAt(number + 1).CopyTo(LeafAt(number)[sizes[number]..]);
        (sizes[number], lasts[number]) = (sizes[number] + sizes[number + 1], lasts[number + 1]);
        RemoveLeaf(number + 1);
    }
}
