using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>Tells whether an item is meant. It may be asked twice for one item, and must change nothing.</summary>
/// <param name="item">The item, with the rank that it had before the change.</param>
public delegate bool ItemFilter(Item item);

/// <summary>Copies and removes many items. It reads in batches, because a reader must search again after each change.</summary>
public static class BulkChanges
{
    private const int BatchItems = 256;

    /// <summary>So few runs of a batch are removed faster one by one.</summary>
    private const int FewRuns = 12;

    /// <summary>Copies a range of another collection's items, without those that a filter names.</summary>
    public static void PutAll(this Collection target, Collection source, long first, long count, ItemFilter? isLeftOut = null)
    {
        var writer = new ItemWriter(target);
        foreach (Item item in source.Read(first, count))
        {
            if (isLeftOut?.Invoke(item) is true) continue;
            if (item.Due != 0)
            {
                byte[] key = item.Key.ToArray();
                writer.PutAlone(key, item.Value, isRun: false);
                target.SetExpiry(key, source.ExpiryOf(item)); // the target's slot may have another time
            }
            else if (item.IsRun) writer.PutAlone(item.Key, item.Value, isRun: true);
            else writer.Put(item.Key, item.Value);
        }

        writer.Flush();
    }

    /// <summary>Removes all items before and behind a range of ranks, which must exist.</summary>
    public static void Trim(this Collection items, long first, long count)
    {
        (long removed, long end) = (items.Items - count, first + count);
        if (items.LeavesFew(removed) && items.TryKeepOnly(removed, [(first, count)])) return;
        if (end < items.Items) items.RemoveFrom(items.At(end).Key, items.Items - end);
        if (first > 0) items.RemoveFrom(items.At(0).Key, first);
    }

    /// <summary>Removes scattered items. It holds nothing for each of them, and neighbours share one effect.</summary>
    /// <param name="items">The collection.</param>
    /// <param name="first">The first rank to look at.</param>
    /// <param name="end">The rank behind the last one to look at.</param>
    /// <param name="number">The number of items that the filter names in that range.</param>
    /// <param name="isRemoved">Names the items.</param>
    public static void RemoveWhere(this Collection items, long first, long end, long number, ItemFilter isRemoved)
    {
        bool IsLeftOut(Item item) => item.Rank >= first && item.Rank < end && isRemoved(item);
        if (items.LeavesFew(number) && items.TryKeepOnly(number, [(0, items.Items)], IsLeftOut)) return;

        // Both loops go backwards, because a removal changes the ranks behind it.
        for (; items.Compact is not null && end > first; end--)
            if (isRemoved(items.At(end - 1))) items.RemoveRange(end - 1, 1);

        var runs = new ByteWriter();
        Span<byte> bitmap = stackalloc byte[ItemThinning.BitmapBytesOf(BatchItems)];
        for (long to = end; to > first; to -= BatchItems)
        {
            long from = Math.Max(first, to - BatchItems);
            int count = (int)(to - from);
            bool areMany = FindRuns(items.Pass(from, count), from, isRemoved, runs, bitmap) > FewRuns;
            if (areMany && items.TryThin(from, count, bitmap[..ItemThinning.BitmapBytesOf(count)])) continue;
            for (var reader = new ByteReader(runs.Written); reader.Remaining > 0;)
                if (!items.RemoveFrom(reader.ReadBlob(), reader.ReadUInt32())) return;
        }
    }

    /// <summary>Copies the items that stay to a new id. Returns false, and changes nothing, if that would not be cheaper.</summary>
    internal static bool TryKeepOnly(
        this Collection items, long removed, ReadOnlySpan<(long First, long Count)> ranges, ItemFilter? isLeftOut = null)
    {
        long bytes = 0, cold = 0;
        foreach ((long first, long count) in ranges)
        {
            foreach (Item item in items.Pass(first, count))
            {
                if (isLeftOut?.Invoke(item) is true) continue;
                if (item.Bytes.IsCold) cold++;
                bytes += CollectionHead.BytesOfItem(item.Key.Length, item.Bytes.Length);
            }
        }

        if (items.Renew(removed, bytes, cold) is not { } old) return false;
        foreach ((long first, long count) in ranges) items.PutAll(old, first, count, isLeftOut);
        return true;
    }

    /// <summary>Writes the first key and the length of each run of neighbours that a filter names, and marks its items.</summary>
    /// <returns>The number of runs.</returns>
    private static int FindRuns(ItemReader items, long firstRank, ItemFilter filter, ByteWriter runs, Span<byte> bitmap)
    {
        runs.Clear();
        bitmap.Clear();
        (int count, uint length) = (0, 0);
        foreach (Item item in items)
        {
            if (filter(item))
            {
                ItemThinning.Mark(bitmap, (int)(item.Rank - firstRank));
                if (length++ > 0) continue;
                runs.WriteBlob(item.Key);
                count++;
            }
            else if (length > 0)
            {
                runs.WriteUInt32(length);
                length = 0;
            }
        }

        if (length > 0) runs.WriteUInt32(length);
        return count;
    }
}
