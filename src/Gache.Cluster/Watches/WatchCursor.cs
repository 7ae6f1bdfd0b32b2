using System.Buffers.Binary;
using System.Buffers.Text;
using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>Says which changes of which slots a watcher has seen. A client sends this text back to continue.</summary>
/// <remarks>
/// The text is base64url of: format (1 byte), cluster (4), first slot (varint), number of different places (varint), each place as epoch and revision
/// (varints), the place of each slot (<see cref="CursorShape"/>), and CRC-32C of all that (4). The checksum protects against cut and mistyped text.
/// The content of a cursor is checked against the shards' histories.
/// </remarks>
public static class WatchCursor
{
    /// <summary>
    /// The longest text that is accepted, and so the longest that is sent. The headers of a request have 32 KiB together. Up to 256 different places
    /// fit, even if each slot has another place than its neighbours. More fit if some places are rare.
    /// </summary>
    public const int MaxChars = 24 * 1024;

    /// <summary>This many ranges always fit.</summary>
    internal const int SurelyFitting = 256;

    private const byte Format = 2;

    /// <summary>Returns a cursor.</summary>
    /// <param name="cluster">The cluster. A cursor means nothing in another one.</param>
    /// <param name="places">The places in order, each beginning where the one before ends.</param>
    /// <param name="openSlot">A slot of the entry that the client has only in part; null between two entries.</param>
    /// <returns>The text. The caller must check that it is not longer than <see cref="MaxChars"/> before sending it to a client.</returns>
    public static string Encode(ClusterId cluster, IEnumerable<SlotPlace> places, int? openSlot = null)
    {
        ArgumentNullException.ThrowIfNull(places);
        return new CursorShape(places.Select(place => (place, false)), openSlot is not null).At(cluster, 0, openSlot ?? 0);
    }

    /// <summary>Reads the cursor of a client that watches these keys.</summary>
    /// <returns>False for anything that <see cref="Encode"/> did not write for this cluster and exactly the slots of these keys.</returns>
    public static bool TryParse(string? text, ClusterId cluster, WatchFilter filter, out List<SlotPlace> places) =>
        TryParse(text, cluster, filter, out places, out _);

    /// <summary>Also reads the slot of the entry that the client has only in part.</summary>
    internal static bool TryParse(string? text, ClusterId cluster, WatchFilter filter, out List<SlotPlace> places, out int? openSlot)
    {
        ArgumentNullException.ThrowIfNull(filter);
        (places, openSlot) = ([], null);
        if (text is null || text.Length is 0 or > MaxChars || !Base64Url.IsValid(text)) return false;
        byte[] bytes = Base64Url.DecodeFromChars(text);
        if (bytes.Length < 4 || Crc32C.Compute(bytes.AsSpan(0, bytes.Length - 4)) != BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - 4))) return false;
        var reader = new ByteReader(bytes.AsSpan(0, bytes.Length - 4));
        return reader.ReadByte() == Format && reader.ReadUInt32() == Mark(cluster) && CursorShape.TryRead(ref reader, places, out openSlot)
            && places[0].First == filter.FirstSlot && places[^1].Last == filter.LastSlot && filter.Includes(openSlot ?? filter.FirstSlot);
    }

    internal static void WriteHead(ByteWriter writer, ClusterId cluster)
    {
        writer.WriteByte(Format);
        writer.WriteUInt32(Mark(cluster));
    }

    internal static string Seal(ByteWriter writer)
    {
        writer.WriteUInt32(Crc32C.Compute(writer.Written));
        return Base64Url.EncodeToString(writer.Written);
    }

    private static uint Mark(ClusterId cluster) => (uint)(cluster.Value ^ (cluster.Value >> 32));
}
