using Gache.Store.Slots;

namespace Gache.Store.Snapshots;

/// <summary>The format of a snapshot's chunks.</summary>
/// <remarks>
/// All numbers are little-endian. Head: CRC-32C of everything after it (4 bytes), number of the chunk from 0 (4), number of bytes at the start that continue the last
/// value of the previous chunk (4), number of records that start in this chunk (4).
/// Record: tree (2), flags (2), key length (2), revision (8), value length (4), expiry time in the slot's time if the flag is set (8), key,
/// value.
/// <see cref="Trees"/> has the numbers of the trees. Records are in order of (tree, key).
/// Only a large value can continue in the next chunk.
/// </remarks>
internal static class ChunkFormat
{
    public const int ChecksumBytes = sizeof(uint);
    public const int NumberOffset = ChecksumBytes;
    public const int ContinuedOffset = NumberOffset + sizeof(uint);
    public const int RecordsOffset = ContinuedOffset + sizeof(uint);
    public const int HeadBytes = RecordsOffset + sizeof(uint);

    /// <summary>The record expires.</summary>
    public const ushort ExpiresFlag = 1;

    /// <summary>The record is the head of a collection.</summary>
    public const ushort HeadFlag = 2;

    public const int FlagsOffset = sizeof(ushort);
    public const int KeyLengthOffset = FlagsOffset + sizeof(ushort);
    public const int RevisionOffset = KeyLengthOffset + sizeof(ushort);
    public const int ValueLengthOffset = RevisionOffset + sizeof(ulong);
    public const int RecordHeadBytes = ValueLengthOffset + sizeof(uint);
}
