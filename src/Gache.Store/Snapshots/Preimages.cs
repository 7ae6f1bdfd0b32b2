using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Memory;

namespace Gache.Store.Snapshots;

/// <summary>The old records of keys that changed after a snapshot started and before it captured them. They are in byte order within a slot.</summary>
/// <remarks>
/// Single records are kept, not whole blocks. Otherwise a random write of 100 bytes would keep 4 KiB, and blocks could not split, merge or move without regard to the
/// snapshot. A key that did not exist is kept as absent.
/// </remarks>
internal sealed class Preimages(NativeLedger ledger)
{
    private const int RecordOverheadBytes = 16;

    private long largeValues;
    private long largeBytes;
    private long keptWeight; // of the old records
    private long copiedWeight; // of the records that have taken their places in the store

    /// <summary>The old records.</summary>
    public BlockForest Records { get; } = new(ledger, isPaged: true);

    /// <summary>The size of the kept records, in bytes. It includes large values that perhaps only the snapshot still needs.</summary>
    public long Bytes => Records.UsedBytes + Math.Max(0, largeBytes);

    /// <summary>The part of <see cref="Bytes"/> that is new memory. A removed record only keeps the memory that it had.</summary>
    public long CopyBytes => copiedWeight >= keptWeight ? Bytes : (long)(Bytes * ((double)copiedWeight / keptWeight));

    /// <summary>Returns the approximate memory of a record, in bytes.</summary>
    public static long WeightOf(in RecordDraft draft) =>
        WeightOf(draft.Key, (draft.Flags & BlockRecord.LargeFlag) == 0 ? draft.Tail.Length : LargeBytesOf(draft));

    /// <inheritdoc cref="WeightOf(in RecordDraft)"/>
    public static long WeightOf(BlockRecord record) =>
        WeightOf(record.Key, record.IsLarge ? record.Large.Length : record.Tail.Length);

    /// <summary>Keeps the record at <paramref name="present"/>, unless an old record of the key is already kept.</summary>
    /// <param name="slot">The tree of the record.</param>
    /// <param name="key">The key of the record.</param>
    /// <param name="present">The place of the record, which may be missing.</param>
    /// <param name="newWeight">The weight of the record after the change; 0 for a removal.</param>
    [SkipLocalsInit]
    public void Keep(int slot, ReadOnlySpan<byte> key, in BlockPath present, long newWeight)
    {
        Unsafe.SkipInit(out BlockPath path);
        Records.Seek(slot, key, ref path);
        long weight = present.IsFound ? WeightOf(present.Record) : 0;
        if (path.IsFound)
        {
            // Every later change counts, because a pop may first shorten a record of several items, and remove it only later.
            if (!path.Record.IsAbsent) copiedWeight = Math.Max(0, copiedWeight + newWeight - weight);
            return;
        }

        keptWeight += present.IsFound ? weight : WeightOf(key, 0);
        copiedWeight += present.IsFound ? newWeight : WeightOf(key, 0);
        if (present.IsFound)
        {
            BlockRecord old = present.Record;
            if (old.IsLarge)
            {
                old.Large.AddReference();
                (largeValues, largeBytes) = (largeValues + 1, largeBytes + OutsideBytesOf(old));
            }

            Records.Put(ref path, new RecordDraft(key, old.Flags, old.Revision, old.Tail, old.Due));
        }
        else Records.Put(ref path, new RecordDraft(key, BlockRecord.AbsentFlag, 0, default));

        Records.Settle();
    }

    /// <summary>Removes the slot's records up to <paramref name="lastKey"/>, because they are captured. An empty key removes all of them.</summary>
    [SkipLocalsInit]
    public void ForgetUpTo(int slot, ReadOnlySpan<byte> lastKey)
    {
        Unsafe.SkipInit(out BlockPath path);
        while (!Records.IsEmpty(slot))
        {
            Records.Seek(slot, default, ref path);
            BlockRecord first = path.Record;
            if (!lastKey.IsEmpty && first.Key.SequenceCompareTo(lastKey) > 0) return;

            // The end of any old record frees memory, so it makes up for copies.
            long weight = WeightOf(first);
            (keptWeight, copiedWeight) = (keptWeight - weight, Math.Max(0, Math.Min(copiedWeight, keptWeight) - weight));
            if (first.IsLarge)
            {
                (largeValues, largeBytes) = (largeValues - 1, largeBytes - OutsideBytesOf(first));
                first.Large.Release(ledger); // it may hold the key, which the removal does not read
            }

            Records.Remove(ref path);
            Records.Settle();
        }
    }

    public void Clear()
    {
        if (largeValues > 0) Records.ReleaseLargeValues(ledger);
        Records.Clear();
        (largeValues, largeBytes, keptWeight, copiedWeight) = (0, 0, 0, 0);
    }

    private static long WeightOf(ReadOnlySpan<byte> key, int valueBytes) => (long)RecordOverheadBytes + key.Length + valueBytes;

    private static long OutsideBytesOf(BlockRecord large) => LargeBytes.SizeOf(large.OutsideBytes);

    private static int LargeBytesOf(in RecordDraft draft) => new LargeBytes(MemoryMarshal.Read<nint>(draft.Tail)).Length;
}
