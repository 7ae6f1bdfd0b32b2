using System.Buffers.Text;
using System.IO.Hashing;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>
/// Where a scan continues, as clients receive it: base64url of a version (1 byte), slot, last key, and checksum (4 bytes). Clients must not
/// interpret it. A cursor of a listing in key order has a version of its own, and its slot is 0.
/// </summary>
/// <remarks>No URL holds a long key. A cursor has its beginning and its hash, and <see cref="ExpandAsync"/> searches for it.</remarks>
internal static class ScanCursor
{
    private const byte BySlot = 1;
    private const byte ByKey = 2;

    /// <summary>The most characters of a cursor.</summary>
    public const int MaxLength = (1 + 2 + 2 + StoreLimits.MaxKeyBytes + sizeof(ulong) + 4 + 2) / 3 * 4;

    /// <summary>Encodes a position.</summary>
    public static string Encode(ScanPosition position) => Encode(position, BySlot);

    /// <summary>Encodes the key after which a listing in key order continues. An empty one stands for the beginning.</summary>
    public static string EncodeInKeyOrder(ReadOnlyMemory<byte> after) => Encode(new ScanPosition(0, after), ByKey);

    /// <summary>Finds the long key that a cursor stands for. If that key is gone, the keys with its beginning come again.</summary>
    /// <param name="position">A result of <see cref="Parse"/>.</param>
    /// <param name="prefix">The prefix of the listing. The caller has the right to it.</param>
    /// <param name="hiddenBytes">The bytes at the beginning of each key that were not in the cursor.</param>
    /// <param name="isInKeyOrder">True if the cursor names no slot.</param>
    /// <param name="pages">Reads keys.</param>
    /// <param name="gone">Cancelled when nobody waits any more.</param>
    public static async ValueTask<(ScanPosition? Position, RequestFailure? Stop)> ExpandAsync(
        ScanPosition? position, byte[] prefix, int hiddenBytes, bool isInKeyOrder, KeyPages pages, CancellationToken gone)
    {
        if (position is not { } given || given.After.Length <= hiddenBytes + StoreLimits.MaxKeyBytes) return (position, null);
        ReadOnlyMemory<byte> beginning = given.After[..(hiddenBytes + StoreLimits.MaxKeyBytes)];
        SlotSpan span = isInKeyOrder ? SlotSpan.Of(beginning.ToArray()) : new SlotSpan(given.Slot, given.Slot);
        var bounds = new PageBounds(span.Last, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
        for (ScanPosition from = span.Begin(null); beginning.Span.StartsWith(prefix) && !gone.IsCancellationRequested;)
        {
            var merge = new ScanMerge(from, span.Last, bounds.MaxKeys, bounds.MaxBytes);
            if (await pages.ReadAsync(merge, beginning, bounds, gone).ConfigureAwait(false) is { } stop) return (null, stop);
            foreach (ScannedKey key in merge.Keys)
            {
                if (Shorten(key.Key[hiddenBytes..]).Span.SequenceEqual(given.After.Span[hiddenBytes..]))
                    return (given with { After = key.Key }, null);
            }

            if (merge.IsComplete) break;
            from = merge.Position;
        }

        return (given with { After = beginning }, null);
    }

    private static ReadOnlyMemory<byte> Shorten(ReadOnlyMemory<byte> key) =>
        key.Length <= StoreLimits.MaxKeyBytes ? key : (byte[])[.. key.Span[..StoreLimits.MaxKeyBytes], .. XxHash3.Hash(key.Span)];

    private static string Encode(ScanPosition position, byte version)
    {
        position = position with { After = Shorten(position.After) };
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
    public const string Words = "the cursor is not valid. Copy the complete cursor from the previous response, without changes";
}
