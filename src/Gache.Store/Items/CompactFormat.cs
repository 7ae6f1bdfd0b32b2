using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Gache.Primitives;
using Gache.Store.Memory;

namespace Gache.Store.Items;

/// <summary>The bytes of a small set, sorted set or hash whose head holds its items.</summary>
/// <remarks>
/// Format (P5), little-endian: the type with <see cref="Flag"/> (1 byte), the number of parts (2), a tag for each part, then the bytes of
/// all parts. An item is one part in a set, and two in the other types. A tag is the length of its part. If its top bit is set, the part
/// is a decimal number that is stored as a signed binary one. In a set it takes at least two bytes.
/// While all members of a set have had the same tag, the set holds that tag once, and its type has <see cref="OneTagFlag"/>.
/// </remarks>
public static class CompactFormat
{
    /// <summary>The longest name or value, in bytes.</summary>
    public const int MaxPartBytes = 127;

    /// <summary>The most bytes of all.</summary>
    public const int MaxBytes = 8 * 1024;

    /// <summary>A packed hash becomes compact with so many fields. With fewer it would save little.</summary>
    public const int LeastFields = 8;

    /// <summary>The bytes before the first tag.</summary>
    public const int HeadBytes = 1 + sizeof(ushort);

    /// <summary>Marks the type in a head.</summary>
    internal const byte Flag = 0x40;

    /// <summary>The least bytes of a number in a set, so that small numbers have the same tag.</summary>
    private const int LeastBytesInSet = 2;

    private const byte OneTagFlag = 0x20;
    private const byte SetWithOneTag = (byte)ValueKind.Set | Flag | OneTagFlag;
    private const byte NumberFlag = 0x80;

    /// <summary>Returns the most items of a type; 0 if it has no compact form.</summary>
    public static int MaxItemsOf(ValueKind kind) => kind is ValueKind.Set or ValueKind.Hash ? 512 : kind == ValueKind.SortedSet ? 128 : 0;

    /// <summary>Returns the bytes that a name or a value takes, with its tag.</summary>
    public static int BytesOf(ReadOnlySpan<byte> text) => 1 + (IsNumber(text, out long number) ? BytesOf(number) : text.Length);

    /// <summary>Returns the tag that a member of at most <see cref="MaxPartBytes"/> has in a set.</summary>
    public static byte TagInSet(ReadOnlySpan<byte> member) => Write(member, stackalloc byte[MaxPartBytes], isInSet: true);

    /// <summary>Returns the length of the part that has a tag.</summary>
    public static int LengthOf(byte tag) => tag & ~NumberFlag;

    /// <summary>Returns the number of parts that an item has.</summary>
    internal static int PartsOfItem(ValueKind kind) => kind == ValueKind.Set ? 1 : 2;

    internal static ValueKind KindOf(ReadOnlySpan<byte> bytes) => HasOneTag(bytes) ? ValueKind.Set : (ValueKind)(bytes[0] & ~Flag);

    /// <summary>Returns true for a set that holds one tag for all members. <see cref="TagsIn"/> does not apply to it.</summary>
    internal static bool HasOneTag(ReadOnlySpan<byte> bytes) => bytes[0] == SetWithOneTag;

    /// <summary>Returns the length that a collection has with a tag for each part. <see cref="MaxBytes"/> limits this length.</summary>
    internal static int LengthWithAllTags(ReadOnlySpan<byte> bytes) => bytes.Length + (HasOneTag(bytes) ? PartsIn(bytes) - 1 : 0);

    internal static int CountOf(ReadOnlySpan<byte> bytes) => KindOf(bytes) == ValueKind.Set ? PartsIn(bytes) : PartsIn(bytes) / 2;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static int PartsIn(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[1..]);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static ReadOnlySpan<byte> TagsIn(ReadOnlySpan<byte> bytes) => bytes.Slice(HeadBytes, PartsIn(bytes));

    /// <summary>Returns true if bytes have this format, and at least one item.</summary>
    internal static bool IsOne(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length is <= HeadBytes or > MaxBytes || MaxItemsOf(KindOf(bytes)) == 0) return false;
        if (!HasOneTag(bytes)) return (KindOf(bytes) == ValueKind.Set || PartsIn(bytes) % 2 == 0) && HasWholeParts(bytes);
        int partBytes = PartsIn(bytes) * LengthOf(bytes[HeadBytes]);
        return AreTags(bytes.Slice(HeadBytes, 1)) && partBytes > 0 && bytes.Length == HeadBytes + 1 + partBytes
            && LengthWithAllTags(bytes) <= MaxBytes;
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
        for (; tags.Length >= Vector128<byte>.Count; tags = tags[Vector128<byte>.Count..]) length += LengthOf(Vector128.Create(tags));
        foreach (byte tag in tags) length += LengthOf(tag);
        return length;
    }

    /// <summary>Returns the length of the parts that have these sixteen tags.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static int LengthOf(Vector128<byte> tags)
    {
        Vector128<byte> lengths = Vector128.AndNot(tags, Vector128.Create(NumberFlag));
        return Sse2.IsSupported
            ? (int)Vector128.Sum(Sse2.SumAbsoluteDifferences(lengths, default).AsUInt64())
            : Vector128.Sum(Vector128.WidenLower(lengths) + Vector128.WidenUpper(lengths));
    }

    /// <summary>Writes a name or a value of at most <see cref="MaxPartBytes"/>, and returns its tag.</summary>
    internal static byte Write(ReadOnlySpan<byte> text, Span<byte> part, bool isInSet = false)
    {
        if (!IsNumber(text, out long number))
        {
            text.CopyTo(part);
            return (byte)text.Length;
        }

        BinaryPrimitives.WriteInt64LittleEndian(part, number);
        return (byte)(NumberFlag | Math.Max(BytesOf(number), isInSet ? LeastBytesInSet : 1));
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
        if (parts == 0 && KindOf(buffer) == ValueKind.Set && edit.Tags is [> 0 and var first])
            (buffer[0], buffer[HeadBytes], length) = (SetWithOneTag, first, HeadBytes + 1);

        if (HasOneTag(buffer))
        {
            if (!edit.Tags.ContainsAnyExcept(buffer[HeadBytes])) return ChangeWithOneTag(buffer, length, edit);
            length = RepeatTag(buffer, length);
        }

        int behindTags = HeadBytes + edit.First + edit.Removed;
        int from = HeadBytes + parts + LengthOf(buffer.Slice(HeadBytes, edit.First));
        int to = from + LengthOf(buffer.Slice(HeadBytes + edit.First, edit.Removed));
        int newTo = from + moreTags + edit.Bytes.Length;

        // The bytes between the changed tags and the changed parts move, and so do those behind. Neither may overwrite the other.
        if (moreTags < 0) NearCopy.Move(buffer[behindTags..from], buffer[(behindTags + moreTags)..]);
        if (newTo != to) NearCopy.Move(buffer[to..length], buffer[newTo..]);
        if (moreTags > 0) NearCopy.Move(buffer[behindTags..from], buffer[(behindTags + moreTags)..]);
        edit.Tags.CopyTo(buffer[(HeadBytes + edit.First)..]);
        edit.Bytes.CopyTo(buffer[(from + moreTags)..]);
        BinaryPrimitives.WriteUInt16LittleEndian(buffer[1..], (ushort)(parts + moreTags));
        return length + newTo - to;
    }

    private static int ChangeWithOneTag(Span<byte> set, int length, in CompactEdit edit)
    {
        int each = LengthOf(set[HeadBytes]), from = HeadBytes + 1 + (edit.First * each), to = from + (edit.Removed * each);
        NearCopy.Move(set[to..length], set[(from + edit.Bytes.Length)..]);
        edit.Bytes.CopyTo(set[from..]);
        BinaryPrimitives.WriteUInt16LittleEndian(set[1..], (ushort)(PartsIn(set) + edit.Tags.Length - edit.Removed));
        return length + edit.Bytes.Length - (to - from);
    }

    /// <summary>Gives each member of a set its own tag, and returns the new length.</summary>
    private static int RepeatTag(Span<byte> set, int length)
    {
        int members = PartsIn(set);
        set[(HeadBytes + 1)..length].CopyTo(set[(HeadBytes + members)..]);
        set.Slice(HeadBytes, members).Fill(set[HeadBytes]);
        set[0] ^= OneTagFlag;
        return length + members - 1;
    }

    /// <summary>Returns true only for the text that the number gives again: without a leading zero or "-0".</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool IsNumber(ReadOnlySpan<byte> text, out long number)
    {
        number = 0;
        return text is [<= (byte)'9', ..] and not ([(byte)'0', _, ..] or [(byte)'-', (byte)'0', ..])
            && DecimalText.TryParse(text, out number);
    }

    private static int BytesOf(long number) => 1 + ((64 - (int)long.LeadingZeroCount(number < 0 ? ~number : number)) / 8);
}
