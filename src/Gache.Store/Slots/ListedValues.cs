using Gache.Store.Blocks;
using Gache.Store.Eviction;

namespace Gache.Store.Slots;

/// <summary>Counts the large values of the keys in <c>--overflow</c>. A member below feature level 11 can drop only those.</summary>
/// <remarks>
/// An item does not name its key. So this counts all large values, and subtracts those that the other keys may have.
/// Delete it together with <see cref="Commands.FeatureGates.PagedData"/>.
/// </remarks>
internal sealed class ListedValues
{
    /// <summary>Such a member keeps this much in place of a value, beside its head and its key.</summary>
    private const int StubBytes = 80;

    /// <summary>This much of each item is taken to be no large value. Otherwise a set of ids would count twice.</summary>
    private const int SmallItemBytes = 64;

    /// <summary>The records that one slice passes: less than a millisecond.</summary>
    private const int MaxWork = 4_096;

    private long allBytes;
    private long unlistedBytes;
    private (int Slot, byte[]? After) hand; // the keys up to here are in unlistedBytes

    /// <summary>The listed keys; null for none. After a change, <see cref="Continue"/> must pass all keys.</summary>
    public CacheKeys? Keys
    {
        get;
        set
        {
            if (value?.ToString() != field?.ToString()) (field, unlistedBytes, hand) = (value, 0, default);
        }
    }

    /// <summary>The memory that such a member saves, in bytes. The values of other keys get stubs there, too: an eighth at most.</summary>
    public long Bytes => Keys is null ? 0 : Math.Max(0, allBytes - (unlistedBytes / 8 * 9));

    /// <summary>True if <see cref="Continue"/> has work.</summary>
    public bool IsCounting => Keys is not null && hand.Slot < Slot.Count;

    /// <summary>Counts a record of any tree that has come (1) or gone (-1).</summary>
    public void CountValue(int tree, BlockRecord record, int sign)
    {
        if (!Trees.IsOfIdempotency(tree)) allBytes += sign * SavedBytesOf(record);
    }

    /// <summary>Counts the record of a key that has come (1) or gone (-1).</summary>
    public void CountKey(int slot, BlockRecord record, int sign)
    {
        if (slot < hand.Slot || (slot == hand.Slot && hand.After is { } after && record.Key.SequenceCompareTo(after) <= 0))
            unlistedBytes += sign * UnlistedBytesOf(record);
    }

    /// <summary>Passes the next keys. It may be repeated after any exception.</summary>
    public void Continue(BlockForest blocks)
    {
        var cursor = default(BlockCursor);
        for (int work = 0; work < MaxWork && hand.Slot < Slot.Count; work++, hand = (hand.Slot + 1, null))
        {
            if (blocks.IsEmpty(hand.Slot)) continue;
            if (hand.After is { } after) cursor.SeekBehind(blocks, hand.Slot, after);
            else cursor.SeekFrom(blocks, hand.Slot, []);
            for (; !cursor.IsAtEnd; cursor.MoveNext())
            {
                unlistedBytes += UnlistedBytesOf(cursor.Record);
                hand.After = cursor.Record.Key.ToArray();
                if (++work == MaxWork) return;
            }
        }
    }

    /// <summary>Forgets all records.</summary>
    public void Clear() => (allBytes, unlistedBytes, hand) = (0, 0, default);

    private static long SavedBytesOf(BlockRecord record) =>
        record is { IsLarge: true, IsHead: false, ValueLength: > BlockRecord.InlineBytesMax } ? record.ValueLength - StubBytes : 0;

    private long UnlistedBytesOf(BlockRecord record)
    {
        long itemBytes = record.IsHead ? record.Head.ItemBytes : 0;
        long bytes = itemBytes > BlockRecord.InlineBytesMax ? itemBytes - (record.Head.Count * SmallItemBytes) : SavedBytesOf(record);
        return bytes > 0 && !Keys!.Contains(record.Key) ? bytes : 0;
    }
}
