using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using Gache.Primitives;

namespace Gache.Store.Slots;

/// <summary>A set of slots, with one bit for each slot.</summary>
public sealed class SlotSet : IEquatable<SlotSet>
{
    private readonly ulong[] bits = new ulong[Slot.Count / 64];

    /// <summary>All 16,384 slots.</summary>
    public static SlotSet All { get; } = Of(0, Slot.Count - 1);

    /// <summary>No slot. It must not be changed.</summary>
    public static SlotSet None { get; } = new();

    /// <summary>The number of slots in the set.</summary>
    public int Count { get; private set; }

    /// <summary>The slots as ranges, in order. Each range includes its first and last slot.</summary>
    public IEnumerable<(int First, int Last)> Ranges
    {
        get
        {
            for (int first, end = 0; (first = Next(end, isIn: true)) < Slot.Count;)
                yield return (first, (end = Next(first, isIn: false)) - 1);
        }
    }

    /// <summary>The single slots, in order.</summary>
    public IEnumerable<int> Slots
    {
        get
        {
            for (int slot = Next(0, isIn: true); slot < Slot.Count; slot = Next(slot + 1, isIn: true)) yield return slot;
        }
    }

    /// <summary>Creates a set from one range. It includes the first and the last slot.</summary>
    public static SlotSet Of(int first, int last)
    {
        var set = new SlotSet();
        set.AddRange(first, last);
        return set;
    }

    /// <summary>Reads ranges as people write them: <c>0-5000,7000</c>, or <c>none</c> for the empty set.</summary>
    public static bool TryParse(string? text, out SlotSet set)
    {
        set = new SlotSet();
        if (string.IsNullOrEmpty(text)) return false;
        if (text == "none") return true;
        foreach (string part in text.Split(','))
        {
            string[] ends = part.Split('-');
            if (ends.Length is 0 or > 2 || !TryParseSlot(ends[0], out int first) || !TryParseSlot(ends[^1], out int last) || last < first) return false;
            set.AddRange(first, last);
        }

        return true;
    }

    /// <summary>Reads what <see cref="ToBits"/> returned.</summary>
    /// <returns>A set that must not be changed.</returns>
    public static SlotSet FromBits(ReadOnlySpan<byte> bits)
    {
        if (bits.IsEmpty) return All;
        var set = new SlotSet();
        bits.CopyTo(MemoryMarshal.AsBytes(set.bits.AsSpan()));
        set.Recount();
        return set;
    }

    /// <summary>Returns a bit for each slot, or no bytes for all slots. That is longer than the ranges, but takes no time.</summary>
    public byte[] ToBits() => Count == Slot.Count ? [] : MemoryMarshal.AsBytes(bits.AsSpan()).ToArray();

    /// <summary>Returns true if the set has the slot.</summary>
    public bool Contains(int slot) => (bits[slot >> 6] & (1ul << (slot & 63))) != 0;

    /// <summary>Adds a slot.</summary>
    public void Add(int slot)
    {
        if (Contains(slot)) return;
        bits[slot >> 6] |= 1ul << (slot & 63);
        Count++;
    }

    /// <summary>Removes a slot.</summary>
    public void Remove(int slot)
    {
        if (!Contains(slot)) return;
        bits[slot >> 6] &= ~(1ul << (slot & 63));
        Count--;
    }

    /// <summary>Adds a range. It includes the first and the last slot.</summary>
    public void AddRange(int first, int last)
    {
        for (int slot = first; slot <= last; slot = (slot | 63) + 1)
        {
            int end = Math.Min(last, slot | 63);
            ulong added = (ulong.MaxValue << (slot & 63)) & (ulong.MaxValue >> (63 - (end & 63))) & ~bits[slot >> 6];
            bits[slot >> 6] |= added;
            Count += BitOperations.PopCount(added);
        }
    }

    /// <summary>Adds all slots of another set.</summary>
    public void Add(SlotSet other)
    {
        ArgumentNullException.ThrowIfNull(other);
        for (int i = 0; i < bits.Length; i++) bits[i] |= other.bits[i];
        Recount();
    }

    /// <summary>Removes all slots that another set does not have.</summary>
    public void Keep(SlotSet other)
    {
        ArgumentNullException.ThrowIfNull(other);
        for (int i = 0; i < bits.Length; i++) bits[i] &= other.bits[i];
        Recount();
    }

    /// <summary>Returns the slots of this set that another set does not have.</summary>
    public SlotSet Except(SlotSet other)
    {
        ArgumentNullException.ThrowIfNull(other);
        var rest = new SlotSet();
        for (int i = 0; i < bits.Length; i++) rest.bits[i] = bits[i] & ~other.bits[i];
        rest.Recount();
        return rest;
    }

    /// <summary>Returns true if both sets have a slot in common.</summary>
    public bool Overlaps(SlotSet other)
    {
        ArgumentNullException.ThrowIfNull(other);
        for (int i = 0; i < bits.Length; i++)
        {
            if ((bits[i] & other.bits[i]) != 0) return true;
        }

        return false;
    }

    /// <summary>Returns all slots that this set does not have.</summary>
    public SlotSet Complement()
    {
        var rest = new SlotSet { Count = Slot.Count - Count };
        for (int i = 0; i < bits.Length; i++) rest.bits[i] = ~bits[i];

        return rest;
    }

    /// <summary>Writes the ranges: their number (2 bytes), then the first and last slot of each (2 bytes each).</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        (int First, int Last)[] ranges = [.. Ranges];
        writer.WriteUInt16((ushort)ranges.Length);
        foreach ((int first, int last) in ranges)
        {
            writer.WriteUInt16((ushort)first);
            writer.WriteUInt16((ushort)last);
        }
    }

    /// <summary>Reads what <see cref="WriteTo"/> wrote.</summary>
    /// <returns>False if the bytes are invalid.</returns>
    public static bool TryReadFrom(ref ByteReader reader, out SlotSet set)
    {
        set = new SlotSet();
        int ranges = reader.ReadUInt16();
        for (int i = 0, least = 0; i < ranges; i++)
        {
            int first = reader.ReadUInt16();
            int last = reader.ReadUInt16();
            if (!reader.IsValid || first < least || last < first || last >= Slot.Count) return false;
            set.AddRange(first, last);
            least = last + 1;
        }

        return reader.IsValid;
    }

    /// <inheritdoc/>
    public bool Equals(SlotSet? other) => other is not null && bits.AsSpan().SequenceEqual(other.bits);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as SlotSet);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        foreach (ulong part in bits) hash.Add(part);
        return hash.ToHashCode();
    }

    /// <summary>Returns the ranges as people write them: <c>0-5000,7000</c>, or <c>none</c>.</summary>
    public override string ToString()
    {
        if (Count == 0) return "none";
        var text = new StringBuilder();
        foreach ((int first, int last) in Ranges)
        {
            if (text.Length > 0) text.Append(',');
            text.Append(CultureInfo.InvariantCulture, $"{first}");
            if (last > first) text.Append(CultureInfo.InvariantCulture, $"-{last}");
        }

        return text.ToString();
    }

    /// <summary>Returns the first slot from one on that is in the set, or that is not. Without any, returns the number of slots.</summary>
    private int Next(int slot, bool isIn)
    {
        for (; slot < Slot.Count; slot = (slot | 63) + 1)
        {
            ulong found = (isIn ? bits[slot >> 6] : ~bits[slot >> 6]) >> (slot & 63);
            if (found != 0) return slot + BitOperations.TrailingZeroCount(found);
        }

        return Slot.Count;
    }

    private void Recount()
    {
        int count = 0;
        foreach (ulong part in bits) count += BitOperations.PopCount(part);
        Count = count;
    }

    private static bool TryParseSlot(string text, out int slot) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out slot) && slot < Slot.Count;
}
