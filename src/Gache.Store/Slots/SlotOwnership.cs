using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Memory;

namespace Gache.Store.Slots;

/// <summary>Called after a slot has changed.</summary>
internal delegate void SlotChange(int slot, in SlotState before, in SlotState after);

/// <summary>The state of each slot in this shard. It is replicated, and only applied entries change it.</summary>
/// <remarks>If the log has no command on slots, the shard owns all of them at epoch 1. This is so for every shard that was founded without cluster options.</remarks>
internal sealed class SlotOwnership
{
    public const long Bytes = Slot.Count * (1L + sizeof(ulong));

    private const ulong FirstEpoch = 1;
    private static readonly SlotState Untold = new(SlotPhase.Owned, FirstEpoch, default);

    private readonly SlotPhase[] phases = new SlotPhase[Slot.Count];
    private readonly ulong[] epochs = new ulong[Slot.Count];
    private readonly Dictionary<int, SlotTransfer> transfers = [];
    private long version;
    private ServedSlots? served;

    public SlotOwnership() => Reset();

    /// <summary>The sum of the hashes of all slots whose state is not the initial one. It is 0 at the start.</summary>
    public UInt128 Checksum { get; private set; }

    /// <summary>A counter that rises with every change. Any thread may read it.</summary>
    public long Version => Volatile.Read(ref version);

    /// <summary>Called before an applied entry changes a slot, with the slot, its old state and its new state.</summary>
    public Action<int, SlotState, SlotState>? Changing { get; set; }

    /// <summary>Called after an applied entry has changed a slot.</summary>
    public SlotChange? Changed { get; set; }

    /// <summary>The slots that are part of a move.</summary>
    public IEnumerable<int> Moving => transfers.Keys;

    public SlotState this[int slot]
    {
        get => new(phases[slot], epochs[slot], transfers.GetValueOrDefault(slot));
        set
        {
            SlotState before = this[slot];
            Changing?.Invoke(slot, before, value);
            Checksum += HashOf(slot, value) - HashOf(slot, before);
            epochs[slot] = value.Epoch;
            if (value.Transfer == default) transfers.Remove(slot);
            else transfers[slot] = value.Transfer;
            phases[slot] = value.Phase;
            Volatile.Write(ref version, version + 1);
            Changed?.Invoke(slot, before, value);
        }
    }

    /// <summary>Returns true if this shard serves the slot. Any thread may call this, but the answer is exact only for the thread that owns the store.</summary>
    public bool IsServed(int slot) => phases[slot].IsServed()
        || (Planted.Is(PlantedFault.HandedSlotServed) && phases[slot] == SlotPhase.Handed);

    /// <summary>Returns the first slot from one on that is not <see cref="SlotPhase.Owned"/>, or else the end.</summary>
    public int EndOfOwned(int slot, int end)
    {
        int owned = MemoryMarshal.AsBytes(phases.AsSpan(slot..end)).IndexOfAnyExcept((byte)SlotPhase.Owned);
        return owned < 0 ? end : slot + owned;
    }

    /// <summary>Asks for the memory that <see cref="IsServed"/> reads.</summary>
    public void ReadAhead(int slot) => Prefetch.Line(ref phases[slot]);

    /// <summary>Returns the slot's phase. Any thread may call this, but the answer is exact only for the thread that owns the store.</summary>
    public SlotPhase PhaseOf(int slot) => phases[slot];

    public void Reset()
    {
        Array.Fill(phases, SlotPhase.Owned);
        Array.Fill(epochs, FirstEpoch);
        transfers.Clear();
        Checksum = 0;
        Volatile.Write(ref version, version + 1);
    }

    /// <summary>Sets the slots with which the shard is founded. It owns no others.</summary>
    public void Found(SlotSet owned)
    {
        for (int slot = 0; slot < Slot.Count; slot++)
            this[slot] = owned.Contains(slot) ? Untold : new SlotState(SlotPhase.None, 0, default);
    }

    /// <summary>Returns a new set of the served slots. It looks at each slot only after a change.</summary>
    public SlotSet Served()
    {
        ServedSlots? known = served;
        if (known?.Version != Version)
        {
            known = new ServedSlots(Version, new SlotSet());
            for (int slot = 0; slot < Slot.Count; slot++)
            {
                if (IsServed(slot)) known.Slots.Add(slot);
            }

            Volatile.Write(ref served, known);
        }

        var copy = new SlotSet();
        copy.Add(known!.Slots);
        return copy;
    }

    /// <summary>Writes runs of slots that have the same state. In the initial state there are no runs.</summary>
    public void WriteTo(ByteWriter writer)
    {
        int runs = 0;
        int countAt = writer.Length;
        writer.WriteUInt32(0);
        for (int slot = 0; Checksum != 0 && slot < Slot.Count;)
        {
            SlotState state = this[slot];
            int end = slot + 1;
            while (end < Slot.Count && this[end] == state) end++;
            writer.WriteUInt16((ushort)(end - slot));
            writer.WriteByte((byte)state.Phase);
            writer.WriteUInt64(state.Epoch);
            bool hasTransfer = state.Transfer != default;
            writer.WriteBoolean(hasTransfer);
            if (hasTransfer)
            {
                writer.WriteUInt128(state.Transfer.Peer.Value);
                writer.WriteUInt64(state.Transfer.Stream);
                writer.WriteUInt64(state.Transfer.NextChunk);
            }

            slot = end;
            runs++;
        }

        writer.PatchUInt32(countAt, (uint)runs);
    }

    /// <summary>Reads what <see cref="WriteTo"/> wrote. Returns false if the bytes are invalid.</summary>
    public bool TryReadFrom(ref ByteReader reader)
    {
        Reset();
        (Action<int, SlotState, SlotState>? changing, SlotChange? changed) = (Changing, Changed);
        (Changing, Changed) = (null, null); // a snapshot gives the state of the slots, not their changes
        bool isRead = TryReadRuns(ref reader);
        (Changing, Changed) = (changing, changed);
        return isRead;
    }

    private bool TryReadRuns(ref ByteReader reader)
    {
        uint runs = reader.ReadUInt32();
        int slot = 0;
        for (uint run = 0; run < runs; run++)
        {
            int end = slot + reader.ReadUInt16();
            var phase = (SlotPhase)reader.ReadByte();
            ulong epoch = reader.ReadUInt64();
            SlotTransfer transfer = reader.ReadBoolean()
                ? new SlotTransfer(new ShardId(reader.ReadUInt128()), reader.ReadUInt64(), reader.ReadUInt64())
                : default;
            if (!reader.IsValid || end <= slot || end > Slot.Count || phase > SlotPhase.Dropped) return false;
            for (; slot < end; slot++) this[slot] = new SlotState(phase, epoch, transfer);
        }

        return reader.IsValid && (runs == 0 || slot == Slot.Count);
    }

    private static UInt128 HashOf(int slot, SlotState state)
    {
        if (state == Untold) return 0;
        Span<byte> image = stackalloc byte[1 + 8 + 16 + 8 + 8];
        image[0] = (byte)state.Phase;
        BinaryPrimitives.WriteUInt64LittleEndian(image[1..], state.Epoch);
        BinaryPrimitives.WriteUInt128LittleEndian(image[9..], state.Transfer.Peer.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(image[25..], state.Transfer.Stream);
        BinaryPrimitives.WriteUInt64LittleEndian(image[33..], state.Transfer.NextChunk);
        return XxHash128.HashToUInt128(image, slot);
    }

    private sealed record ServedSlots(long Version, SlotSet Slots);
}
