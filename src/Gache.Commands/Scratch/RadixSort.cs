using Gache.Store.Effects;

namespace Gache.Commands.Scratch;

/// <summary>A stable sort by weights alone. It compares nothing, so the processor mispredicts no branch.</summary>
internal static class RadixSort
{
    private const int WorkOfStep = 16;
    private const int StepsPerCheck = 2_048;
    private const int Digits = 256;

    /// <summary>Sorts items, and returns the array that has the result. It is undefined if the command is refused.</summary>
    /// <param name="keys">Counts the work.</param>
    /// <param name="items">The items. The array is overwritten.</param>
    /// <param name="spare">An array of the same length.</param>
    public static Weighed[] Sort(Keyspace keys, Weighed[] items, Weighed[] spare)
    {
        ulong differing = 0;
        foreach (Weighed item in items) differing |= item.Weight ^ items[0].Weight;
        for (int shift = 0; shift < 8 * sizeof(ulong) && !keys.IsRefused; shift += 8)
        {
            if ((byte)(differing >> shift) == 0) continue;
            SortByByte(keys, items, spare, shift);
            (items, spare) = (spare, items);
        }

        return items;
    }

    private static void SortByByte(Keyspace keys, ReadOnlySpan<Weighed> source, Span<Weighed> target, int shift)
    {
        Span<int> places = stackalloc int[Digits];
        foreach (Weighed item in source) places[(byte)(item.Weight >> shift)]++;
        for (int digit = 0, before = 0; digit < Digits; digit++) (places[digit], before) = (before, before + places[digit]);
        while (!source.IsEmpty && !keys.IsRefused)
        {
            int steps = Math.Min(StepsPerCheck, source.Length);
            keys.Spend(steps * WorkOfStep);
            foreach (Weighed item in source[..steps]) target[places[(byte)(item.Weight >> shift)]++] = item;
            source = source[steps..];
        }
    }
}
