using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>The removal of all keys that some databases have in some slots.</summary>
/// <remarks>Format: the first and the last database (<see cref="Databases.Write"/>), then the slots.</remarks>
/// <param name="First">The first database.</param>
/// <param name="Last">The last database.</param>
/// <param name="Slots">The slots; at least one.</param>
public sealed record DatabaseFlush(int First, int Last, SlotSet Slots)
{
    /// <summary>Reads a flush. Returns null if it is malformed.</summary>
    public static DatabaseFlush? Parse(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (int first, int last) = (Databases.Read(ref reader), Databases.Read(ref reader));
        bool isRange = first != Databases.None && first <= last && Databases.ApplicationOf(first) == Databases.ApplicationOf(last);
        bool isValid = SlotSet.TryReadFrom(ref reader, out SlotSet slots) && reader is { IsValid: true, Remaining: 0 };
        return isValid && isRange && slots.Count > 0 ? new DatabaseFlush(first, last, slots) : null;
    }

    /// <summary>Returns true if a database is among those of the flush.</summary>
    public bool Covers(int database) => database >= First && database <= Last;

    /// <summary>Encodes the flush.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter(16);
        Databases.Write(writer, First);
        Databases.Write(writer, Last);
        Slots.WriteTo(writer);
        return writer.WrittenMemory;
    }
}
