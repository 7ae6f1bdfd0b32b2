using System.IO.Hashing;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Overflow;
using Gache.Store.Slots;

namespace Gache.Store.Snapshots;

/// <summary>Captures the state at one index, in slices, while the store continues to change.</summary>
/// <remarks>
/// Call this on the thread that owns the store. The capture walks the records in order of (tree, key). If a record changes before its turn, the old
/// record is kept. Apply never waits for a capture. When <see cref="IsFull"/> is true, a leader stops proposing and a follower abandons the capture.
/// At twice the limit the capture abandons itself. Removed records do not count for this limit, because they take no new memory.
/// </remarks>
public sealed class SnapshotCapture
{
    /// <summary>The default limit for kept old records, in bytes.</summary>
    public const long DefaultPreimageBytesMax = 64 * 1024 * 1024;

    /// <summary>The smallest chunk. It can hold any record whose value is not large, and a key of half its size.</summary>
    public const int MinChunkBytes = 8 * 1024;

    /// <summary>The chunk size of snapshot files.</summary>
    public const int ChunkBytes = 256 * 1024;

    /// <summary>The bytes of a full chunk after its head. The offset of a cold value in a snapshot counts only these.</summary>
    public const int RecordBytesOfChunk = ChunkBytes - ChunkFormat.HeadBytes;

    private const int RecordsASlice = 4_096; // about half a millisecond; this limit counts when most records are absent or tiny

    private readonly SlotTable table;
    private readonly NativeLedger ledger;
    private readonly Preimages preimages;
    private readonly long preimageBytesMax;
    private readonly byte[] lastKey = new byte[StoreLimits.MaxLongKeyBytes];
    private int lastKeyLength;
    private int slot;
    private uint chunks;
    private nint unfinished; // a stub if the value was cold at its first part: all its parts are then read from disk
    private int unfinishedWritten;
    private XxHash128? hashOfCold;
    private ColdReads? gaps; // of the present chunk

    internal SnapshotCapture(SnapshotHead head, SlotTable table, NativeLedger ledger, long preimageBytesMax)
    {
        Head = head;
        this.table = table;
        this.ledger = ledger;
        this.preimageBytesMax = preimageBytesMax;
        preimages = new Preimages(ledger);
    }

    /// <summary>The description of the captured state.</summary>
    public SnapshotHead Head { get; }

    /// <summary>The size of the kept old records, in bytes.</summary>
    public long PreimageBytes => preimages.Bytes;

    /// <summary>True if the copies have reached their limit. Propose nothing until this is false again, or abandon the capture.</summary>
    public bool IsFull => preimages.CopyBytes >= preimageBytesMax;

    /// <summary>True if all old records, with the removed ones, have reached that limit. They may fill the store.</summary>
    public bool KeepsMuch => PreimageBytes >= preimageBytesMax;

    /// <summary>True if the kept old records have reached a quarter of the limit. Continue without pauses.</summary>
    public bool IsFilling => PreimageBytes >= preimageBytesMax / 4;

    /// <summary>True if the whole state is captured.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>
    /// True if the capture was abandoned: by its owner, by <see cref="KeyValueStore.Clear"/>, or by itself at twice its limit. The next call of <see cref="Abandon"/>,
    /// <see cref="Fill(Span{byte})"/> or <see cref="KeyValueStore.BeginSnapshot"/> then frees its memory.
    /// </summary>
    public bool IsAbandoned { get; private set; }

    internal long PreimageBlockBytes => preimages.Records.UsedBytes;

    private ReadOnlySpan<byte> LastKey => lastKey.AsSpan(0, lastKeyLength);

    /// <summary>Reads the cold values that a chunk lacks. Any thread may do so, for one chunk after the other.</summary>
    /// <exception cref="ColdValueException">A value cannot be read. Abandon the snapshot.</exception>
    public static void Complete(Span<byte> chunk, ColdReads? gaps)
    {
        if (gaps is null) return;
        gaps.Fill(chunk);
        ChunkWriter.Seal(chunk);
    }

    /// <summary>Writes the next chunk as <see cref="Fill(Span{byte}, out ColdReads?)"/> does, and waits for its cold values.</summary>
    public int Fill(Span<byte> chunk)
    {
        int length = Fill(chunk, out ColdReads? cold);
        Complete(chunk[..length], cold);
        return length;
    }

    /// <summary>Writes the next chunk. The work of one call is limited, whatever the state is.</summary>
    /// <param name="chunk">
    /// The buffer, at least <see cref="MinChunkBytes"/> long. Snapshot files use <see cref="ChunkBytes"/>. A large value that does not fit continues in the next chunk.
    /// </param>
    /// <param name="cold">The values that are only on disk, or null. Pass them to <see cref="Complete"/>.</param>
    /// <returns>The chunk's length in bytes, or 0 if this call made none. Call again unless <see cref="IsComplete"/> or <see cref="IsAbandoned"/> is true.</returns>
    public int Fill(Span<byte> chunk, out ColdReads? cold)
    {
        cold = null;
        ArgumentOutOfRangeException.ThrowIfLessThan(chunk.Length, MinChunkBytes, nameof(chunk));
        if (IsAbandoned) Abandon();
        if (IsComplete || IsAbandoned) return 0;

        var writer = new ChunkWriter(chunk);
        ContinueValue(ref writer);
        int firstSlot = slot;
        if (unfinished == 0) WriteRecords(ref writer);
        for (int passed = firstSlot; passed < slot; passed++) preimages.ForgetUpTo(passed, default);
        if (slot < Trees.Count && lastKeyLength > 0) preimages.ForgetUpTo(slot, LastKey);

        if (slot == Trees.Count && unfinished == 0)
        {
            IsComplete = true;
            Detach();
        }

        (cold, gaps) = (gaps, null);
        return writer.IsEmpty ? 0 : writer.Finish(chunks++);
    }

    /// <summary>Abandons the capture and frees its memory. Does nothing if it is complete or already freed.</summary>
    public void Abandon()
    {
        if (table.Capture != this) return;
        IsAbandoned = true;
        Detach();
    }

    /// <summary>Keeps a record that is about to change, if it is not captured yet.</summary>
    internal void BeforeChange(int changedSlot, ReadOnlySpan<byte> key, in BlockPath present, long newWeight)
    {
        if (IsAbandoned || changedSlot < slot || (changedSlot == slot && key.SequenceCompareTo(LastKey) <= 0)) return;

        preimages.Keep(changedSlot, key, in present, newWeight);

        // Only mark the capture here: apply has no time to free so much memory, which takes milliseconds.
        if (preimages.CopyBytes / 2 >= preimageBytesMax) IsAbandoned = true;
    }

    private void ContinueValue(ref ChunkWriter writer)
    {
        if (unfinished == 0) return;

        var value = new LargeBytes(unfinished);
        int written = writer.Continue(value, unfinishedWritten);
        if (value.IsStub) AddGap(value, unfinishedWritten, writer.Position, written);
        unfinishedWritten += written;
        if (unfinishedWritten == value.Length) ReleaseUnfinished();
    }

    private void WriteRecords(ref ChunkWriter writer)
    {
        var present = default(BlockCursor);
        var old = default(BlockCursor);
        int left = RecordsASlice;
        for (; slot < Trees.Count; slot++, lastKeyLength = 0)
        {
            if (table.Blocks.IsEmpty(slot) && preimages.Records.IsEmpty(slot)) continue;

            present.SeekBehind(table.Blocks, slot, LastKey);
            old.SeekBehind(preimages.Records, slot, LastKey);
            while (!present.IsAtEnd || !old.IsAtEnd)
            {
                if (left-- == 0) return;
                int order = present.IsAtEnd ? 1 : old.IsAtEnd ? -1 : present.Record.Key.SequenceCompareTo(old.Record.Key);
                BlockRecord record = order < 0 ? present.Record : old.Record;
                if (!record.IsAbsent && !TryWrite(ref writer, record, isPresent: order < 0)) return;

                record.Key.CopyTo(lastKey);
                lastKeyLength = record.Key.Length;
                if (unfinished != 0) return;
                if (order <= 0) present.MoveNext();
                if (order >= 0) old.MoveNext();
            }
        }
    }

    private bool TryWrite(ref ChunkWriter writer, BlockRecord record, bool isPresent)
    {
        bool fits = writer.TryAppend(slot, record, out int written);
        Primitives.Invariant.Holds(fits || !writer.IsEmpty, "a chunk is too small for a key");
        if (!fits) return false;
        if (record.Flags == 0) return true;

        table.Cold.Capture(slot, record, isPresent, ChunkFormat.OffsetOf(chunks, writer.Position - written));
        if (record.IsCold) AddGap(record.Large, skipped: 0, writer.Position, written);
        if (record.IsLarge && written < record.Large.Length)
        {
            // The key may change before the next chunk, so keep a reference to its value until it is written.
            LargeBytes value = record.IsCold ? record.Large : record.Large.Resident;
            value.AddReference();
            unfinished = value.Address;
            unfinishedWritten = written;
        }

        return true;
    }

    private void AddGap(LargeBytes stub, int skipped, int end, int length) =>
        (gaps ??= new ColdReads(hashOfCold ??= new())).Add(stub, skipped, end - length, length);

    private void ReleaseUnfinished()
    {
        if (unfinished != 0) new LargeBytes(unfinished).Release(ledger);
        unfinished = 0;
    }

    private void Detach()
    {
        ReleaseUnfinished();
        preimages.Clear();
        table.Capture = null;
    }
}
