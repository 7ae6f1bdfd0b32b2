using System.Buffers.Binary;

namespace Gache.Store.Items;

/// <summary>The items of a string that has a head. The head's count is the length of the string.</summary>
/// <remarks>
/// Format (P5): the key is the offset (4 bytes, big-endian), which is a multiple of <see cref="Bytes"/>. A missing item is zeros, and so
/// are the bytes behind the string's end.
/// </remarks>
public static class StringItem
{
    /// <summary>The length of each item's value.</summary>
    public const int Bytes = 256;

    /// <summary>The length of each item's key.</summary>
    public const int KeyBytes = sizeof(int);

    /// <summary>Writes the key of the item that holds a byte into a buffer of <see cref="KeyBytes"/>, and returns the buffer.</summary>
    public static Span<byte> KeyOf(int offset, Span<byte> buffer)
    {
        BinaryPrimitives.WriteInt32BigEndian(buffer, offset - (offset % Bytes));
        return buffer;
    }

    /// <summary>Returns the offset of an item's first byte.</summary>
    public static int OffsetOf(ReadOnlySpan<byte> key) => BinaryPrimitives.ReadInt32BigEndian(key);
}
