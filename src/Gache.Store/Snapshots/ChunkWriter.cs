using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Memory;

namespace Gache.Store.Snapshots;

/// <summary>Writes records into one chunk.</summary>
internal ref struct ChunkWriter(Span<byte> chunk)
{
    private readonly Span<byte> chunk = chunk;
    private int position = ChunkFormat.HeadBytes;
    private int continued;
    private int records;

    public readonly bool IsEmpty => position == ChunkFormat.HeadBytes;

    /// <summary>Continues the value that did not fit into the previous chunk.</summary>
    /// <returns>The number of bytes that fitted.</returns>
    public int Continue(LargeBytes value, int written)
    {
        continued = WriteAsMuchAsFits(value.Bytes[written..]);
        return continued;
    }

    /// <summary>Writes a record and returns true if it fits. If a value is large, only the part that fits is written.</summary>
    /// <param name="slot">The record's tree.</param>
    /// <param name="record">The record.</param>
    /// <param name="written">The number of bytes of the value that were written.</param>
    public bool TryAppend(int slot, BlockRecord record, out int written)
    {
        ReadOnlySpan<byte> key = record.Key;
        ReadOnlySpan<byte> value = record.IsLarge ? default : record.Tail;
        written = 0;
        ulong due = record.Due;
        int needed = ChunkFormat.RecordHeadBytes + (due == 0 ? 0 : sizeof(ulong)) + key.Length + (record.IsLarge ? 0 : value.Length);
        if (chunk.Length - position < needed) return false;

        Span<byte> head = chunk.Slice(position, ChunkFormat.RecordHeadBytes);
        BinaryPrimitives.WriteUInt16LittleEndian(head, (ushort)slot);
        int flags = (due == 0 ? 0 : ChunkFormat.ExpiresFlag) | (record.IsHead ? ChunkFormat.HeadFlag : 0);
        BinaryPrimitives.WriteUInt16LittleEndian(head[ChunkFormat.FlagsOffset..], (ushort)flags);
        BinaryPrimitives.WriteUInt16LittleEndian(head[ChunkFormat.KeyLengthOffset..], (ushort)key.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(head[ChunkFormat.RevisionOffset..], record.Revision);
        BinaryPrimitives.WriteUInt32LittleEndian(head[ChunkFormat.ValueLengthOffset..], (uint)record.ValueLength);
        position += head.Length;
        if (due != 0)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(chunk[position..], due);
            position += sizeof(ulong);
        }

        key.CopyTo(chunk[position..]);
        position += key.Length;
        written = WriteAsMuchAsFits(record.PassedValue);
        records++;
        return true;
    }

    /// <summary>Writes the head.</summary>
    /// <returns>The chunk's length in bytes.</returns>
    public readonly int Finish(uint number)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[ChunkFormat.NumberOffset..], number);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[ChunkFormat.ContinuedOffset..], (uint)continued);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[ChunkFormat.RecordsOffset..], (uint)records);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk, Crc32C.Compute(chunk[ChunkFormat.ChecksumBytes..position]));
        return position;
    }

    private int WriteAsMuchAsFits(ReadOnlySpan<byte> bytes)
    {
        int fitting = Math.Min(bytes.Length, chunk.Length - position);
        bytes[..fitting].CopyTo(chunk[position..]);
        position += fitting;
        return fitting;
    }
}
