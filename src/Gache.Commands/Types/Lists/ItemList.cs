using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Changes a list with items by the indexes of its elements. An item is one element, or a <see cref="ListRun"/>.</summary>
/// <remarks>A refused command stops halfway, and its count is wrong then. So each search for an index checks for a refusal first.</remarks>
internal readonly struct ItemList(DatabaseKeys keys, Collection items)
{
    /// <summary>Returns the element with an index that exists. It is empty if the command is refused.</summary>
    public ReadOnlySpan<byte> At(long index)
    {
        if (keys.IsRefused) return default;
        Item item = items.FindElement(index, out int offset);
        return item.IsRun ? new ListRun(item.Value, offset, new byte[DecimalText.MaxBytes]).Next() : item.Value;
    }

    /// <summary>Adds elements at one end, one after the other.</summary>
    [SkipLocalsInit]
    public void Push(ListEnd end, Elements elements)
    {
        var writer = new ListWriter(items, end, stackalloc byte[RunDraft.BufferBytes]);
        for (int i = 0; i < elements.Count && !keys.IsRefused; i++) writer.Add(elements[i]);
        writer.Flush();
    }

    /// <summary>Adds an element between two others, so that it gets this index.</summary>
    public void Insert(long index, ReadOnlySpan<byte> element)
    {
        if (!TryPutIntoRun(index, element, isBehind: false, removed: 0) && !TryPutIntoRun(index - 1, element, isBehind: true, removed: 0))
        {
            SplitBefore(index);
            if (!keys.IsRefused) ListItems.Insert(keys, items, items.FindElement(index, out _).Rank, element, isRun: false);
        }

        items.Count++;
    }

    /// <summary>Replaces the element with an index that exists.</summary>
    public void Set(long index, ReadOnlySpan<byte> element)
    {
        if (keys.IsRefused) return;
        Item item = items.FindElement(index, out _);
        if (item.IsRun)
        {
            if (TryPutIntoRun(index, element, isBehind: false, removed: 1)) return;
            SplitBefore(index);
            if (index + 1 < items.Count) SplitBefore(index + 1);
            if (keys.IsRefused) return;
            item = items.FindElement(index, out _);
        }

        items.Put(item.Key, element);
    }

    /// <summary>Keeps only a range of elements. They must exist.</summary>
    public void Trim(long first, long count)
    {
        if (keys.IsRefused) return;
        (long firstRank, long endRank) = (first, first + count);
        if (count == 0) (firstRank, endRank) = (0, 0);
        else if (items.Count > items.Items)
        {
            endRank = first + count < items.Count ? CutItemFrom(first + count) : items.Items;
            firstRank = first > 0 && !keys.IsRefused ? CutItemThrough(first - 1) : 0;
        }

        if (!keys.IsRefused) items.Trim(firstRank, endRank - firstRank);
        items.Count = count;
    }

    /// <summary>Removes all equal elements from a range of indexes.</summary>
    /// <param name="element">The element.</param>
    /// <param name="first">The index of the first match.</param>
    /// <param name="end">The index behind the last match.</param>
    /// <param name="count">The number of matches.</param>
    public void RemoveEqual(ReadOnlyMemory<byte> element, long first, long end, long count)
    {
        long firstRank = items.FindElement(first, out int firstOffset).Rank;
        long lastRank = items.FindElement(end - 1, out int lastOffset).Rank;
        (long itemsBefore, long left) = (items.Items, count);
        bool mayBeInRuns = element.Length <= ListRun.MaxElementBytes;

        // It goes backwards, because the removal of a whole run changes the ranks behind it.
        foreach (Item item in items.Pass(lastRank, mayBeInRuns ? lastRank - firstRank + 1 : 0, isBackwards: true))
        {
            (int from, int to) = (item.Rank == firstRank ? firstOffset : 0, item.Rank == lastRank ? lastOffset + 1 : item.Elements);
            if (item.IsRun) left -= items.RemoveFromRun(item, from, to, element.Span);
        }

        if (keys.IsRefused) return;
        long endRank = lastRank + 1 - (itemsBefore - items.Items);
        if (endRank - firstRank == left) items.RemoveRange(firstRank, left);
        else if (left > 0) items.RemoveWhere(firstRank, endRank, left, EqualTo(element));
        items.Count -= count;
    }

    private static ItemFilter EqualTo(ReadOnlyMemory<byte> element) => item => !item.IsRun && item.Bytes.Is(element.Span);

    /// <summary>Returns the rank behind the item of the element before an index, and makes that element its last one.</summary>
    private long CutItemFrom(long index)
    {
        Item item = items.FindElement(index, out int offset);
        if (offset == 0) return item.Rank;
        items.Count -= item.Elements - offset;
        items.RemoveFromRun(item, offset, item.Elements - offset);
        return item.Rank + 1;
    }

    /// <summary>Returns the rank of the item of the element behind an index, and makes that element its first one.</summary>
    private long CutItemThrough(long index)
    {
        Item item = items.FindElement(index, out int offset);
        if (offset + 1 == item.Elements) return item.Rank + 1;
        items.RemoveFromRun(item, 0, offset + 1);
        return item.Rank;
    }

    /// <summary>Puts a short element beside or over the one with an index, if that is in a run. A full run is halved first.</summary>
    private bool TryPutIntoRun(long index, ReadOnlySpan<byte> element, bool isBehind, int removed)
    {
        Span<byte> buffer = stackalloc byte[RunDraft.BufferBytes];
        while (element.Length <= ListRun.MaxElementBytes && !keys.IsRefused)
        {
            Item item = items.FindElement(index, out int offset);
            if (!item.IsRun) break;
            var draft = new RunDraft(buffer, item, isBehind ? offset + 1 : offset, removed);
            if (draft.TryAdd(element))
            {
                items.PutRun(item.Key, draft);
                return true;
            }

            SplitBefore(index - offset + (item.Elements / 2));
        }

        return false;
    }

    /// <summary>Makes an element the first one of its item.</summary>
    private void SplitBefore(long index)
    {
        if (keys.IsRefused) return;
        Item item = items.FindElement(index, out int offset);
        if (offset == 0) return;
        byte[] rest = new ListRun(item.Value, offset).CopyRest();
        items.RemoveFromRun(item, offset, item.Elements - offset);
        ListItems.Insert(keys, items, item.Rank + 1, rest, isRun: true);
    }
}
