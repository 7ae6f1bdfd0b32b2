using System.Buffers.Binary;
using Gache.Log.Segments;

namespace Gache.Log.Recovery;

/// <summary>Tells a write that a power failure has torn from a record that was whole, and was damaged later (P4).</summary>
/// <remarks>
/// A disk writes a sector whole or not at all, and records replace only zeros. So a torn record has a sector that is still zero
/// from the record's part to its end.
/// </remarks>
internal static class TornWrite
{
    /// <summary>The smallest unit that a disk writes. Larger sectors are multiples of it.</summary>
    public const int SectorBytes = 512;

    /// <summary>Returns true if the unreadable record at an offset may be torn, or was never begun.</summary>
    public static bool MayBeAt(Segment segment, RecordReader reader, long offset)
    {
        ReadOnlySpan<byte> head = reader.Bytes(offset, RecordFormat.HeadSize);
        if (head.Length < RecordFormat.HeadSize || !head.ContainsAnyExcept((byte)0)) return true;
        uint typeAndLength = BinaryPrimitives.ReadUInt32LittleEndian(head[sizeof(uint)..]);
        long end = offset + RecordFormat.SizeWithBody(Math.Max(1, RecordFormat.BodyLengthOf(typeAndLength)));
        for (long at = offset + RecordFormat.HeadSize; at < end; at += SectorBytes - (at % SectorBytes))
        {
            ReadOnlySpan<byte> rest = reader.Bytes(at, (int)(SectorBytes - (at % SectorBytes)));
            if (!rest.ContainsAnyExcept((byte)0)) return !HasWrongLength(segment, reader, offset, typeAndLength);
        }

        return false;
    }

    /// <summary>A flipped bit in the length can make a whole record reach into the zeros behind it.</summary>
    private static bool HasWrongLength(Segment segment, RecordReader reader, long offset, uint typeAndLength)
    {
        for (uint bit = 1; bit <= RecordFormat.MaxBodyLength; bit <<= 1)
        {
            if ((typeAndLength & bit) == 0) continue;
            byte[] record = reader.Bytes(offset, RecordFormat.SizeWithBody(RecordFormat.BodyLengthOf(typeAndLength ^ bit))).ToArray();
            BinaryPrimitives.WriteUInt32LittleEndian(record.AsSpan(sizeof(uint)), typeAndLength ^ bit);
            if (RecordFormat.IsWhole(segment.RecordSeed, offset, record, out _)) return true;
        }

        return false;
    }
}
