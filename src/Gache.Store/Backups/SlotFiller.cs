using System.Runtime.InteropServices;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Moves;
using Gache.Store.Slots;

namespace Gache.Store.Backups;

/// <summary>Puts the records of a backup into a table. It writes whole leaves, as the restore of a snapshot does.</summary>
/// <remarks>
/// Backups of earlier versions also have the changes that a slot got while it was copied. From the first record that is out of order,
/// the tree takes its records one by one.
/// </remarks>
internal sealed class SlotFiller(SlotTable table, NativeLedger ledger) : IDisposable
{
    private const int NoTree = -1;

    private readonly LeafWriter leaves = new(table.Blocks);
    private int openTree = NoTree; // lastKey is its greatest key
    private byte[] lastKey = [];

    /// <summary>Adds the next records of a slot.</summary>
    /// <returns>Their highest revision; null if one is not valid. The records before it stay.</returns>
    public ulong? Add(int slot, ReadOnlySpan<byte> records)
    {
        if (table.RecordCountOf(slot) == 0) openTree = NoTree; // the slot may come once more
        scoped ReadOnlySpan<byte> last = lastKey;
        ulong revision = 0;
        try
        {
            while (!records.IsEmpty)
            {
                if (!MovedRecords.TryTake(ref records, slot, out MovedRecord record)) return null;
                bool isLast = record.Tree == openTree ? record.Key.SequenceCompareTo(last) > 0 : table.Blocks.IsEmpty(record.Tree);
                if (isLast && !record.IsRemoved) Append(record);
                else Change(record);
                last = record.Key;
                revision = Math.Max(revision, record.Revision);
            }

            return revision;
        }
        finally
        {
            leaves.EndLeaf();
            lastKey = last.ToArray();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => leaves.Dispose();

    private void Append(in MovedRecord record)
    {
        openTree = record.Tree;
        ushort flags = record.IsHead ? BlockRecord.HeadFlag : default;
        if (record.Key.Length + record.Value.Length <= BlockRecord.InlineBytesMax)
        {
            table.Append(leaves, openTree, new RecordDraft(record.Key, flags, record.Revision, record.Value, record.Due));
            return;
        }

        LargeBytes large = LargeBytes.Allocate(openTree, record.Key, record.Value.Length, ledger);
        record.Value.CopyTo(large.Bytes);
        large.Seal();
        nint address = large.Address;
        ReadOnlySpan<byte> tail = MemoryMarshal.AsBytes(new ReadOnlySpan<nint>(in address));
        flags |= BlockRecord.LargeFlag;
        table.Append(leaves, openTree, new RecordDraft(record.Key, flags, record.Revision, tail, record.Due));
    }

    private void Change(in MovedRecord record)
    {
        leaves.EndLeaf();
        openTree = NoTree;
        if (record.IsRemoved) table.Remove(record.Tree, record.Key);
        else table.Set(record.Tree, record.Key, record.Revision, record.Value, record.Due, record.IsHead);
    }
}
