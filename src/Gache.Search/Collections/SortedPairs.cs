using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Pair(ulong Key, int Id) : IComparable<Pair>
{
    /// <summary>Returns the place before all pairs with a key.</summary>
    public static Pair Below(ulong key) => new(key, -1);

    /// <summary>Returns the place after all pairs with a key.</summary>
    public static Pair Above(ulong key) => new(key, int.MaxValue);

    public int CompareTo(Pair other) => Key < other.Key ? -1 : Key > other.Key ? 1 : Id.CompareTo(other.Id);
}

/// <summary>
/// Holds distinct pairs in their order, as a B+ tree of two levels. A probe stands for a place in that order, and compares itself
/// with pairs. A reader remembers a probe and no position, so it can go on after any change.
/// </summary>
internal sealed class SortedPairs
{
    private const int LeafSize = 128;

    /// <summary>A pair has 12 bytes, and leaves are about two thirds full.</summary>
    private const int BytesPerPair = 19;

    /// <summary>No leaf is empty.</summary>
    private readonly List<Leaf> leaves = [];

    /// <summary>The last pair of each leaf.</summary>
    private readonly List<Pair> lasts = [];
    private long count;

    public long Bytes => count * BytesPerPair;

    public void Add(Pair pair) => Add(pair, pair);

    public void Remove(Pair pair) => Remove(pair, pair);

    public void Add<TProbe>(Pair pair, TProbe place) where TProbe : IComparable<Pair>, allows ref struct
    {
        if (count++ == 0)
        {
            leaves.Add(new Leaf(new Pair[LeafSize], 0));
            lasts.Add(pair);
        }

        (int number, int at) = Locate(place, passesEqual: false);
        if (leaves[number].Count == LeafSize)
        {
            // Rising keys, such as times, would leave all leaves half empty after even splits.
            int kept = at == LeafSize ? LeafSize * 7 / 8 : LeafSize / 2;
            Split(number, kept);
            if (at >= kept) (number, at) = (number + 1, at - kept);
        }

        ref Leaf leaf = ref CollectionsMarshal.AsSpan(leaves)[number];
        leaf.Used[at..].CopyTo(leaf.Pairs.AsSpan(at + 1));
        leaf.Pairs[at] = pair;
        if (at == leaf.Count++) lasts[number] = pair;
    }

    public void Remove<TProbe>(Pair pair, TProbe place) where TProbe : IComparable<Pair>, allows ref struct
    {
        (int number, int at) = Locate(place, passesEqual: false);
        ref Leaf leaf = ref CollectionsMarshal.AsSpan(leaves)[number];
        if (leaf.Used[at] != pair) throw new InvalidOperationException("A record names a pair that its index lacks.");
        leaf.Used[(at + 1)..].CopyTo(leaf.Pairs.AsSpan(at));
        count--;
        if (--leaf.Count == 0)
        {
            leaves.RemoveAt(number);
            lasts.RemoveAt(number);
            return;
        }

        if (at == leaf.Count) lasts[number] = leaf.Pairs[at - 1];
        MergeIfSparse(number);
        MergeIfSparse(number - 1);
    }

    /// <summary>Returns some of the next pairs, up to a key; none only at their end. They are valid until a change.</summary>
    public ReadOnlySpan<Pair> After(Pair place, ulong max = ulong.MaxValue)
    {
        (int number, int at) = PositionAfter(place);
        ReadOnlySpan<Pair> pairs = PairsOf(number)[at..];
        return pairs.IsEmpty || pairs[^1].Key <= max ? pairs : pairs[..~pairs.BinarySearch(Pair.Above(max))];
    }

    /// <summary>Returns some of the pairs that directly precede a place, in the same way.</summary>
    public ReadOnlySpan<Pair> Before(Pair place)
    {
        if (count == 0) return [];
        (int number, int at) = Locate(place, passesEqual: false);
        return at == 0 && number > 0 ? leaves[number - 1].Used : leaves[number].Used[..at];
    }

    /// <summary>Returns the position of the pairs that follow a place. It is valid until a change.</summary>
    public (int Leaf, int At) PositionAfter<TProbe>(scoped TProbe place) where TProbe : IComparable<Pair>, allows ref struct =>
        count == 0 ? default : Locate(place, passesEqual: true);

    /// <summary>Returns the pairs of a leaf; none behind the last one.</summary>
    public ReadOnlySpan<Pair> PairsOf(int leaf) => leaf < leaves.Count ? leaves[leaf].Used : [];

    /// <summary>Estimates the number of pairs between two places, in logarithmic time.</summary>
    public long Estimate(Pair low, Pair high)
    {
        if (count == 0) return 0;
        (int first, int from) = Locate(low, passesEqual: false);
        (int last, int to) = Locate(high, passesEqual: false);
        return Math.Max(0, first >= last ? to - from : leaves[first].Count - from + to + ((last - first - 1) * count / leaves.Count));
    }

    private static int CountBefore<TProbe>(ReadOnlySpan<Pair> pairs, scoped TProbe place, bool passesEqual)
        where TProbe : IComparable<Pair>, allows ref struct
    {
        int low = 0, high = pairs.Length, least = passesEqual ? 0 : 1;
        while (low < high)
        {
            int middle = (low + high) >> 1;
            if (place.CompareTo(pairs[middle]) >= least) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private (int Leaf, int At) Locate<TProbe>(scoped TProbe place, bool passesEqual) where TProbe : IComparable<Pair>, allows ref struct
    {
        int number = CountBefore(CollectionsMarshal.AsSpan(lasts)[..^1], place, passesEqual);
        Leaf leaf = leaves[number];

        // A binary search would wait for one cache miss after the other. This fetches all lines of the leaf at the same time.
        CacheLines.Prefetch(leaf.Pairs, first: 0, leaf.Count);
        return (number, CountBefore(leaf.Used, place, passesEqual));
    }

    private void Split(int number, int kept)
    {
        Leaf left = leaves[number];
        var right = new Leaf(new Pair[LeafSize], LeafSize - kept);
        left.Used[kept..].CopyTo(right.Pairs);
        leaves[number] = left with { Count = kept };
        leaves.Insert(number + 1, right);
        lasts.Insert(number, left.Pairs[kept - 1]);
    }

    private void MergeIfSparse(int number)
    {
        if (number < 0 || number + 1 >= leaves.Count) return;
        Leaf left = leaves[number];
        Leaf right = leaves[number + 1];
        if (left.Count + right.Count > LeafSize * 3 / 4) return;
        right.Used.CopyTo(left.Pairs.AsSpan(left.Count));
        leaves[number] = left with { Count = left.Count + right.Count };
        leaves.RemoveAt(number + 1);
        lasts.RemoveAt(number);
    }

    private record struct Leaf(Pair[] Pairs, int Count)
    {
        public readonly Span<Pair> Used => Pairs.AsSpan(0, Count);
    }
}
