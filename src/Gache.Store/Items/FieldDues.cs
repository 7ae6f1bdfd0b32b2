using System.Buffers.Binary;
using Gache.Store.Blocks;
using Gache.Store.Time;

namespace Gache.Store.Items;

/// <summary>The first and the last expiry times of a hash's fields. So its head alone tells whether some or all have expired.</summary>
/// <remarks>Format (P5): these four, little-endian, as records hold them. Each is 0 if no field has such a time.</remarks>
/// <param name="FirstTime">The earliest end of a time to live.</param>
/// <param name="FirstDate">The earliest date.</param>
/// <param name="LastTime">The latest end of a time to live; 0 if a field never expires.</param>
/// <param name="LastDate">The latest date; 0 if a field never expires.</param>
internal readonly record struct FieldDues(ulong FirstTime, ulong FirstDate, ulong LastTime, ulong LastDate)
{
    /// <summary>The length of the format.</summary>
    public const int Bytes = 4 * sizeof(ulong);

    /// <summary>True if a field expires.</summary>
    public bool Exist => (FirstTime | FirstDate) != 0;

    /// <summary>True if a head can have these times.</summary>
    public bool AreValid => Exist && !Dates.Is(FirstTime) && (FirstDate == 0 || Dates.Is(FirstDate));

    /// <summary>Returns the times in the record of a key. Only the head of a hash can have any.</summary>
    public static FieldDues Of(BlockRecord record) =>
        record.IsHead && (record.Value[0] & CollectionHead.ExpiringFlag) != 0 ? Parse(record.Value[^Bytes..]) : default;

    /// <summary>Reads the format.</summary>
    public static FieldDues Parse(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadUInt64LittleEndian(bytes),
        BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
        BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
        BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]));

    /// <summary>Writes the format.</summary>
    public void Write(Span<byte> buffer)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(buffer, FirstTime);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[8..], FirstDate);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[16..], LastTime);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[24..], LastDate);
    }

    /// <summary>Returns true if a field has expired.</summary>
    public bool IsAnyOver(PassedTime now) => now.Ends(FirstTime) || now.Ends(FirstDate);

    /// <summary>Returns true if all fields have expired. The hash is an expired key then.</summary>
    public bool AreAllOver(PassedTime now) =>
        (LastTime | LastDate) != 0 && (LastTime == 0 || now.Ends(LastTime)) && (LastDate == 0 || now.Ends(LastDate));
}
