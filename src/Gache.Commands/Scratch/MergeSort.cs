using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Store.Effects;

namespace Gache.Commands.Scratch;

/// <summary>Stands for an element in a sort.</summary>
/// <param name="Weight">Decides the order, unless two are equal.</param>
/// <param name="Index">Tells the caller which element it is.</param>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Weighed(ulong Weight, int Index);

/// <summary>A stable sort that ends when the command's time is over. The sort of the class library cannot be stopped.</summary>
internal static class MergeSort
{
    private const int WorkOfStep = 32;
    private const int StepsPerCheck = 256;

    /// <summary>Up to this number, an insertion sort needs about as many comparisons, and no calls.</summary>
    private const int FewItems = 8;

    /// <summary>From this number on, a <see cref="RadixSort"/> is faster. Merging then only orders equal weights.</summary>
    private const int ManyItems = 256;

    /// <summary>Sorts the indexes from 0 to below a count, as <see cref="Sort(Keyspace, Weighed[], Comparison{int})"/> does.</summary>
    public static Weighed[] Sort(Keyspace keys, int count, Func<int, ulong> weightOf, Comparison<int>? breakTie = null)
    {
        Weighed[] items = keys.NewArray<Weighed>(count);
        for (int i = 0; i < items.Length && !keys.IsRefused; i++) items[i] = new Weighed(weightOf(i), i);
        return Sort(keys, items, breakTie);
    }

    /// <summary>Returns the items in ascending order; none if the command is refused.</summary>
    /// <param name="keys">Counts the work.</param>
    /// <param name="items">The items. The array is overwritten.</param>
    /// <param name="breakTie">Compares two indexes with equal weights.</param>
    public static Weighed[] Sort(Keyspace keys, Weighed[] items, Comparison<int>? breakTie = null)
    {
        Weighed[] sorted = keys.NewArray<Weighed>(items.Length);
        if (keys.IsRefused) return [];
        if (items.Length < ManyItems)
        {
            items.CopyTo(sorted, 0);
            SortInto(keys, items, sorted, breakTie);
            return keys.IsRefused ? [] : sorted;
        }

        if (RadixSort.Sort(keys, items, sorted) == items) (items, sorted) = (sorted, items);
        for (int first = 0, end = 1; breakTie is not null && first < sorted.Length && !keys.IsRefused; first = end++)
        {
            while (end < sorted.Length && sorted[end].Weight == sorted[first].Weight) end++;
            if (end - first == 1) continue;
            Span<Weighed> ties = sorted.AsSpan(first..end), spare = items.AsSpan(first..end);
            ties.CopyTo(spare);
            SortInto(keys, spare, ties, breakTie);
        }

        return keys.IsRefused ? [] : sorted;
    }

    /// <summary>Returns the first eight bytes of a text as a weight. Zeros fill up a shorter text.</summary>
    public static ulong WeightOf(ReadOnlySpan<byte> text)
    {
        Span<byte> first = stackalloc byte[sizeof(ulong)];
        text[..Math.Min(text.Length, first.Length)].CopyTo(first);
        return BinaryPrimitives.ReadUInt64BigEndian(first);
    }

    /// <summary>Both spans begin with the same items. They swap their roles at each level, so nothing is copied back.</summary>
    private static void SortInto(Keyspace keys, Span<Weighed> source, Span<Weighed> target, Comparison<int>? breakTie)
    {
        if (keys.IsRefused) return;
        if (source.Length <= FewItems)
        {
            keys.Spend(2 * source.Length * WorkOfStep);
            SortFew(target, breakTie);
            return;
        }

        int middle = source.Length / 2, left = 0, right = middle, at = 0;
        SortInto(keys, target[..middle], source[..middle], breakTie);
        SortInto(keys, target[middle..], source[middle..], breakTie);
        for (; left < middle && right < source.Length && !keys.IsRefused; at++)
        {
            if (at % StepsPerCheck == 0) keys.Spend(Math.Min(StepsPerCheck, source.Length - at) * WorkOfStep);
            target[at] = source[IsAbove(source[left], source[right], breakTie) ? right++ : left++];
        }

        (left < middle ? source[left..middle] : source[right..]).CopyTo(target[at..]);
    }

    private static void SortFew(Span<Weighed> items, Comparison<int>? breakTie)
    {
        for (int i = 1; i < items.Length; i++)
        {
            (Weighed item, int at) = (items[i], i);
            for (; at > 0 && IsAbove(items[at - 1], item, breakTie); at--) items[at] = items[at - 1];
            items[at] = item;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsAbove(Weighed a, Weighed b, Comparison<int>? breakTie) =>
        a.Weight == b.Weight ? breakTie?.Invoke(a.Index, b.Index) > 0 : a.Weight > b.Weight;
}
