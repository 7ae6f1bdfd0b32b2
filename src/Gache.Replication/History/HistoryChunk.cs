using System.Buffers;
using System.Buffers.Binary;
using System.IO.Hashing;
using Gache.Store.Changes;

namespace Gache.Replication.History;

/// <summary>A piece of a history: records, one after the other. One thread writes it, and any thread reads it. It is in memory, and later perhaps in
/// the file.</summary>
/// <remarks>Little-endian: kind (1), slot (2), key length (2), value length (4), epoch (8), revision (8), key, value.</remarks>
internal sealed class HistoryChunk
{
    /// <summary>
    /// The kind of a record that says that the slot's owner changed. It takes the place of a <see cref="KeyChangeKind"/>. The record has no key or
    /// value.
    /// </summary>
    public const byte SlotMark = 0x10;

    /// <summary>The kind of a put whose key holds the head of a collection. The record's value is its type and count.</summary>
    /// <remarks>A small document follows them, and so does a string that has no items.</remarks>
    public const byte CollectionPut = 0x11;

    /// <summary>The kind of a change of only the expiry. It has the revision of the change before it, and watches skip it.</summary>
    public const byte Touch = 0x12;

    /// <summary>The kind of a put whose value is a <see cref="Store.Items.ListCopy"/>. Watches get it as an ordinary put.</summary>
    public const byte ListPut = 0x13;

    /// <summary>In the kind: <see cref="HistoryRecord.ContinuesEntry"/>.</summary>
    public const byte ContinuesFlag = 0x80;

    private const int Freed = int.MinValue;

    private readonly HistorySpace space;
    private byte[]? memory;
    private int length;
    private int readers; // readers of the memory; Freed once that is gone
    private ulong hash;
    private volatile bool isStored;
    private volatile bool isGone;
    private volatile bool isLost;

    /// <summary>Creates an empty chunk.</summary>
    /// <param name="space">Provides the chunk's memory.</param>
    /// <param name="capacity">How many bytes the chunk can hold.</param>
    /// <param name="start">Where the chunk begins in the history, in bytes.</param>
    /// <param name="before">The last revision before the chunk's first record.</param>
    public HistoryChunk(HistorySpace space, int capacity, long start, ulong before)
    {
        (this.space, Capacity, Start, Before) = (space, capacity, start, before);
        memory = space.Take(capacity);
    }

    /// <summary>How many bytes the chunk takes, in memory or in the file.</summary>
    public int Capacity { get; }

    /// <summary>Where the chunk begins in the history, in bytes.</summary>
    public long Start { get; }

    /// <summary>The last revision before the chunk's first record.</summary>
    public ulong Before { get; }

    /// <summary>How many bytes are written.</summary>
    public int Length => Volatile.Read(ref length);

    /// <summary>How many more bytes fit.</summary>
    public int Free => Capacity - length;

    /// <summary>True if the chunk is no longer part of the history.</summary>
    public bool IsGone => isGone;

    /// <summary>True if the file did not return the chunk unchanged.</summary>
    public bool IsLost => isLost;

    /// <summary>True if the chunk takes memory.</summary>
    public bool IsInMemory => Volatile.Read(ref readers) >= 0;

    /// <summary>Gets the chunk's bytes. They stay as they are until the lease ends. Returns false if the chunk is lost, or no longer part of the history.</summary>
    public bool TryLease(out HistoryLease lease)
    {
        int seen = Volatile.Read(ref readers);
        while (seen >= 0)
        {
            int found = Interlocked.CompareExchange(ref readers, seen + 1, seen);
            if (found == seen)
            {
                lease = new HistoryLease(this, memory!, isBorrowed: false);
                return true;
            }

            seen = found;
        }

        return TryReadBack(out lease);
    }

    /// <summary>Ends a lease of the memory.</summary>
    public void Release()
    {
        if (Interlocked.Decrement(ref readers) == 0 && (isStored || isGone)) TryFree();
    }

    /// <summary>Records that the chunk is in the file.</summary>
    /// <param name="written">All of the chunk's bytes, under a lease. When the last lease ends, the memory is freed.</param>
    public void Stored(ReadOnlySpan<byte> written)
    {
        hash = XxHash3.HashToUInt64(written);
        isStored = true;
    }

    /// <summary>Takes the chunk out of the history.</summary>
    public void Retire()
    {
        isGone = true;
        TryFree();
    }

    public void Append(byte kind, int slot, ulong epoch, ulong revision, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Span<byte> record = memory.AsSpan(length);
        record[0] = kind;
        BinaryPrimitives.WriteUInt16LittleEndian(record[1..], (ushort)slot);
        BinaryPrimitives.WriteUInt16LittleEndian(record[3..], (ushort)key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(record[5..], value.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(record[9..], epoch);
        BinaryPrimitives.WriteUInt64LittleEndian(record[17..], revision);
        key.CopyTo(record[HistoryRecord.HeadBytes..]);
        value.CopyTo(record[(HistoryRecord.HeadBytes + key.Length)..]);
        Volatile.Write(ref length, length + HistoryRecord.HeadBytes + key.Length + value.Length);
    }

    // A chunk is marked as gone before its place in the file may be written again. So different bytes mean a loss only if the chunk is not gone.
    private bool TryReadBack(out HistoryLease lease)
    {
        lease = default;
        if (!isStored || isGone || isLost || space.File is not { } file) return false;
        byte[] borrowed = ArrayPool<byte>.Shared.Rent(length);
        Span<byte> bytes = borrowed.AsSpan(0, length);
        if (file.TryRead(Start, bytes) && XxHash3.HashToUInt64(bytes) == hash)
        {
            lease = new HistoryLease(this, borrowed, isBorrowed: true);
            return true;
        }

        ArrayPool<byte>.Shared.Return(borrowed);
        if (isGone) return false;
        isLost = true;
        space.NoteLoss();
        return false;
    }

    private void TryFree()
    {
        if (Interlocked.CompareExchange(ref readers, Freed, 0) != 0) return; // the last reader frees it
        space.GiveBack(memory!);
        memory = null;
    }
}

/// <summary>The bytes of a chunk, kept as long as there are readers.</summary>
internal readonly struct HistoryLease(HistoryChunk chunk, byte[] bytes, bool isBorrowed) : IDisposable
{
    /// <summary>Everything that is written by now.</summary>
    public ReadOnlySpan<byte> Bytes => bytes.AsSpan(0, chunk.Length);

    /// <summary>Returns the record at an offset.</summary>
    public HistoryRecord At(int at)
    {
        ReadOnlySpan<byte> head = bytes.AsSpan(at, HistoryRecord.HeadBytes);
        int keyLength = BinaryPrimitives.ReadUInt16LittleEndian(head[3..]);
        int valueLength = BinaryPrimitives.ReadInt32LittleEndian(head[5..]);
        return new HistoryRecord
        {
            Kind = (byte)(head[0] & ~HistoryChunk.ContinuesFlag),
            ContinuesEntry = (head[0] & HistoryChunk.ContinuesFlag) != 0,
            Slot = BinaryPrimitives.ReadUInt16LittleEndian(head[1..]),
            Epoch = BinaryPrimitives.ReadUInt64LittleEndian(head[9..]),
            Revision = BinaryPrimitives.ReadUInt64LittleEndian(head[17..]),
            Key = bytes.AsSpan(at + HistoryRecord.HeadBytes, keyLength),
            Value = bytes.AsSpan(at + HistoryRecord.HeadBytes + keyLength, valueLength),
        };
    }

    public void Dispose()
    {
        if (isBorrowed) ArrayPool<byte>.Shared.Return(bytes);
        else chunk.Release();
    }
}

/// <summary>One record of a history.</summary>
internal readonly ref struct HistoryRecord
{
    public const int HeadBytes = 1 + 2 + 2 + 4 + 8 + 8;

    public byte Kind { get; init; }

    /// <summary>True if the same log entry or group has made the change before this one.</summary>
    public bool ContinuesEntry { get; init; }

    public int Slot { get; init; }

    public ulong Epoch { get; init; }

    public ulong Revision { get; init; }

    public ReadOnlySpan<byte> Key { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    /// <summary>The length of the record in bytes. The next record begins after it.</summary>
    public int Bytes => HeadBytes + Key.Length + Value.Length;
}

/// <summary>The chunks of a history at one moment, the oldest first.</summary>
/// <param name="List">The chunks.</param>
/// <param name="Trimmed">All changes after this revision are in the chunks, unless they came after that moment.</param>
internal sealed record HistoryChunks(HistoryChunk[] List, ulong Trimmed)
{
    /// <summary>Returns the chunks that begin before an offset. The others hold an entry that is being applied.</summary>
    public HistoryChunks Before(long end)
    {
        int count = List.Length;
        while (count > 0 && List[count - 1].Start >= end) count--;
        return count == List.Length ? this : this with { List = List[..count] };
    }

    /// <summary>Returns the chunks after the last one that was lost.</summary>
    /// <param name="top">The last revision.</param>
    public HistoryChunks WithoutLost(ulong top)
    {
        int last = Array.FindLastIndex(List, chunk => chunk.IsLost);
        if (last < 0) return this;
        return new HistoryChunks(List[(last + 1)..], last + 1 < List.Length ? List[last + 1].Before : top);
    }
}
