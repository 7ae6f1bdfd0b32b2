using Gache.Primitives;

namespace Gache.Store.Scans;

/// <summary>
/// A position in a scan: after a key of a slot. It stays exact if the slot moves, because a key keeps its slot, and the order within a slot is that of the keys' bytes.
/// </summary>
/// <param name="Slot">0 to 16,383, or 16,384 after the last slot.</param>
/// <param name="After">The last key that was read in the slot, or empty if none was.</param>
public readonly record struct ScanPosition(int Slot, ReadOnlyMemory<byte> After)
{
    /// <summary>The position before all keys.</summary>
    public static ScanPosition Start => new(0, default);

    /// <summary>The position after all keys.</summary>
    public static ScanPosition End => new(Slots.Slot.Count, default);

    /// <summary>True if no slots are left.</summary>
    public bool IsEnd => Slot >= Slots.Slot.Count;

    /// <summary>Writes the position: slot (2 bytes), key length (2), key.</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteUInt16((ushort)Slot);
        writer.WriteUInt16((ushort)After.Length);
        writer.WriteBytes(After.Span);
    }

    /// <summary>Reads what <see cref="WriteTo"/> wrote. Returns false if the bytes are invalid.</summary>
    public static bool TryReadFrom(ref ByteReader reader, out ScanPosition position)
    {
        int slot = reader.ReadUInt16();
        ReadOnlySpan<byte> after = reader.ReadBytes(reader.ReadUInt16());
        position = new ScanPosition(slot, after.ToArray());
        return reader.IsValid && slot <= Slots.Slot.Count && after.Length <= StoreLimits.MaxLongKeyBytes
            && (after.IsEmpty || slot < Slots.Slot.Count);
    }
}

/// <summary>The reasons why a page, or a slice of a deletion, ended.</summary>
public enum ScanEnd : byte
{
    /// <summary>All wanted slots are done.</summary>
    Complete,

    /// <summary>A limit was reached. Continue at the position.</summary>
    Bound,

    /// <summary>This shard does not serve the position's slot. Continue at its owner.</summary>
    NotServed,
}
