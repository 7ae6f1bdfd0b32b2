using Gache.Primitives;
using Gache.Store.Settings;

namespace Gache.Store.Backups;

/// <summary>Writes a backup into a buffer. The caller sends the buffer on and clears it.</summary>
public sealed class BackupWriter
{
    // The buffer doubles until it has what a backup sends or writes at once, which is a little more than 1 MiB.
    private const int MostKeptBytes = 2 << 20;

    private readonly ByteWriter buffer = new(1 << 16);
    private uint checksum;
    private long sent;
    private int slots;
    private long keys;

    /// <summary>Begins a backup with its head.</summary>
    /// <param name="cluster">The cluster that the data is of.</param>
    /// <param name="begun">When the backup began.</param>
    public BackupWriter(ClusterId cluster, DateTimeOffset begun)
    {
        buffer.WriteBytes(BackupFormat.Magic);
        buffer.WriteUInt32(BackupFormat.Version);
        buffer.WriteUInt128(cluster.Value);
        buffer.WriteUInt64((ulong)begun.ToUnixTimeMilliseconds());
        checksum = Crc32C.Compute(buffer.Written);
        buffer.WriteUInt32(checksum);
    }

    /// <summary>The bytes that were written and not cleared. They are valid until the next write.</summary>
    public ReadOnlyMemory<byte> Pending => buffer.WrittenMemory;

    /// <summary>The length of the whole backup so far, in bytes.</summary>
    public long Length => sent + buffer.Length;

    /// <summary>Removes the pending bytes after they were sent. Keeps a small buffer only: one large value must not hold its memory until the end.</summary>
    public void Clear()
    {
        sent += buffer.Length;
        buffer.ClearAndTrim(MostKeptBytes);
    }

    /// <summary>Writes records of a slot.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="isFirst">True if the slot begins here. Its earlier records do not count.</param>
    /// <param name="records">The records that <see cref="Moves.SlotExport"/> returned.</param>
    public void WriteRecords(int slot, bool isFirst, ReadOnlySpan<byte> records)
    {
        int at = Begin(BackupFrameKind.Records);
        buffer.WriteUInt16((ushort)slot);
        buffer.WriteBoolean(isFirst);
        buffer.WriteBytes(records);
        End(at);
    }

    /// <summary>Writes that slots are complete.</summary>
    public void WriteSlots(in CopiedSlots copied)
    {
        int at = Begin(BackupFrameKind.Slots);
        copied.WriteTo(buffer);
        End(at);
        slots += copied.Last - copied.First + 1;
        keys += copied.Keys;
    }

    /// <summary>Writes that complete slots do not count. They must be written again.</summary>
    /// <param name="first">The first slot.</param>
    /// <param name="last">The last slot.</param>
    /// <param name="keyCount">The number of keys that they had.</param>
    public void WriteWithdrawal(int first, int last, long keyCount)
    {
        int at = Begin(BackupFrameKind.Withdrawal);
        buffer.WriteUInt16((ushort)first);
        buffer.WriteUInt16((ushort)last);
        buffer.WriteUInt64((ulong)keyCount);
        End(at);
        slots -= last - first + 1;
        keys -= keyCount;
    }

    /// <summary>Writes the settings of the cluster, unless there are none.</summary>
    public void WriteSettings(ClusterSettings settings)
    {
        if (ClusterSettings.None.Includes(settings)) return;
        int at = Begin(BackupFrameKind.Settings);
        settings.WriteTo(buffer);
        End(at);
    }

    /// <summary>Ends the backup with its totals.</summary>
    public void WriteEnd()
    {
        int at = Begin(BackupFrameKind.End);
        buffer.WriteUInt32((uint)slots);
        buffer.WriteUInt64((ulong)keys);
        buffer.WriteUInt64((ulong)Length + sizeof(ulong)); // with this number
        End(at);
    }

    private int Begin(BackupFrameKind kind)
    {
        int at = buffer.Length;
        buffer.WriteUInt64(0); // length and checksum
        buffer.WriteByte((byte)kind);
        return at;
    }

    /// <summary>Writes the length of a frame, and its checksum, which continues that of the frame before.</summary>
    private void End(int at)
    {
        buffer.PatchUInt32(at, (uint)(buffer.Length - at - BackupFormat.FrameHeadBytes));
        checksum = BackupFormat.Checksum(checksum, buffer.Written[(at + BackupFormat.FrameHeadBytes)..]);
        buffer.PatchUInt32(at + sizeof(uint), checksum);
    }
}
