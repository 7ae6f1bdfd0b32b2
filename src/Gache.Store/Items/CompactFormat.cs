using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>The bytes of a small set, sorted set or hash whose head holds its items. They need feature level 5.</summary>
/// <remarks>
/// Format (P5), little-endian: the type with <see cref="Flag"/> (1 byte), the number of parts (2), a tag for each part, then the bytes of
/// all parts. An item is one part in a set, and two in the other types. A tag is the length of its part. If its top bit is set, the part
/// is a decimal number that is stored as a signed binary one.
/// </remarks>
public static class CompactFormat
{
    /// <summary>The longest name or value, in bytes.</summary>
    public const int MaxPartBytes = 127;

    /// <summary>The most bytes of all.</summary>
    public const int MaxBytes = 8 * 1024;

    /// <summary>The bytes before the first tag.</summary>
    public const int HeadBytes = 1 + sizeof(ushort);

    /// <summary>Marks the type in a head.</summary>
    internal const byte Flag = 0x40;

    private const byte NumberFlag = 0x80;

    /// <summary>Returns the most items of a type; 0 if it has no compact form.</summary>
    public static int MaxItemsOf(ValueKind kind) => kind switch
    {
        ValueKind.Set or ValueKind.Hash => 512,
        ValueKind.SortedSet => 128,
        _ => 0,
    };

    /// <summary>Returns the bytes that a name or a value takes, with its tag.</summary>
    public static int BytesOf(ReadOnlySpan<byte> text) => 1 + (IsNumber(text, out long number) ? BytesOf(number) : text.Length);

    /// <summary>Returns the number of parts that an item has.</summary>
    internal static int PartsOfItem(ValueKind kind) => kind == ValueKind.Set ? 1 : 2;

    internal static ValueKind KindOf(ReadOnlySpan<byte> bytes) => (ValueKind)(bytes[0] & ~Flag);

    internal static int CountOf(ReadOnlySpan<byte> bytes) => PartsIn(bytes) / PartsOfItem(KindOf(bytes));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static int PartsIn(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static ReadOnlySpan<byte> TagsIn(ReadOnlySpan<byte> bytes) => bytes.Slice(HeadBytes, PartsIn(bytes));

    /// <summary>Returns true if bytes have this format, and at least one item.</summary>
    internal static bool IsOne(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is <= HeadBytes or > MaxBytes || MaxItemsOf(KindOf(bytes)) == 0) return false;
        return PartsIn(bytes) % PartsOfItem(KindOf(bytes)) == 0 && HasWholeParts(bytes);
    }

    /// <summary>Returns true if the tags are valid, and describe all bytes behind them.</summary>
    internal static bool HasWholeParts(ReadOnlySpan<byte> bytes) => PartsIn(bytes) <= bytes.Length - HeadBytes
        && AreTags(TagsIn(bytes)) && bytes.Length == HeadBytes + PartsIn(bytes) + LengthOf(TagsIn(bytes));

    internal static bool AreTags(ReadOnlySpan<byte> tags) =>
        !tags.Contains(NumberFlag) && !tags.ContainsAnyInRange((byte)(NumberFlag + sizeof(long) + 1), byte.MaxValue);

    /// <summary>Returns the length of the parts that have these tags.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static int LengthOf(ReadOnlySpan<byte> tags)
    {
        int length = 0;
        if (tags.Length >= Vector128<byte>.Count)
        {
            Vector128<uint> sums = default;
            for (; tags.Length >= Vector128<byte>.Count; tags = tags[Vector128<byte>.Count..])
            {
                // Four lengths have a sum of nine bits, so the last addition needs the wider lanes.
                Vector128<uint> fours = Vector128.Create(tags).AsUInt32() & Vector128.Create(0x7F7F_7F7Fu);
                Vector128<uint> twos = fours + (fours << 16);
                sums += (twos >> 24) + ((twos << 8) >> 24);
            }

            length = (int)Vector128.Sum(sums);
        }

        foreach (byte tag in tags) length += LengthOf(tag);
        return length;
    }

    internal static int LengthOf(byte tag) => tag & ~NumberFlag;

    /// <summary>Writes a name or a value of at most <see cref="MaxPartBytes"/>, and returns its tag.</summary>
    internal static byte Write(ReadOnlySpan<byte> text, Span<byte> part)
    {
        if (!IsNumber(text, out long number))
        {
            text.CopyTo(part);
            return (byte)text.Length;
        }

        BinaryPrimitives.WriteInt64LittleEndian(part, number);
        return (byte)(NumberFlag | BytesOf(number));
    }

    internal static bool IsOfNumber(byte tag) => tag >= NumberFlag;

    /// <summary>Reads a part whose tag is that of a number.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static long NumberOf(ReadOnlySpan<byte> part)
    {
        long number = (sbyte)part[^1];
        for (int i = part.Length - 2; i >= 0; i--) number = (number << 8) | part[i];
        return number;
    }

    /// <summary>Makes one change in place, and returns the new length. The buffer must have space for the result.</summary>
    internal static int Change(Span<byte> buffer, int length, in CompactEdit edit)
    {
        int parts = PartsIn(buffer), moreTags = edit.Tags.Length - edit.Removed;
        Invariant.Holds(edit.First + edit.Removed <= parts, "an edit is outside its collection");
        int behindTags = HeadBytes + edit.First + edit.Removed;
        int from = HeadBytes + parts + LengthOf(buffer.Slice(HeadBytes, edit.First));
        int to = from + LengthOf(buffer.Slice(HeadBytes + edit.First, edit.Removed));
        int newTo = from + moreTags + edit.Bytes.Length;

        // The bytes between the changed tags and the changed parts move, and so do those behind. Neither may overwrite the other.
        if (moreTags < 0) buffer[behindTags..from].CopyTo(buffer[(behindTags + moreTags)..]);
        if (newTo != to) buffer[to..length].CopyTo(buffer[newTo..]);
        if (moreTags > 0) buffer[behindTags..from].CopyTo(buffer[(behindTags + moreTags)..]);
        edit.Tags.CopyTo(buffer[(HeadBytes + edit.First)..]);
        edit.Bytes.CopyTo(buffer[(from + moreTags)..]);
        BinaryPrimitives.WriteUInt16LittleEndian(buffer[1..], (ushort)(parts + moreTags));
        return length + newTo - to;
    }

    /// <summary>Returns true only for the text that the number gives again: without a leading zero or "-0".</summary>
    private static bool IsNumber(ReadOnlySpan<byte> text, out long number) =>
        DecimalText.TryParse(text, out number) && text is not ([(byte)'0', _, ..] or [(byte)'-', (byte)'0', ..]);

    private static int BytesOf(long number) => 1 + ((64 - (int)long.LeadingZeroCount(number < 0 ? ~number : number)) / 8);
}
