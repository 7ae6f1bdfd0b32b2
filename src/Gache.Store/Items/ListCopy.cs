using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Copies the items of a small list for observers. Most changes have no watcher, so only a reader decodes the runs.</summary>
/// <remarks>
/// A run keeps its bytes. A single element has a zero and its length (2 bytes) before it. So a copy is never longer than the
/// <see cref="PackedValue"/>. It is no format, because only the process that made it reads it.
/// The head of a compact hash serves as such a copy, too: it is one run of fields and values.
/// </remarks>
public static class ListCopy
{
    private const byte SingleMark = 0;
    private const int SingleHeadBytes = 1 + sizeof(ushort);

    /// <summary>Fills a writer with the <see cref="PackedValue"/> of a copy, and returns its bytes.</summary>
    public static ReadOnlySpan<byte> Pack(scoped ReadOnlySpan<byte> copy, ByteWriter packed)
    {
        packed.Clear();
        PackedValue.WriteHead(packed, CollectionHead.KindOf(copy) == ValueKind.Hash ? ValueKind.Hash : ValueKind.List);
        Span<byte> digits = stackalloc byte[DecimalText.MaxBytes];
        for (var reader = new ByteReader(copy); reader.Remaining > 0;)
        {
            ReadOnlySpan<byte> item = copy[^reader.Remaining..];
            bool isRun = reader.ReadByte() != SingleMark;
            ReadOnlySpan<byte> tagsOrElement = reader.ReadBytes(reader.ReadUInt16());
            if (isRun)
            {
                for (var run = new ListRun(item, skipped: 0, digits); run.HasNext;) packed.WriteBlob(run.Next());
                reader.ReadBytes(CompactFormat.LengthOf(tagsOrElement));
            }
            else packed.WriteBlob(tagsOrElement);
        }

        return packed.Written;
    }

    /// <summary>Fills a writer with the copy of a list. Returns false if that exceeds <see cref="PackedValue.MaxSmallBytes"/>.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)] // a caller would clear the large cursor for each collection
    internal static bool TryWrite(BlockForest blocks, int slot, in CollectionHead head, ByteWriter copy)
    {
        copy.Clear();
        Span<byte> prefix = ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(blocks, Trees.ItemsOf(slot), prefix); cursor.IsAtPrefix(prefix); cursor.MoveNext())
        {
            BlockRecord item = cursor.Record;
            if (copy.Length + SingleHeadBytes + item.ValueLength > PackedValue.MaxSmallBytes) return false;
            if (!item.IsHead)
            {
                copy.WriteByte(SingleMark);
                copy.WriteUInt16((ushort)item.Value.Length);
            }

            copy.WriteBytes(item.Value);
        }

        return true;
    }
}
