using System.Buffers.Binary;

namespace Gache.Store;

/// <summary>
/// Reads a small hash or list. Each is one ordinary value, so it is copied, moved, watched and backed up like all others.
/// </summary>
/// <remarks>
/// Format: eight bytes with which no text begins, the kind (1 byte), then for each item its length (4, little-endian) and its bytes.
/// A hash has each field before its value. A value in any other form is a string.
/// A string that begins with these eight bytes is no ordinary value, but a <see cref="Store.Items.StringRecord"/>.
/// </remarks>
public ref struct PackedValue
{
    /// <summary>The bytes before the first item.</summary>
    public const int HeadBytes = 9;

    /// <summary>The bytes of an item beside its content.</summary>
    public const int ItemHeadBytes = sizeof(uint);

    /// <summary>Commands keep a hash or a list in this form while it has at most so many fields or elements.</summary>
    public const int MaxSmallElements = 128;

    /// <summary>The same limit for the length of the value.</summary>
    public const int MaxSmallBytes = 4 * 1024;

    /// <summary>Checks the form of a value, and counts its items. It costs one comparison for a string.</summary>
    public PackedValue(ReadOnlySpan<byte> value)
    {
        if (value.Length <= HeadBytes || !value.StartsWith(Magic)) return;
        ReadOnlySpan<byte> rest = value[HeadBytes..];
        int items = 0;
        for (; BinaryPrimitives.TryReadUInt32LittleEndian(rest, out uint length) && length <= rest.Length - ItemHeadBytes; items++)
            rest = rest[(ItemHeadBytes + (int)length)..];

        CheckedItems = items;
        if (!rest.IsEmpty) return;
        var kind = (ValueKind)value[HeadBytes - 1];
        if (kind != ValueKind.List && (kind != ValueKind.Hash || CheckedItems % 2 != 0)) return;
        (Kind, Count) = (kind, CheckedItems);
        Items = value[HeadBytes..];
    }

    /// <summary>Says whether the value is a hash, a list, or neither.</summary>
    public ValueKind Kind { get; }

    /// <summary>The number of all items. A hash has two for each field.</summary>
    public int Count { get; }

    /// <summary>The number of items that the check has passed. A string may look like a list up to its last byte.</summary>
    public int CheckedItems { get; }

    /// <summary>The encoded items.</summary>
    public ReadOnlySpan<byte> Items { get; }

    /// <summary>The position of the next item in <see cref="Items"/>.</summary>
    public int Position { get; set; }

    /// <summary>True if all items were read.</summary>
    public readonly bool IsAtEnd => Position == Items.Length;

    private static ReadOnlySpan<byte> Magic => [0xFF, (byte)'g', (byte)'a', (byte)'c', (byte)'h', (byte)'e', 0xFE, 1];

    /// <summary>Returns true if a value is a hash or a list.</summary>
    public static bool Is(ReadOnlySpan<byte> value) => new PackedValue(value).Kind != ValueKind.String;

    /// <summary>Returns true if a value begins like a hash or a list. It does not check the items.</summary>
    public static bool HasMagic(ReadOnlySpan<byte> value) => value.StartsWith(Magic);

    /// <summary>Returns true if a value begins like a hash or a list after a part of it is overwritten.</summary>
    internal static bool MayResultFrom(ReadOnlySpan<byte> value, int offset, ReadOnlySpan<byte> part)
    {
        for (int i = 0; i < Magic.Length; i++)
            if (Magic[i] != (i >= offset && i - offset < part.Length ? part[i - offset] : i < value.Length ? value[i] : 0)) return false;

        return true;
    }

    /// <summary>Writes the beginning of a value. Its items follow, each as a blob.</summary>
    public static void WriteHead(Primitives.ByteWriter writer, ValueKind kind)
    {
        writer.WriteBytes(Magic);
        writer.WriteByte((byte)kind);
    }

    /// <summary>Reads the next item.</summary>
    public ReadOnlySpan<byte> Next()
    {
        ReadOnlySpan<byte> item = Items.Slice(Position + ItemHeadBytes, BinaryPrimitives.ReadInt32LittleEndian(Items[Position..]));
        Position += ItemHeadBytes + item.Length;
        return item;
    }
}
