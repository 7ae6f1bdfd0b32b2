using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>New records of keys that a rehearsal stores only if it may read them again. That saves the change and its undo.</summary>
/// <remarks>
/// A command may defer the record of its only key. Any search for a key in that command stores it (<see cref="BlockForest.BeforeKeys"/>).
/// A later command has the records that it may reach stored before it begins, because a change moves the bytes that a command holds.
/// </remarks>
internal sealed unsafe class DeferredKeys(SlotTable table, UndoLog undo, CatchUpTime catchUp)
{
    /// <summary>As much as a place can address. Any later command may have to store all at once, in a few milliseconds.</summary>
    private const int MaxBytes = ushort.MaxValue * sizeof(long);

    /// <summary>A place takes one record in a rehearsal. So a busy key is deferred only once.</summary>
    private const int Places = 4_096;

    private readonly byte[] records = GC.AllocateUninitializedArray<byte>(MaxBytes, pinned: true); // each behind its head
    private readonly ushort[] places = new ushort[Places]; // by the hashes of the keys: one more than the offset, in words
    private int length;
    private int checkedLength; // no record before it waits
    private int waiting; // the records of earlier commands that are not stored
    private Head* present;

    /// <summary>True if the table lacks a change of an earlier command.</summary>
    public bool AreWaiting => waiting > 0;

    /// <summary>The record that the present command has deferred; null if there is none. A removal is an absent one.</summary>
    public BlockRecord? Present => present is null ? null : RecordOf(present);

    private Action StoringPresent => field ??= StorePresent;

    /// <summary>Returns the place for a record; null if it is large, if its place is taken, or if there is no space.</summary>
    public int? FindPlace(int slot, in RecordDraft draft)
    {
        if (draft.Key.Length > StoreLimits.MaxKeyBytes || draft.Key.Length + draft.Tail.Length > BlockRecord.InlineBytesMax) return null;
        int place = PlaceOf(draft.Key);
        return places[place] == 0 && length + BytesOf(draft.LengthIn(slot, level: 0)) <= MaxBytes ? place : null;
    }

    /// <summary>Defers the present command's only record, at the place that <see cref="FindPlace"/> has returned.</summary>
    public void Add(int place, int slot, in RecordDraft draft)
    {
        int recordBytes = draft.LengthIn(slot, level: 0);
        present = HeadAt(length);
        *present = new Head((ushort)place, (ushort)slot, (ushort)recordBytes, IsWaiting: false);
        RecordOf(present).Write(draft, table.Blocks.LongKeys);
        places[place] = (ushort)((length / sizeof(long)) + 1);
        length += BytesOf(recordBytes);
        table.NoteDeferredChange();
        table.Blocks.BeforeKeys = StoringPresent;
    }

    /// <summary>Stores the record of one key for the next command, or all records if the key is empty.</summary>
    public void StoreFor(ReadOnlySpan<byte> onlyKey)
    {
        if (waiting == 0) return;
        if (onlyKey.IsEmpty)
        {
            long began = catchUp.OwnNow;
            for (; checkedLength < length; checkedLength += BytesOf(HeadAt(checkedLength)->Length)) StoreIfWaiting(HeadAt(checkedLength));
            catchUp.LeaveOutSince(began);
        }
        else if (places[PlaceOf(onlyKey)] is > 0 and var word) StoreIfWaiting(HeadAt((word - 1) * sizeof(long)));
    }

    /// <summary>Ends the present command. Call this before a refused one is undone.</summary>
    public void EndCommand(bool isRefused)
    {
        if (present is null) return;
        present->IsWaiting = !isRefused;
        if (!isRefused) waiting++;
        ForgetPresent();
    }

    /// <summary>Forgets all records. The undo log has those that were stored.</summary>
    public void Clear()
    {
        for (int at = 0; at < length; at += BytesOf(HeadAt(at)->Length)) places[HeadAt(at)->Place] = 0;
        (length, checkedLength, waiting) = (0, 0, 0);
        ForgetPresent();
    }

    private static int PlaceOf(ReadOnlySpan<byte> key) => (int)(Crc32C.Compute(key) % Places);

    private static int BytesOf(int recordBytes) => (sizeof(Head) + recordBytes + sizeof(long) - 1) & -sizeof(long);

    private static BlockRecord RecordOf(Head* head) => new((byte*)(head + 1), head->Length, BlockRecord.HeadBytes);

    private Head* HeadAt(int offset) => (Head*)Marshal.UnsafeAddrOfPinnedArrayElement(records, offset);

    private void ForgetPresent()
    {
        present = null;
        table.Blocks.BeforeKeys = null;
    }

    private void StorePresent()
    {
        Head* head = present;
        ForgetPresent();
        Store(head);
    }

    private void StoreIfWaiting(Head* head)
    {
        if (!head->IsWaiting) return;
        head->IsWaiting = false;
        waiting--;
        Store(head);
    }

    private void Store(Head* head)
    {
        BlockRecord record = RecordOf(head);
        undo.Keep(head->Slot, record.Key);
        table.Store(head->Slot, new RecordDraft(record.Key, record.Flags, record.Revision, record.Tail, record.Due));
    }

    private record struct Head(ushort Place, ushort Slot, ushort Length, bool IsWaiting);
}
