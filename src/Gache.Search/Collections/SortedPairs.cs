using System.Runtime.InteropServices;

namespace Gache.Search.Collections;

[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Pair(ulong Key, int Id)
{
    public bool IsBefore(Pair other) => Key < other.Key || (Key == other.Key && Id < other.Id);
}

/// <summary>Holds distinct pairs in their order, as a B+ tree of two levels.</summary>
internal sealed class SortedPairs
{
    private const int LeafSize = 128;

    /// <summary>A pair has 12 bytes, and leaves are about two thirds full.</summary>
    private const int BytesPerPair = 19;

    private readonly List<Leaf> leaves = [];

    /// <summary>Each pair of leaf i is at most bounds[i], and each later pair is greater. The last leaf has no bound.</summary>
    private readonly List<Pair> bounds = [];
    private long count;

    public long Bytes => count * BytesPerPair;

    public void Add(Pair pair)
    {
        if (leaves.Count == 0) leaves.Add(new Leaf(new Pair[LeafSize], 0));
        (int number, int at) = Locate(pair);
        if (leaves[number].Count == LeafSize)
        {
            // Rising keys, such as times, would leave all leaves half empty after even splits.
            Split(number, kept: at == LeafSize ? LeafSize * 7 / 8 : LeafSize / 2);
            (number, at) = Locate(pair);
        }

        ref Leaf leaf = ref CollectionsMarshal.AsSpan(leaves)[number];
        leaf.Used[at..].CopyTo(leaf.Pairs.AsSpan(at + 1));
        leaf.Pairs[at] = pair;
        leaf.Count++;
        count++;
    }

    public void Remove(Pair pair)
    {
        (int number, int at) = Locate(pair);
        ref Leaf leaf = ref CollectionsMarshal.AsSpan(leaves)[number];
        if (leaf.Used[at] != pair) throw new InvalidOperationException("A record names a pair that its index lacks.");
        leaf.Used[(at + 1)..].CopyTo(leaf.Pairs.AsSpan(at));
        leaf.Count--;
        count--;
        MergeIfSparse(number);
        MergeIfSparse(number - 1);
    }

    /// <summary>Estimates the number of pairs between two keys, inclusive, in logarithmic time.</summary>
    public long Estimate(ulong min, ulong max)
    {
        if (count == 0 || min > max) return 0;
        (int first, int from) = Locate(new Pair(min, -1));
        (int last, int to) = Locate(new Pair(max, int.MaxValue));
        return first == last ? to - from : leaves[first].Count - from + to + ((last - first - 1) * count / leaves.Count);
    }

    /// <summary>Returns the pairs between two keys, inclusive, in rising order.</summary>
    public IEnumerable<Pair> Between(ulong min, ulong max)
    {
        if (count == 0) yield break;
        for ((int number, int at) = Locate(new Pair(min, -1)); number < leaves.Count; number++, at = 0)
        {
            for (Leaf leaf = leaves[number]; at < leaf.Count; at++)
            {
                if (leaf.Pairs[at].Key > max) yield break;
                yield return leaf.Pairs[at];
            }
        }
    }

    /// <summary>Returns all pairs in falling order.</summary>
    public IEnumerable<Pair> Descending()
    {
        for (int number = leaves.Count - 1; number >= 0; number--)
        {
            for (int at = leaves[number].Count - 1; at >= 0; at--) yield return leaves[number].Pairs[at];
        }
    }

    private static int CountBefore(ReadOnlySpan<Pair> pairs, Pair pair)
    {
        int low = 0;
        int high = pairs.Length;
        while (low < high)
        {
            int middle = (low + high) >> 1;
            if (pairs[middle].IsBefore(pair)) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private (int Leaf, int At) Locate(Pair pair)
    {
        int number = CountBefore(CollectionsMarshal.AsSpan(bounds), pair);
        return (number, CountBefore(leaves[number].Used, pair));
    }

    private void Split(int number, int kept)
    {
        Leaf left = leaves[number];
        var right = new Leaf(new Pair[LeafSize], LeafSize - kept);
        left.Used[kept..].CopyTo(right.Pairs);
        leaves[number] = left with { Count = kept };
        leaves.Insert(number + 1, right);
        bounds.Insert(number, left.Pairs[kept - 1]);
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
        bounds.RemoveAt(number);
    }

    private record struct Leaf(Pair[] Pairs, int Count)
    {
        public readonly Span<Pair> Used => Pairs.AsSpan(0, Count);
    }
}
