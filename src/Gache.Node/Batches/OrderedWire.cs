using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Batches;

/// <summary>Encodes the bodies of <see cref="CallKind.ScanInOrder"/>, by the rules of <see cref="ManyWire"/>.</summary>
internal static class OrderedWire
{
    /// <summary>Encodes a query.</summary>
    public static ReadOnlyMemory<byte> Encode(OrderedQuery query)
    {
        var writer = new ByteWriter();
        writer.WriteBlob(query.Prefix.Span);
        writer.WriteBlob(query.After.Span);
        writer.WriteBlob(query.Until.Span);
        writer.WriteUInt16((ushort)query.MaxKeys);
        writer.WriteUInt32((uint)query.MaxBytes);
        writer.WriteBoolean(query.WithValues);
        writer.WriteBoolean(query.WithExpiry);
        query.Slots.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a query. Returns null if it is malformed.</summary>
    public static OrderedQuery? ReadQuery(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        byte[] prefix = reader.ReadBlob().ToArray();
        byte[] after = reader.ReadBlob().ToArray();
        byte[] until = reader.ReadBlob().ToArray();
        int maxKeys = reader.ReadUInt16();
        uint maxBytes = reader.ReadUInt32();
        bool withValues = reader.ReadBoolean();
        bool withExpiry = reader.ReadBoolean();
        bool isGood = SlotSet.TryReadFrom(ref reader, out SlotSet slots)
            && reader.Remaining == 0
            && maxKeys is > 0 and <= ScanQuery.MaxKeysOfPage
            && maxBytes <= ScanQuery.MaxBytesOfPage
            && Math.Max(prefix.Length, Math.Max(after.Length, until.Length)) <= StoreLimits.MaxLongKeyBytes;
        if (!isGood) return null;
        return new(prefix, after, slots, maxKeys, (int)maxBytes) { Until = until, WithValues = withValues, WithExpiry = withExpiry };
    }

    /// <summary>Encodes a page, or the refusal of one.</summary>
    public static ReadOnlyMemory<byte> Encode(Inspected<OrderedPage> answer)
    {
        if (answer.Refusal is { } refusal) return ManyWire.Encode(refusal);
        OrderedPage page = answer.Seen!;
        var writer = new ByteWriter(4_096);
        writer.WriteByte(ManyWire.IsAnswer);
        writer.WriteBlob(page.Through.Span);
        ManyWire.WriteKeys(writer, page.Keys);
        page.Slots.WriteTo(writer);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a page. Returns null if it is malformed.</summary>
    public static Inspected<OrderedPage>? ReadPage(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        if (reader.ReadByte() == ManyWire.IsRefusal) return ManyWire.ReadRefusal(ref reader) is { } refusal ? new(null, refusal) : null;
        byte[] through = reader.ReadBlob().ToArray();
        if (through.Length > StoreLimits.MaxLongKeyBytes || ManyWire.ReadKeys(ref reader, bytes) is not { } keys) return null;
        if (!SlotSet.TryReadFrom(ref reader, out SlotSet slots) || reader.Remaining != 0) return null;
        return new(new OrderedPage(Array.ConvertAll(keys, Copy), slots, through), null);
    }

    /// <summary>Copies a key out of its answer. A merge keeps few keys of each answer, and they must not keep all answers (P10).</summary>
    private static ScannedKey Copy(ScannedKey key) =>
        key.Value is { } value ? key with { Key = key.Key.ToArray(), Value = value.ToArray() } : key with { Key = key.Key.ToArray() };
}
