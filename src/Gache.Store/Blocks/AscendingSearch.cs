using Gache.Store.Slots;

namespace Gache.Store.Blocks;

/// <summary>Finds keys in one tree. A key shortly behind the last one costs a few steps. Any other costs a whole search.</summary>
internal sealed class AscendingSearch(SlotTable table, int tree)
{
    private const int MaxSteps = 16;

    private BlockCursor cursor;
    private BlockRecord previous; // the record before that of the cursor
    private long layout = -1; // of the table, when the cursor was placed
    private bool hasPrevious;

    /// <summary>Finds the record of a key.</summary>
    public bool TryFind(ReadOnlySpan<byte> key, out BlockRecord record)
    {
        ulong beginning = BlockSearch.WordOf(key);
        for (int steps = 0; layout == table.Layout && steps < MaxSteps && !cursor.IsAtEnd; steps++)
        {
            BlockRecord next = record = cursor.Record;
            int order = BlockSearch.Compare(next, key, beginning);
            if (order > 0)
            {
                if (hasPrevious && BlockSearch.Compare(previous, key, beginning) < 0) return false;
                break;
            }

            (previous, hasPrevious) = (next, true);
            cursor.MoveNext();
            if (order == 0) return true;
        }

        cursor.SeekFrom(table.Blocks, tree, key);
        (layout, hasPrevious) = (table.Layout, false);
        record = cursor.IsAtEnd ? default : cursor.Record;
        return !cursor.IsAtEnd && record.Key.SequenceEqual(key);
    }
}
