using Gache.Store.Blocks;
using Gache.Store.Items;

namespace Gache.Store.Effects;

/// <summary>The limits of writes to the keys that search indexes take.</summary>
public sealed partial class Rehearsal
{
    private uint? droppedIndex; // by the present command

    /// <summary>The limits; null if the store has no index.</summary>
    public IndexedWrites? Indexed { get; set; }

    /// <summary>The bytes by which the commands since <see cref="Begin"/> have grown indexed keys.</summary>
    public long IndexedGrowthBytes { get; private set; }

    /// <summary>True if the last command got <see cref="CommandEnd.EntryFull"/> because it must wait for the indexes.</summary>
    public bool WaitsForIndexes { get; private set; }

    /// <summary>Notes that the present command is a slice of <c>FT.DROPINDEX DD</c>, so that members log a restore point.</summary>
    /// <param name="index">A hash of the index's name. It is short, because the high bits of a receipt's number are flags.</param>
    public void NoteDroppedIndex(uint index) => droppedIndex = index;

    private void MarkDroppedIndex(bool hasChanged)
    {
        if (droppedIndex is { } index && hasChanged && ReceiptCapacity >= reservedBytes)
            AddReceipt(new ReceiptId(ReceiptId.OfDroppedIndex, index), []);
        droppedIndex = null;
    }

    /// <summary>Returns the memory of a key with its items, but without its expiry; 0 if no index takes it.</summary>
    private long IndexedBytesOf(ReadOnlySpan<byte> key, BlockRecord record) =>
        Indexed is null || !Store.Indexes!.Cover(key, KeyValueStore.KindOf(record)) ? 0
        : key.Length + record.ValueLength + (record.IsHead ? CollectionHead.Parse(record.Value).ItemBytes : 0);

    /// <summary>Refuses the present command if it changes indexed values that it may not change now. An expiry is no such change.</summary>
    private void AdmitToIndexes(IndexedWrites limits)
    {
        long oldBytes = 0, newBytes = 0;
        foreach ((ReadOnlyMemory<byte> key, ChangedKey change) in changed)
        {
            if (change.ValueBytes is null) continue;
            oldBytes += change.OldIndexedBytes;
            if (table.Blocks.TryFind(change.Slot, key.Span, out BlockRecord now)) newBytes += IndexedBytesOf(key.Span, now);
        }

        if (IsRefused || oldBytes + newBytes == 0) return;
        WaitsForIndexes = !IsLong && IndexedGrowthBytes >= limits.BatchBytes;
        if (WaitsForIndexes) Refuse(CommandEnd.EntryFull);
        else if (newBytes - oldBytes > limits.MaxGrowthBytes) Refuse(CommandEnd.NoIndexSpace);
        else IndexedGrowthBytes += Math.Max(0, newBytes - oldBytes);
    }
}

/// <summary>The limits of a batch of writes to indexed keys.</summary>
/// <param name="BatchBytes">Further writes wait once the batch has grown such keys by this much. With 0, all of them wait.</param>
/// <param name="MaxGrowthBytes">A write that grows such keys by more is refused.</param>
public readonly record struct IndexedWrites(long BatchBytes, long MaxGrowthBytes);
