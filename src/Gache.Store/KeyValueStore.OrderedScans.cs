using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>Pages in key order. They merge the trees of the slots, so that writes need no second index.</summary>
public sealed partial class KeyValueStore
{
    private static readonly Comparer<BlockRecord> LeastKeyFirst =
        Comparer<BlockRecord>.Create(static (one, other) => one.Key.SequenceCompareTo(other.Key));

    private static readonly Comparer<BlockRecord> GreatestKeyFirst =
        Comparer<BlockRecord>.Create(static (one, other) => other.Key.SequenceCompareTo(one.Key));

    /// <summary>Reads the least keys of as many wanted slots as <see cref="ScanQuery.MaxBlocksOfPage"/> allows.</summary>
    /// <param name="query">The keys to read.</param>
    /// <param name="now">The present, for <see cref="OrderedQuery.WithExpiry"/>.</param>
    public OrderedPage Scan(OrderedQuery query, Moment now = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        var read = new SlotSet();
        PriorityQueue<int, BlockRecord> next = FindLeastSlots(query, read, out BlockRecord? leftOut);
        if (Pager.IsInUse) LoadLeastKeys(query, next);
        var details = new KeyDetails(query.WithValues, query.MaxPackedBytes, query.WithExpiry ? now : null);
        var keys = new List<ScannedKey>(next.Count);
        int bytes = 0;
        int passedLeft = ScanQuery.MaxPassedKeys;
        long lastWork = PackingWork + MaxPackingWork;
        BlockRecord last = default;
        var cursor = default(BlockCursor);
        while (next.TryDequeue(out int slot, out BlockRecord record))
        {
            bool isFull = keys.Count == query.MaxKeys || (bytes >= query.MaxBytes && keys.Count > 0) || PackingWork >= lastWork;
            if (isFull || passedLeft == 0 || (leftOut is { } limit && LeastKeyFirst.Compare(record, limit) > 0))
                return new OrderedPage(keys, read, last.Key.ToArray());

            if (query.WithValues && record.IsCold && Pager.Refuses) LoadValues(record, next, query.MaxBytes - bytes);
            last = record;
            if (IsHidden(slot, record))
            {
                passedLeft--;
            }
            else
            {
                keys.Add(Describe(slot, record, details));
                bytes += keys[^1].Bytes;
            }

            cursor.SeekBehind(table.Blocks, slot, record.Key);
            if (FindMatch(ref cursor, slot, query.Prefix.Span) && IsWanted(cursor.Record, query)) next.Enqueue(slot, cursor.Record);
        }

        return new OrderedPage(keys, read, leftOut is null ? default : last.Key.ToArray());
    }

    /// <summary>Returns the slots whose first wanted keys are the least, one slot for each key of a page.</summary>
    /// <param name="query">The keys to read.</param>
    /// <param name="read">Gets the slots that were searched.</param>
    /// <param name="leftOut">The least wanted record of the other slots, or null. The page must end before it.</param>
    private PriorityQueue<int, BlockRecord> FindLeastSlots(OrderedQuery query, SlotSet read, out BlockRecord? leftOut)
    {
        bool continues = !query.After.IsEmpty && query.After.Span.SequenceCompareTo(query.Prefix.Span) >= 0;
        ReadOnlyMemory<byte> start = continues ? (byte[])[.. query.After.Span, 0] : query.Prefix;
        var firsts = new FirstRecords(table.Blocks, start, Slot.Count - 1);
        var least = new PriorityQueue<int, BlockRecord>(GreatestKeyFirst);
        int matches = 0; // each is about as much work as a block
        int end = table.Blocks.ColdBytes == 0 ? Slot.Count : LoadFirstKeys(query, start.Span);
        for (int slot = 0; slot < end && firsts.SearchedBlocks + matches < ScanQuery.MaxBlocksOfPage; slot++)
        {
            if (!query.Slots.Contains(slot) || !MayScan(slot, query.Without)) continue;
            read.Add(slot);
            if (SparesRead(slot, query.Prefix.Span)) continue;
            if (!firsts.TryFind(slot, out BlockRecord first) || HasOnlyFlushedKeys(slot, query.Prefix.Span)) continue;
            if (ReservedKeys.IsReserved(first.Key) && !TryPassReserved(slot, query.Prefix.Span, ref first)) continue;
            if (!IsWanted(first, query)) continue;
            matches++;
            if (least.Count <= query.MaxKeys) least.Enqueue(slot, first);
            else least.EnqueueDequeue(slot, first);
        }

        ScanWork += firsts.SearchedBlocks + matches;
        leftOut = least.Count > query.MaxKeys && least.TryDequeue(out _, out BlockRecord greatest) ? greatest : null;
        return new PriorityQueue<int, BlockRecord>(least.UnorderedItems, LeastKeyFirst);
    }

    /// <summary>Loads the first wanted keys of as many slots as one slice may read. Returns the slot behind them.</summary>
    /// <exception cref="ColdDataException">Searches must refuse, and a read is not done.</exception>
    private int LoadFirstKeys(OrderedQuery query, ReadOnlySpan<byte> start)
    {
        PageJob? awaited = null;
        int slot = 0;
        for (int left = WalkAhead.SliceTrees; left > 0 && (slot = table.Blocks.NextFilled(slot, Slot.Count)) < Slot.Count; slot++)
        {
            if (!query.Slots.Contains(slot) || !MayScan(slot, query.Without) || SparesRead(slot, query.Prefix.Span)) continue;
            var ahead = new WalkAhead(records: 2, WalkAhead.SliceBytes, withValues: false, isGuess: false);
            ahead.Loads.Awaited = awaited;
            LoadMatches(slot, start, query.Prefix.Span, ref ahead);
            (awaited, left) = (ahead.Loads.Awaited, left - 1);
        }

        if (Pager.Refuses) ColdDataException.ThrowIfAwaited(awaited);
        return slot;
    }

    /// <summary>Loads about the keys that a page takes from each of its slots, and their values.</summary>
    /// <exception cref="ColdDataException">Searches must refuse, and a read is not done.</exception>
    private void LoadLeastKeys(OrderedQuery query, PriorityQueue<int, BlockRecord> slots)
    {
        PageJob? awaited = null;
        int shares = Math.Max(slots.Count, query.Until.IsEmpty ? 1 : WalkAhead.SliceTrees); // after a full page, few further keys are less
        (long records, long bytes) = (2 + (2L * query.MaxKeys / shares), 2 * WalkAhead.SliceBytes / shares);
        foreach ((int slot, BlockRecord first) in slots.UnorderedItems)
        {
            if (query.WithValues && first.ValueLength > bytes) continue; // the page ends after a few of these
            var ahead = new WalkAhead(records, bytes, query.WithValues, isGuess: false);
            ahead.Loads.Awaited = awaited;
            ahead.Add(table.Blocks, slot, first.Key, query.Prefix.Span);
            awaited = ahead.Loads.Awaited;
        }

        if (Pager.Refuses) ColdDataException.ThrowIfAwaited(awaited);
    }

    /// <summary>Begins to read the next large values of a page, in its order.</summary>
    /// <exception cref="ColdDataException">A read is not done.</exception>
    private void LoadValues(BlockRecord record, PriorityQueue<int, BlockRecord> next, long bytes)
    {
        var loads = new Loads(isGuess: false);
        Pager.Values.Load(record, ref loads);
        if (loads.Awaited is null) return;
        for (bytes -= record.ValueLength; bytes > 0 && next.TryDequeue(out _, out record); bytes -= record.ValueLength)
            Pager.Values.Load(record, ref loads);

        throw new ColdDataException(loads.Awaited!, isOfValue: true);
    }

    /// <summary>Moves from a reserved record to the first one that a prefix matches. Returns false if the slot has none.</summary>
    private bool TryPassReserved(int slot, ReadOnlySpan<byte> prefix, ref BlockRecord record)
    {
        var cursor = default(BlockCursor);
        cursor.SeekFrom(table.Blocks, slot, record.Key);
        if (!FindMatch(ref cursor, slot, prefix)) return false;
        record = cursor.Record;
        return true;
    }

    private static bool IsWanted(BlockRecord record, OrderedQuery query) =>
        record.Key.StartsWith(query.Prefix.Span) && (query.Until.IsEmpty || record.Key.SequenceCompareTo(query.Until.Span) <= 0);
}
