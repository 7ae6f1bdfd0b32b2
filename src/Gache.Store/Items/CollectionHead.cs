using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;

namespace Gache.Store.Items;

/// <summary>The record of a collection under its key. It exists as long as the collection has an item.</summary>
/// <remarks>
/// Format, little-endian: type (1 byte), id, count, items, bytes (8 each), then the type's own state. From feature level 4 on, the type of
/// a hash may have its top bit set. Then <see cref="FieldDues"/> follow. From level 5 on, the type may have the flags of
/// <see cref="StaysExpanded"/> and <see cref="IsSmallList"/>, and a head may have the <see cref="CompactFormat"/> instead.
/// </remarks>
/// <param name="Kind">The type.</param>
/// <param name="Id">The number with which the keys of its items begin. No other items of the slot have it.</param>
/// <param name="Count">The number of elements, as clients count them; the bytes of a string or a document.</param>
/// <param name="Items">The number of its records. An element may have several, or share one with others.</param>
/// <param name="Bytes">The length of these records, each with a revision. See <see cref="ItemBytes"/> for their memory.</param>
public readonly record struct CollectionHead(ValueKind Kind, ulong Id, long Count, long Items, long Bytes)
{
    /// <summary>The most bytes of a type's own state.</summary>
    public const int MaxStateBytes = 128;

    /// <summary>The bytes before the type's own state.</summary>
    internal const int FixedBytes = 1 + (4 * sizeof(long));

    /// <summary>The most bytes of a head.</summary>
    internal const int MaxBytes = FixedBytes + MaxStateBytes + FieldDues.MaxBytes;

    /// <summary>Marks the type of a hash with fields that expire.</summary>
    internal const byte ExpiringFlag = 0x80;

    private const byte ExpandedFlag = 0x20;
    private const byte SmallListFlag = 0x10;
    private const byte KindMask = 0x0F;

    /// <summary>True if the head holds the items itself. It then has no id and no records, and <see cref="Bytes"/> is its length.</summary>
    public bool IsCompact { get; init; }

    /// <summary>True if the collection got its records at feature level 5, because it did not fit the compact form.</summary>
    /// <remarks>The items of such a hash have short numbers (<see cref="HashItem"/>).</remarks>
    public bool StaysExpanded { get; init; }

    /// <summary>True for a list that has runs only to save memory. Watches get its value, as if it were packed.</summary>
    public bool IsSmallList { get; init; }

    /// <summary>True for a hash with fields that expire. Its counts include expired ones until they are deleted.</summary>
    public bool HasExpiringFields { get; init; }

    /// <summary>True if the key has items, in its head or in records. A document and a <see cref="StringRecord"/> have none.</summary>
    public bool HasItems => !IsCompact || Kind is not (ValueKind.String or ValueKind.Json);

    /// <summary>The visible part. <see cref="KeyValueStore.SizeOf(int, in CollectionHead)"/> leaves expired fields out.</summary>
    public CollectionSize Size => new(Kind, Count);

    /// <summary>The memory of the items' records, in bytes.</summary>
    public long ItemBytes => IsCompact ? 0 : Bytes - (Items * sizeof(ulong));

    /// <summary>True for a compact hash that may be small enough to be packed. Watches get its value, as if it were.</summary>
    internal bool IsSmallHash =>
        IsCompact && Kind == ValueKind.Hash && Count <= PackedValue.MaxSmallElements && Bytes <= PackedValue.MaxSmallBytes;

    /// <summary>The number of values that a reader of all items gets.</summary>
    internal long Values => Kind == ValueKind.List ? Count : Items;

    /// <summary>Returns true if a value has the form of a head.</summary>
    internal static bool IsOne(ReadOnlySpan<byte> value)
    {
        if (IsCompactIn(value)) return DocumentRecord.Is(value) || StringRecord.Is(value) || CompactFormat.IsOne(value);
        if (value.Length < FixedBytes || Parse(value) is not { Size.IsValid: true, Id: > 0, Items: > 0, Bytes: > 0 } head) return false;
        if (head.Kind == ValueKind.Json || (head.IsSmallList && head.Kind != ValueKind.List)) return false;
        if (!head.HasExpiringFields) return value.Length <= FixedBytes + MaxStateBytes;
        return head.Kind == ValueKind.Hash && head.Count == head.Items && value.Length is >= FixedBytes + FieldDues.Bytes and <= MaxBytes
            && value.Length >= FixedBytes + FieldDues.LengthIn(value) && FieldDues.Parse(value).AreValid;
    }

    /// <summary>Returns an item's part of <see cref="Bytes"/>, given the lengths of its key in the tree and of its value.</summary>
    internal static long BytesOfItem(int keyBytes, int valueBytes) => Block.IndexBytes + BlockRecord.HeadBytes + keyBytes + valueBytes;

    [MethodImpl(MethodImplOptions.AggressiveInlining)] // a returned copy would have to wait for the stores of its flags
    internal static CollectionHead Parse(ReadOnlySpan<byte> value)
    {
        if (IsCompactIn(value))
        {
            int count = DocumentRecord.Is(value) ? value.Length - DocumentRecord.HeadBytes
                : StringRecord.Is(value) ? value.Length - StringRecord.HeadBytes
                : CompactFormat.CountOf(value);
            return new(KindOf(value), Id: 0, count, Items: 0, value.Length) { IsCompact = true };
        }

        return new(
            KindOf(value),
            BinaryPrimitives.ReadUInt64LittleEndian(value[1..]),
            BinaryPrimitives.ReadInt64LittleEndian(value[9..]),
            BinaryPrimitives.ReadInt64LittleEndian(value[17..]),
            BinaryPrimitives.ReadInt64LittleEndian(value[25..]))
        {
            HasExpiringFields = (value[0] & ExpiringFlag) != 0,
            StaysExpanded = (value[0] & ExpandedFlag) != 0,
            IsSmallList = (value[0] & SmallListFlag) != 0,
        };
    }

    /// <summary>Returns the type of a head in either form, or of a run.</summary>
    internal static ValueKind KindOf(ReadOnlySpan<byte> value) => (ValueKind)(value[0] & KindMask);

    internal static bool IsCompactIn(ReadOnlySpan<byte> value) => value is [var type, ..] && (type & CompactFormat.Flag) != 0;

    internal static bool IsSmallListIn(ReadOnlySpan<byte> value) => (value[0] & SmallListFlag) != 0;

    /// <summary>Returns the type's own state, given the value that this head was read from.</summary>
    internal ReadOnlySpan<byte> StateIn(ReadOnlySpan<byte> value) =>
        value[FixedBytes..^(HasExpiringFields ? FieldDues.LengthIn(value) : 0)];

    /// <summary>Writes the head, and returns the written part of the buffer.</summary>
    internal Span<byte> Write(ReadOnlySpan<byte> state, FieldDues dues, Span<byte> buffer)
    {
        buffer[0] = (byte)((byte)Kind | (StaysExpanded ? ExpandedFlag : 0) | (IsSmallList ? SmallListFlag : 0));
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[1..], Id);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[9..], Count);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[17..], Items);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[25..], Bytes);
        state.CopyTo(buffer[FixedBytes..]);
        int length = FixedBytes + state.Length;
        if (!dues.Exist) return buffer[..length];
        buffer[0] |= ExpiringFlag;
        return buffer[..(length + dues.Write(buffer[length..]))];
    }
}
