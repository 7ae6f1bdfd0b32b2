using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Overflow;
using Gache.Store.Settings;

namespace Gache.Store.Backups;

/// <summary>Writes a backup into a buffer. The caller sends the buffer on and clears it.</summary>
public sealed class BackupWriter
{
    // The buffer doubles until it has what a backup sends or writes at once, which is a little more than 1 MiB.
    private const int MostKeptBytes = 2 << 20;

    private readonly ByteWriter buffer = new(1 << 16);
    private uint checksum;
    private ColdReads? gaps; // null unless a frame lacks values. That frame and the later ones have no checksum yet
    private int firstUnsealed;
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
    public ReadOnlyMemory<byte> Pending
    {
        get
        {
            Invariant.Holds(gaps is null, "a page of a backup is used before its cold values are read");
            return buffer.WrittenMemory;
        }
    }

    /// <summary>True if the store's owner must not wait for cold values. Call <see cref="ReadColdValues"/> after each page then.</summary>
    public bool DefersColdValues { get; init; }

    /// <summary>The length of the whole backup so far, in bytes.</summary>
    public long Length => sent + buffer.Length;

    /// <summary>Removes the pending bytes after they were sent. Keeps a small buffer only: one large value must not hold its memory until the end.</summary>
    public void Clear()
    {
        sent += buffer.Length;
        buffer.ClearAndTrim(MostKeptBytes);
    }

    /// <summary>Reads the values that the pending bytes lack. It waits for the disk, and needs no store.</summary>
    /// <exception cref="ColdValueException">A value cannot be read. The backup cannot go on.</exception>
    public void ReadColdValues()
    {
        if (gaps is null) return;
        gaps.Fill(MemoryMarshal.AsMemory(buffer.WrittenMemory).Span);
        gaps = null;
        for (int at = firstUnsealed; at < buffer.Length;) at = Seal(at);
    }

    /// <summary>Writes records of a slot.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="isFirst">True if the slot begins here. Its earlier records do not count.</param>
    /// <param name="records">The records that <see cref="Moves.SlotExport"/> returned.</param>
    public void WriteRecords(int slot, bool isFirst, ReadOnlySpan<byte> records) => WriteRecords(slot, isFirst, records, cold: null);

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

    /// <summary>Writes records of a slot, and takes over their gaps.</summary>
    internal void WriteRecords(int slot, bool isFirst, ReadOnlySpan<byte> records, ColdReads? cold)
    {
        int at = Begin(BackupFrameKind.Records);
        buffer.WriteUInt16((ushort)slot);
        buffer.WriteBoolean(isFirst);
        if (cold is { IsEmpty: false })
        {
            if (gaps is null) (gaps, firstUnsealed) = (new ColdReads(), at);
            gaps.TakeFrom(cold, buffer.Length);
        }

        buffer.WriteBytes(records);
        End(at);
        if (!DefersColdValues) ReadColdValues();
    }

    private int Begin(BackupFrameKind kind)
    {
        int at = buffer.Length;
        buffer.WriteUInt64(0); // length and checksum
        buffer.WriteByte((byte)kind);
        return at;
    }

    private void End(int at)
    {
        buffer.PatchUInt32(at, (uint)(buffer.Length - at - BackupFormat.FrameHeadBytes));
        if (gaps is null) Seal(at);
    }

    /// <summary>Writes the checksum of a frame, which continues that of the frame before. Returns the end of the frame.</summary>
    private int Seal(int at)
    {
        int length = BinaryPrimitives.ReadInt32LittleEndian(buffer.Written[at..]);
        checksum = BackupFormat.Checksum(checksum, buffer.Written.Slice(at + BackupFormat.FrameHeadBytes, length));
        buffer.PatchUInt32(at + sizeof(uint), checksum);
        return at + BackupFormat.FrameHeadBytes + length;
    }
}
