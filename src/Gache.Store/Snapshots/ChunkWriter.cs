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

    /// <summary>The number of bytes so far.</summary>
    public readonly int Position => position;

    /// <summary>Writes the checksum of a whole chunk.</summary>
    public static void Seal(Span<byte> chunk) =>
        BinaryPrimitives.WriteUInt32LittleEndian(chunk, Crc32C.Compute(chunk[ChunkFormat.ChecksumBytes..]));

    /// <summary>Continues the value that did not fit into the previous chunk. A stub only leaves a gap.</summary>
    /// <returns>The number of bytes that fitted.</returns>
    public int Continue(LargeBytes value, int written)
    {
        continued = value.IsStub ? Skip(value.Length - written) : WriteAsMuchAsFits(value.Bytes[written..]);
        return continued;
    }

    /// <summary>Writes a record and returns true if it fits. If a value is large, only the part that fits is written.</summary>
    /// <remarks>A cold value only leaves a gap.</remarks>
    /// <param name="slot">The record's tree.</param>
    /// <param name="record">The record.</param>
    /// <param name="written">The number of bytes of the value that were written.</param>
    public bool TryAppend(int slot, BlockRecord record, out int written)
    {
        ReadOnlySpan<byte> key = record.Key;
        ReadOnlySpan<byte> value = record.ResidentValue;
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
        written = record.IsCold ? Skip(record.ValueLength) : WriteAsMuchAsFits(value);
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
        Seal(chunk[..position]);
        return position;
    }

    private int WriteAsMuchAsFits(ReadOnlySpan<byte> bytes)
    {
        int fitting = Skip(bytes.Length);
        bytes[..fitting].CopyTo(chunk[(position - fitting)..]);
        return fitting;
    }

    private int Skip(int bytes)
    {
        int fitting = Math.Min(bytes, chunk.Length - position);
        position += fitting;
        return fitting;
    }
}
