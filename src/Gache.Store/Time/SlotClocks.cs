using System.Buffers.Binary;
using System.IO.Hashing;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Store.Time;

/// <summary>
/// The time of each slot: the shard's store time plus an offset. So a slot can move to a shard with another time, and no record has to change. The time of a slot that
/// was handed over stands still.
/// </summary>
/// <remarks>This state is replicated. It has entries only for slots that moved while they had records that expire.</remarks>
internal sealed class SlotClocks
{
    private readonly Dictionary<int, long> offsets = []; // milliseconds
    private readonly Dictionary<int, ulong> stopped = [];

    /// <summary>The sum of the hashes of all entries. It is 0 at the start.</summary>
    public UInt128 Checksum { get; private set; }

    public bool AreUntouched => offsets.Count == 0 && stopped.Count == 0 && PassedDate == 0;

    /// <summary>Keys that expire up to this date are gone, although they are not deleted yet. It is 0 once all of them are.</summary>
    public ulong PassedDate
    {
        get;
        set
        {
            Checksum += (UInt128)value - field;
            field = value;
        }
    }

    /// <summary>Returns a slot's time, in milliseconds.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="shardTime">The shard's store time, in milliseconds.</param>
    public ulong TimeOf(int slot, ulong shardTime)
    {
        if (AreUntouched) return shardTime;
        return stopped.TryGetValue(slot, out ulong at) ? at : Moved(shardTime, offsets.GetValueOrDefault(slot));
    }

    /// <summary>Returns true if the slot was handed over. Its time then stands still, so nothing in it expires.</summary>
    public bool StandsStill(int slot) => stopped.ContainsKey(slot);

    /// <summary>Returns the shard's time at which a slot's time reaches a moment.</summary>
    public ulong ShardTimeOf(int slot, ulong slotTime)
    {
        long offset = offsets.Count == 0 ? 0 : offsets.GetValueOrDefault(slot);
        return offset > 0 && (ulong)offset > slotTime ? 0 : Moved(slotTime, -offset); // 0: that was before this shard's time began
    }

    /// <summary>Stops a slot's time, because the slot is handed over. The new owner continues from there.</summary>
    public void Stop(int slot, ulong shardTime) => Set(slot, offsets.GetValueOrDefault(slot), TimeOf(slot, shardTime));

    /// <summary>Sets a slot's time, and lets it run from there.</summary>
    public void Start(int slot, ulong slotTime, ulong shardTime) => Set(slot, unchecked((long)(slotTime - shardTime)), null);

    /// <summary>Removes the time of a slot that has no records any more.</summary>
    public void Forget(int slot) => Set(slot, 0, null);

    public void Reset()
    {
        offsets.Clear();
        stopped.Clear();
        PassedDate = 0;
        Checksum = 0;
    }

    public void WriteTo(ByteWriter writer)
    {
        int[] slots = [.. offsets.Keys.Union(stopped.Keys).Order()];
        writer.WriteUInt32((uint)slots.Length);
        foreach (int slot in slots)
        {
            writer.WriteUInt16((ushort)slot);
            writer.WriteUInt64((ulong)offsets.GetValueOrDefault(slot));
            writer.WriteBoolean(stopped.TryGetValue(slot, out ulong at));
            writer.WriteUInt64(at);
        }

        if (PassedDate != 0) writer.WriteUInt64(PassedDate);
    }

    /// <summary>Reads what <see cref="WriteTo"/> wrote. Returns false if the bytes are invalid.</summary>
    public bool TryReadFrom(ref ByteReader reader)
    {
        Reset();
        uint count = reader.ReadUInt32();
        if (count > Slot.Count) return false;
        for (uint i = 0; i < count && reader.IsValid; i++)
        {
            int slot = reader.ReadUInt16();
            long offset = (long)reader.ReadUInt64();
            bool isStopped = reader.ReadBoolean();
            ulong at = reader.ReadUInt64();
            if (slot >= Slot.Count) return false;
            Set(slot, offset, isStopped ? at : null);
        }

        if (reader.Remaining > 0) PassedDate = reader.ReadUInt64();
        return reader.IsValid;
    }

    private void Set(int slot, long offset, ulong? stoppedAt)
    {
        UInt128 before = HashOf(slot);
        if (offset == 0) offsets.Remove(slot);
        else offsets[slot] = offset;
        if (stoppedAt is { } at) stopped[slot] = at;
        else stopped.Remove(slot);
        Checksum += HashOf(slot) - before;
    }

    private UInt128 HashOf(int slot)
    {
        bool isStopped = stopped.TryGetValue(slot, out ulong at);
        if (!isStopped && !offsets.ContainsKey(slot)) return 0;
        Span<byte> image = stackalloc byte[sizeof(long) + 1 + sizeof(ulong)];
        BinaryPrimitives.WriteInt64LittleEndian(image, offsets.GetValueOrDefault(slot));
        image[sizeof(long)] = isStopped ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(image[(sizeof(long) + 1)..], at);
        return XxHash128.HashToUInt128(image, slot);
    }

    private static ulong Moved(ulong time, long offset) => unchecked(time + (ulong)offset);
}
