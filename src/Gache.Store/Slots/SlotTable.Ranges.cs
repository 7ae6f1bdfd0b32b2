using System.IO.Hashing;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Snapshots;

namespace Gache.Store.Slots;

/// <summary>Changes items leaf by leaf. A range is one item, or neighbours in a leaf without large value, long key or expiry.</summary>
internal sealed unsafe partial class SlotTable
{
    /// <summary>True while a snapshot or a backup keeps the old form of each record that changes.</summary>
    public bool IsCaptured => Capture is not null || Backups.Length > 0;

    /// <summary>Returns the number of items in the range that begins at the end of a path.</summary>
    /// <param name="path">The path to an item.</param>
    /// <param name="prefix">The prefix of its collection.</param>
    /// <param name="most">The limit of the result; at least 1.</param>
    public static int RangeAt(in BlockPath path, ReadOnlySpan<byte> prefix, long most)
    {
        const int Alone = BlockRecord.LargeFlag | BlockRecord.ExpiresFlag; // only a large item can have a long key
        if (most == 1 || (path.Record.Flags & Alone) != 0) return 1;
        BlockRecords records = path.Leaf.Records;
        int first = path.IndexAt(0), next = first;
        int end = first + (int)Math.Min(most, path.Leaf.Count - first);
        if (records[end - 1].Key.StartsWith(prefix) && (records.FlagsOf(first, end) & Alone) == 0) return end - first;
        while (next < end && (records[next].Flags & Alone) == 0 && records[next].Key.StartsWith(prefix)) next++;
        return Math.Max(1, next - first);
    }

    /// <summary>Removes the items that <see cref="RangeAt"/> has counted. See <see cref="Remove(ref BlockPath, bool)"/>.</summary>
    public void RemoveRange(ref BlockPath path, int count, bool mayReturn)
    {
        if (count == 1)
        {
            Remove(ref path, mayReturn);
            return;
        }

        (Block leaf, int first) = (path.Leaf, path.IndexAt(0));
        for (int i = IsCaptured ? first + count - 1 : -1; i >= first; i--)
        {
            path.Set(0, leaf, i);
            BeforeChange(path.Slot, leaf[i].Key, in path, newWeight: 0);
        }

        CountRange(leaf, first, count, sign: -1);
        Blocks.RemoveRange(ref path, count, mayReturn);
        Blocks.Settle();
    }

    /// <summary>Inserts a range from a block that is in no tree. The tree must have no key from the first item to the last.</summary>
    [SkipLocalsInit]
    public void InsertRange(Block items)
    {
        using PagerMode waiting = ledger.Pager.Wait(); // the undo log counts on these items already
        int tree = items.Slot;
        BlockRecords records = items.Records;
        if (!Blocks.TryInsertRange(items))
        {
            for (int i = 0; i < items.Count; i++) Set(tree, records[i].Key, ItemKeys.Revision, records[i].Value, isHead: records[i].IsHead);
            return;
        }

        Blocks.Settle();
        Unsafe.SkipInit(out BlockPath missing);
        missing.IsFound = false;
        for (int i = 0; IsCaptured && i < items.Count; i++) BeforeChange(tree, records[i].Key, in missing, Preimages.WeightOf(records[i]));
        CountRange(items, 0, items.Count, sign: 1);
    }

    /// <summary>Returns the sum of the checksums of a range. A hash of bytes that were just written would wait for those writes.</summary>
    [SkipLocalsInit]
    private static UInt128 ChecksumOf(Block leaf, int first, int count)
    {
        BlockRecords records = leaf.Records;
        Span<byte> images = stackalloc byte[BlockSizes.MaxBytes + (count * BlockRecord.HeadBytes)];
        Span<int> ends = stackalloc int[count];
        for (int i = 0, end = 0; i < count; i++) ends[i] = end += records[first + i].WriteImage(images[end..]);
        UInt128 sum = 0;
        for (int i = 0, start = 0; i < count; start = ends[i++]) sum += XxHash128.HashToUInt128(images[start..ends[i]], leaf.Slot);
        return sum;
    }

    /// <summary>Adds a range to the counts and checksums, or subtracts it.</summary>
    private void CountRange(Block leaf, int first, int count, int sign)
    {
        (BlockRecords records, int tree) = (leaf.Records, leaf.Slot);
        if (IsRehearsing)
        {
            ulong sum = 0;
            for (int i = first; i < first + count; i++) sum += records[i].LocalChecksumIn(tree);
            RehearsedChecksum += sum * (ulong)sign;
        }
        else AddChecksum(tree, ChecksumOf(leaf, first, count) * (UInt128)sign);

        BlockRecord last = records[first + count - 1];
        long bytes = sign * (last.Address + last.Length - records[first].Address + (count * Block.IndexBytes));
        slotBytes[(uint)tree % Slot.Count] += bytes;
        RecordBytes += bytes;
        Count(tree, last.Key, sign * count);
        if (!IsCaptured) Version += count; // as BeforeChange does
    }
}
