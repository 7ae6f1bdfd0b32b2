using System.Buffers.Text;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>
/// Where a scan continues, as clients receive it: base64url of a version (1 byte), slot, last key, and checksum (4 bytes). Clients must not
/// interpret it. A cursor of a listing in key order has a version of its own, and its slot is 0.
/// </summary>
internal static class ScanCursor
{
    private const byte BySlot = 1;
    private const byte ByKey = 2;

    /// <summary>The most characters of a cursor.</summary>
    public const int MaxLength = (1 + 2 + 2 + StoreLimits.MaxKeyBytes + 4 + 2) / 3 * 4;

    /// <summary>Encodes a position.</summary>
    public static string Encode(ScanPosition position) => Encode(position, BySlot);

    /// <summary>Encodes the key after which a listing in key order continues. An empty one stands for the beginning.</summary>
    public static string EncodeInKeyOrder(ReadOnlyMemory<byte> after) => Encode(new ScanPosition(0, after), ByKey);

    private static string Encode(ScanPosition position, byte version)
    {
        var writer = new ByteWriter(64);
        writer.WriteByte(version);
        position.WriteTo(writer);
        writer.WriteUInt32(Crc32C.Compute(writer.Written));
        return Base64Url.EncodeToString(writer.Written);
    }

    /// <summary>Reads a cursor.</summary>
    /// <param name="text">The cursor.</param>
    /// <param name="isInKeyOrder">True if it must be one of a listing in key order.</param>
    /// <returns>Null if the text is no such cursor: cut off, mistyped, of the other order, or of a later version.</returns>
    public static ScanPosition? Parse(ReadOnlySpan<byte> text, bool isInKeyOrder = false)
    {
        if (text.Length > MaxLength || !Base64Url.IsValid(text)) return null;
        byte[] bytes = Base64Url.DecodeFromUtf8(text);
        if (bytes.Length < 1 + sizeof(uint)) return null;
        var reader = new ByteReader(bytes);
        byte version = reader.ReadByte();
        bool isRead = ScanPosition.TryReadFrom(ref reader, out ScanPosition position);
        uint checksum = reader.ReadUInt32();
        bool isGood = isRead && version == (isInKeyOrder ? ByKey : BySlot) && reader.IsValid && reader.Remaining == 0
            && checksum == Crc32C.Compute(bytes.AsSpan(..^sizeof(uint))) && !position.IsEnd;
        return isGood ? position : null;
    }

    /// <summary>The error text for a malformed cursor.</summary>
    public const string Words = "a cursor must be copied from an earlier answer, whole and unchanged";
}
