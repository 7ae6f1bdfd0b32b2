using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>Reads and writes the item of a hash's field.</summary>
/// <remarks>
/// The key is the field (<see cref="ItemName.WriteScattered"/>). The value is, little-endian: the field's number (8 bytes); for a long
/// field the length of its rest (4) and the rest; then the field's value. In a hash that got its items at feature level 5, the number is
/// short: it has seven bits in each byte (<see cref="ByteWriter.WriteVarUInt64"/>).
/// </remarks>
public readonly ref struct HashItem
{
    /// <summary>A number below this ends within the four bytes that a cold value leaves in memory, in both of its forms.</summary>
    private const ulong ColdNumbers = 1 << 28;

    private readonly ReadOnlySpan<byte> written;
    private readonly ReadOnlySpan<byte> rest;

    /// <summary>Reads an item.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public HashItem(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool hasShortNumber)
    {
        written = key[ItemName.ScatterBytes..];
        Number = ReadNumber(value, hasShortNumber, out int numberBytes);
        Value = value[numberBytes..];
        if (!ItemName.HasRest(written)) return;
        rest = Value.Slice(sizeof(int), BinaryPrimitives.ReadInt32LittleEndian(Value));
        Value = Value[(sizeof(int) + rest.Length)..];
    }

    /// <summary>Reads an item of either form. A compact hash has its fields in the order in which they were added.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public HashItem(Collection hash, Item item)
    {
        if (!item.IsCompact)
        {
            this = new HashItem(item.Key, item.Value, hash.HasShortNumbers);
            return;
        }

        written = item.Key;
        Value = item.Value;
        Number = (ulong)item.Rank;
    }

    /// <summary>Gives the order in which the fields were added.</summary>
    public ulong Number { get; }

    /// <summary>The field. A long one is copied.</summary>
    public ReadOnlySpan<byte> Field => ItemName.Join(written, rest);

    /// <summary>The field's value.</summary>
    public ReadOnlySpan<byte> Value { get; }

    /// <summary>Returns the number that the next new field of a hash gets. It is the state of its head: 8 bytes, little-endian.</summary>
    public static ulong NextNumberOf(Collection hash) => BinaryPrimitives.ReadUInt64LittleEndian(hash.State);

    /// <summary>Returns <see cref="Field"/>. Only a long field needs a cold value.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> FieldOf(Collection hash, Item item) => item.IsCompact ? item.Key
        : ItemName.HasRest(item.Key[ItemName.ScatterBytes..]) ? new HashItem(item.Key, item.Value, hash.HasShortNumbers).Field
        : item.Key[ItemName.ScatterBytes..];

    /// <summary>Returns <see cref="Number"/>, usually without reading a cold value.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ulong NumberOf(Collection hash, Item item) => item.IsCompact ? (ulong)item.Rank
        : item.Bytes.IsCold && ColdNumberOf(hash, item) is { } known ? known.Number
        : ReadNumber(item.Value, hash.HasShortNumbers, out _);

    /// <summary>Returns the length of <see cref="Value"/>, usually without reading a cold value.</summary>
    public static int ValueLengthOf(Collection hash, Item item) => IsColdWithShortField(item) && ColdNumberOf(hash, item) is { } known
        ? item.Bytes.Length - known.Bytes
        : new HashItem(hash, item).Value.Length;

    /// <summary>Writes the value of an item for a hash.</summary>
    public static void Write(ByteWriter writer, Collection hash, ulong number, ReadOnlySpan<byte> field, ReadOnlySpan<byte> value)
    {
        if (hash.HasShortNumbers) writer.WriteVarUInt64(number);
        else writer.WriteUInt64(number);
        if (ItemName.RestOf(field) is { IsEmpty: false } rest) writer.WriteBlob(rest);
        writer.WriteBytes(value);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ulong ReadNumber(ReadOnlySpan<byte> value, bool isShort, out int length)
    {
        length = isShort ? 1 : sizeof(ulong);
        if (!isShort) return BinaryPrimitives.ReadUInt64LittleEndian(value);
        ulong number = value[0] & 0x7Fu;
        for (; value[length - 1] >= 0x80; length++) number |= (ulong)(value[length] & 0x7F) << (7 * length);
        return number;
    }

    private static bool IsColdWithShortField(Item item) => item.Bytes.IsCold && !ItemName.HasRest(item.Key[ItemName.ScatterBytes..]);

    /// <summary>Returns the number of a cold item, and the bytes that it takes. Returns null if the hash has larger numbers.</summary>
    private static (ulong Number, int Bytes)? ColdNumberOf(Collection hash, Item item)
    {
        if (NextNumberOf(hash) > ColdNumbers) return null;
        if (!hash.HasShortNumbers) return ((ulong)item.Bytes.ColdStart, sizeof(ulong));
        Span<byte> start = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(start, item.Bytes.ColdStart);
        var reader = new ByteReader(start);
        return (reader.ReadVarUInt64(), start.Length - reader.Remaining);
    }
}
