using System.Buffers.Binary;
using Gache.Primitives;

namespace Gache.Store.Backups;

/// <summary>The layout of a backup: a head, frames, and an end frame with the totals. DESIGN.md has the table.</summary>
internal static class BackupFormat
{
    public const uint Version = 1;

    /// <summary>The length and the checksum before each frame's body.</summary>
    public const int FrameHeadBytes = 8;

    /// <summary>The maximum length of a body. The longest has one record with the largest value.</summary>
    public const int MaxBodyBytes = StoreLimits.MaxValueBytes + (1 << 20);

    public static ReadOnlySpan<byte> Magic => "GACHEBAK"u8;

    /// <summary>Returns the checksum of a frame. It continues the checksum of the frame before, so a frame that is missing, doubled or misplaced is noticed.</summary>
    public static uint Checksum(uint before, ReadOnlySpan<byte> body)
    {
        Span<byte> length = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteInt32LittleEndian(length, body.Length);
        return Crc32C.Compute(body, Crc32C.Compute(length, before));
    }
}

/// <summary>The kinds of frames in a backup.</summary>
public enum BackupFrameKind : byte
{
    /// <summary>Records of a slot that is not complete yet.</summary>
    Records = 1,

    /// <summary>Slots are complete, with their owner, time and checksum.</summary>
    Slots = 2,

    /// <summary>The end, with the totals. Without it the backup was cut off.</summary>
    End = 3,

    /// <summary>Slots that were complete do not count, and come again. Only backups of feature level 3 have this.</summary>
    Withdrawal = 4,

    /// <summary>The settings that clients have given to the cluster. Only backups of feature level 5 have this.</summary>
    Settings = 5,
}

/// <summary>Describes one complete slot of a backup, or several slots in a row that are empty.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot. It differs from <paramref name="First"/> only if all of them are empty.</param>
/// <param name="Shard">The shard that owned them.</param>
/// <param name="Epoch">The epoch at which it owned them.</param>
/// <param name="Index">The index in the shard's log at which they were like this.</param>
/// <param name="Revision">The shard's revision counter at that index.</param>
/// <param name="Level">The shard's feature level at that index.</param>
/// <param name="Time">The slot's time when it was copied, in milliseconds. The expiry times of its records refer to it.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="Checksum">The sum of the records' checksums, as the shard keeps it.</param>
public readonly record struct CopiedSlots(
    int First, int Last, ShardId Shard, ulong Epoch, ulong Index, ulong Revision, uint Level, ulong Time, long Keys, UInt128 Checksum)
{
    internal const int Bytes = 2 + 2 + 16 + 8 + 8 + 8 + 4 + 8 + 8 + 16;

    internal void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt16((ushort)First);
        writer.WriteUInt16((ushort)Last);
        writer.WriteUInt128(Shard.Value);
        writer.WriteUInt64(Epoch);
        writer.WriteUInt64(Index);
        writer.WriteUInt64(Revision);
        writer.WriteUInt32(Level);
        writer.WriteUInt64(Time);
        writer.WriteUInt64((ulong)Keys);
        writer.WriteUInt128(Checksum);
    }

    internal static CopiedSlots ReadFrom(ref ByteReader reader) => new(
        reader.ReadUInt16(), reader.ReadUInt16(), new ShardId(reader.ReadUInt128()), reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt64(),
        reader.ReadUInt32(), reader.ReadUInt64(), (long)reader.ReadUInt64(), reader.ReadUInt128());
}
