using System.Numerics;

namespace Gache.Store.Paging;

/// <summary>One scratch file, with a bit for each of its units that is in use.</summary>
internal sealed class ScratchSegment(IScratchFile file, int units)
{
    /// <summary>A search that has failed is repeated once this share of the units was freed.</summary>
    private const int UnitsPerFreed = 32;

    private readonly ulong[] used = new ulong[(units + 63) / 64];
    private int next; // places that are taken one after the other are neighbours, so one write or read covers many
    private int failsFrom = int.MaxValue;
    private int freed; // since a search has failed

    public IScratchFile File => file;

    public int Units => units;

    public int UsedUnits { get; private set; }

    /// <summary>True if it takes no new places, so that it becomes empty.</summary>
    public bool IsRetiring { get; set; }

    /// <summary>Takes units in a row. Returns the first one, or -1 if there are none.</summary>
    public int TryTake(int count)
    {
        if (count >= failsFrom || count > units - UsedUnits) return -1;
        int first = Find(next, count);
        if (first < 0) first = Find(0, count);
        if (first < 0)
        {
            (failsFrom, freed) = (count, 0);
            return -1;
        }

        Flip(first, count);
        (next, UsedUnits) = (first + count, UsedUnits + count);
        return first;
    }

    public void Free(int first, int count)
    {
        Flip(first, count);
        (UsedUnits, freed) = (UsedUnits - count, freed + count);
        if (freed >= units / UnitsPerFreed || UsedUnits == 0) failsFrom = int.MaxValue;
    }

    private int Find(int from, int count)
    {
        while ((from = Next(from, units, isUsed: false)) + count <= units)
        {
            int end = Next(from, from + count, isUsed: true);
            if (end == from + count) return from;
            from = end;
        }

        return -1;
    }

    /// <summary>Returns the first unit of a range that has a state, or the end of that range.</summary>
    private int Next(int from, int end, bool isUsed)
    {
        for (; from < end; from = (from | 63) + 1)
        {
            ulong bits = (isUsed ? used[from / 64] : ~used[from / 64]) >> (from % 64);
            if (bits != 0) return Math.Min(end, from + BitOperations.TrailingZeroCount(bits));
        }

        return end;
    }

    private void Flip(int first, int count)
    {
        for (int end = first + count; first < end; first = (first | 63) + 1)
            used[first / 64] ^= (ulong.MaxValue >> (64 - Math.Min(64 - (first % 64), end - first))) << (first % 64);
    }
}
