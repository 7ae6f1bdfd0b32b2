using System.Numerics;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Adds items inside a list. A key is a place (<see cref="ListPlaces"/>), and a value is an element or a run.</summary>
internal static class ListItems
{
    /// <summary>The work of computing a place with a fraction (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfPlace = 2_048;

    /// <summary>Neighbours are spread until their places have at most this many bits behind the point, if that is cheap.</summary>
    private const int ShortFractionBits = 128;

    /// <summary>It is cheap to move this many items, or <see cref="CheapBytes"/>.</summary>
    private const int CheapItems = 4_096;

    private const int CheapBytes = 1 << 20;

    /// <summary>Adds an item behind another one, so that it gets this rank.</summary>
    public static void Insert(DatabaseKeys keys, Collection items, long rank, ReadOnlySpan<byte> value, bool isRun)
    {
        keys.Spend(WorkOfPlace);
        ReadOnlySpan<byte> before = items.At(rank - 1).Key;
        if (rank == items.Items)
            items.PutCopy(ListPlaces.Write(ListPlaces.WholeOf(before) + 1, stackalloc byte[ListPlaces.MaxWholeBytes]), value, isRun);
        else if (ListPlaces.Between(before, items.At(rank).Key) is { } place) items.PutCopy(place, value, isRun);
        else Spread(keys, items, rank, new Moved(value.ToArray(), isRun));
    }

    /// <summary>Adds an item where no place is free. Its neighbours get new places at equal distances.</summary>
    private static void Spread(DatabaseKeys keys, Collection items, long rank, Moved added)
    {
        List<Moved> moved = [added];
        (long first, long end, long bytes) = (rank, rank, 0);
        while (!keys.IsRefused)
        {
            int more = moved.Count;
            keys.Spend(2L * more * WorkOfPlace);
            List<Moved> before = Copy(items.Read(Math.Max(0, first - more), Math.Min(more, first)), ref bytes);
            List<Moved> after = Copy(items.Read(end, more), ref bytes);
            (moved, first, end) = ([.. before, .. moved, .. after], first - before.Count, end + after.Count);

            (BigInteger low, BigInteger high) = BoundsOf(items, first, end, moved.Count);
            int stepBits = (int)((high - low) / (moved.Count + 1)).GetBitLength() - 1;
            bool isCheap = 2 * moved.Count < CheapItems && 2 * bytes < CheapBytes;
            if (stepBits < (isCheap ? ListPlaces.FractionBits - ShortFractionBits : 1)) continue;

            items.RemoveRange(first, end - first);
            BigInteger step = (low >> stepBits) + 1; // multiples of a power of two are the shortest places
            for (int i = 0; i < moved.Count && !keys.IsRefused; i++)
                items.PutCopy(ListPlaces.Of((step + i) << stepBits), moved[i].Value, moved[i].IsRun);

            return;
        }
    }

    /// <summary>Returns the places around a range of ranks. At an end of the list, each of the items can have a whole number.</summary>
    private static (BigInteger Low, BigInteger High) BoundsOf(Collection items, long first, long end, int count)
    {
        BigInteger width = (BigInteger)(count + 1) << ListPlaces.FractionBits;
        BigInteger? low = first > 0 ? ListPlaces.NumberOf(items.At(first - 1).Key) : null;
        BigInteger? high = end < items.Items ? ListPlaces.NumberOf(items.At(end).Key) : null;
        low ??= high - width ?? 0;
        return (low.Value, high ?? low.Value + width);
    }

    private static List<Moved> Copy(ItemReader items, ref long bytes)
    {
        List<Moved> elements = [];
        foreach (Item item in items)
        {
            bytes += item.Value.Length;
            elements.Add(new Moved(item.Value.ToArray(), item.IsRun));
        }

        return elements;
    }

    private readonly record struct Moved(byte[] Value, bool IsRun);
}
