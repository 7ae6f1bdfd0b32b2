using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Items;

/// <summary>Joins the items of a string, or makes a <see cref="PackedValue"/> of those of a hash or list, for HTTP clients.</summary>
/// <remarks>A transaction reads at apply, so the result is a format (P5).</remarks>
internal static class PackedItems
{
    /// <summary>A collection with more items is not packed. These take about 30 ms (P10).</summary>
    private const int MaxItems = 200_000;

    /// <summary>A <see cref="HashItem"/> has at most this many bytes that are not packed: its number, and a length.</summary>
    private const int MaxUnpackedBytes = 14;

    /// <summary>Returns false if the head alone shows that <see cref="Of"/> has no result.</summary>
    public static bool MayFit(in CollectionHead head, int maxBytes) =>
        head.Size.IsString ? head.Count <= maxBytes : head.Size.HasPackedForm && head.Values <= Math.Min(MaxItems, maxBytes / sizeof(int));

    /// <summary>Returns null if the result would exceed the limit, or if the collection has another type.</summary>
    public static byte[]? Of(BlockForest blocks, int slot, in CollectionHead head, int maxBytes, PassedTime now)
    {
        if (!MayFit(head, maxBytes)) return null;
        if (head.Size.IsString) return OfString(blocks, slot, head);
        if (head.Bytes > maxBytes && HasTooManyBytes(blocks, slot, head, maxBytes, now)) return null;
        var packed = new ByteWriter();
        if (head.Kind == ValueKind.List) return TryWriteList(blocks, slot, head, maxBytes, packed) ? packed.Written.ToArray() : null;
        PackedValue.WriteHead(packed, head.Kind);
        List<ulong> numbers = [];
        List<Range> fields = [];
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var cursor = default(BlockCursor);
        cursor.SeekFrom(blocks, Trees.ItemsOf(slot), prefix);
        for (long left = head.Items; left > 0; left--, cursor.MoveNext())
        {
            if (now.Ends(cursor.Record.Due)) continue;
            int from = packed.Length;
            var item = new HashItem(cursor.Record.Key[prefix.Length..], cursor.Record.Value, head.StaysExpanded);
            packed.WriteBlob(item.Field);
            if (packed.Length + PackedValue.ItemHeadBytes + item.Value.Length > maxBytes) return null;
            packed.WriteBlob(item.Value);
            numbers.Add(item.Number);
            fields.Add(from..packed.Length);
        }

        byte[] bytes = packed.Written.ToArray();
        CollectionsMarshal.AsSpan(numbers).Sort(CollectionsMarshal.AsSpan(fields));
        int at = PackedValue.HeadBytes;
        foreach (Range field in fields)
        {
            packed.Written[field].CopyTo(bytes.AsSpan(at));
            at += field.End.Value - field.Start.Value;
        }

        return bytes;
    }

    /// <summary>Does the same for the value of a compact head.</summary>
    public static byte[]? OfCompact(ReadOnlySpan<byte> head, int maxBytes)
    {
        if (CompactFormat.KindOf(head) != ValueKind.Hash || head.Length > maxBytes) return null;
        ReadOnlySpan<byte> packed = ListCopy.Pack(head, new ByteWriter(2 * head.Length));
        return packed.Length <= maxBytes ? packed.ToArray() : null;
    }

    /// <summary>Returns true if the lengths of the values alone exceed the limit. It reads no cold value.</summary>
    private static bool HasTooManyBytes(BlockForest blocks, int slot, in CollectionHead head, int maxBytes, PassedTime now)
    {
        long bytes = 0;
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(blocks, Trees.ItemsOf(slot), prefix); bytes <= maxBytes && cursor.IsAtPrefix(prefix); cursor.MoveNext())
        {
            BlockRecord item = cursor.Record;
            if (item is { IsLarge: true, IsHead: false } && !now.Ends(item.Due)) bytes += item.ValueLength - MaxUnpackedBytes;
        }

        return bytes > maxBytes;
    }

    /// <summary>Fills a writer with a packed list. Returns false if that exceeds the limit.</summary>
    private static bool TryWriteList(BlockForest blocks, int slot, in CollectionHead head, int maxBytes, ByteWriter packed)
    {
        PackedValue.WriteHead(packed, ValueKind.List);
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        Span<byte> digits = stackalloc byte[DecimalText.MaxBytes];
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(blocks, Trees.ItemsOf(slot), prefix); cursor.IsAtPrefix(prefix); cursor.MoveNext())
        {
            ReadOnlySpan<byte> value = cursor.Record.Value;
            if (cursor.Record.IsHead)
            {
                for (var run = new ListRun(value, skipped: 0, digits); run.HasNext;) packed.WriteBlob(run.Next());
                if (packed.Length > maxBytes) return false;
            }
            else if (packed.Length + PackedValue.ItemHeadBytes + value.Length > maxBytes) return false;
            else packed.WriteBlob(value);
        }

        return true;
    }

    private static byte[] OfString(BlockForest blocks, int slot, in CollectionHead head)
    {
        byte[] bytes = new byte[head.Count];
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(blocks, Trees.ItemsOf(slot), prefix); cursor.IsAtPrefix(prefix); cursor.MoveNext())
        {
            int offset = StringItem.OffsetOf(cursor.Record.Key[prefix.Length..]);
            if (offset >= bytes.Length) break;
            cursor.Record.Value[..Math.Min(StringItem.Bytes, bytes.Length - offset)].CopyTo(bytes.AsSpan(offset));
        }

        return bytes;
    }
}
