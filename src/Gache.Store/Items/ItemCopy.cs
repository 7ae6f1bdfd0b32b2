using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Carries out <see cref="EffectKind.CopyItems"/>, leaf by leaf.</summary>
internal static unsafe class ItemCopy
{
    /// <summary>The most bytes that name the source: its slot (2, little-endian), and the prefix of its items.</summary>
    public const int MaxSourceBytes = sizeof(ushort) + ItemKeys.MaxPrefixBytes;

    /// <summary>Writes the effect's value, and returns the written part of the buffer.</summary>
    public static Span<byte> WriteSource(int slot, ulong id, Span<byte> buffer)
    {
        (buffer[0], buffer[1]) = ((byte)slot, (byte)(slot >> 8));
        return buffer[..(sizeof(ushort) + ItemKeys.Prefix(id, buffer[sizeof(ushort)..]).Length)];
    }

    /// <summary>Returns true if the bytes name a source.</summary>
    public static bool IsSource(ReadOnlySpan<byte> value) =>
        value.Length > sizeof(ushort) && SlotOf(value) < Slot.Count && ItemKeys.IsPrefix(value[sizeof(ushort)..]);

    /// <summary>Copies the items, and returns their length as <see cref="CollectionHead.Bytes"/> counts it.</summary>
    /// <param name="table">The records.</param>
    /// <param name="effect">The effect. Its target has no items yet.</param>
    /// <param name="keys">The command that is measured meanwhile, or null. The copy ends early if that is refused.</param>
    [SkipLocalsInit]
    public static long Run(SlotTable table, in KeyEffect effect, Keyspace? keys = null)
    {
        (int sourceTree, int tree) = (Trees.ItemsOf(SlotOf(effect.Value)), Trees.ItemsOf(effect.Slot));
        ReadOnlySpan<byte> source = effect.Value[sizeof(ushort)..];
        byte* buffer = stackalloc byte[LeafDraft.BufferBytes];
        var leaf = new LeafDraft(effect.Key, buffer);
        Span<byte> nextBuffer = stackalloc byte[ItemKeys.MaxBytes];
        Unsafe.SkipInit(out BlockCursor cursor);
        (long items, long bytes) = (0, 0);
        long sourceItems = table.Blocks.RankOf(sourceTree, ItemKeys.Prefix(ItemKeys.IdOf(source) + 1, nextBuffer))
            - table.Blocks.RankOf(sourceTree, source);
        Invariant.Holds(sourceItems == effect.Count, "a copy does not find the items of its source");
        for (Span<byte> next = Copy(source, nextBuffer); items < sourceItems && keys?.IsRefused is not true;)
        {
            // The target's id may be longer or shorter. So the new key decides whether the record has memory outside its block.
            cursor.SeekFrom(table.Blocks, sourceTree, next);
            BlockRecord first = cursor.Record;
            for (; items < sourceItems && leaf.TryAdd(cursor.Record, source.Length); items++) cursor.MoveNext();
            if (leaf.Count == 0) cursor.MoveNext();

            // Each change may move the blocks of the source, so the cursor is placed again.
            next = Copy(cursor.IsAtEnd ? default : cursor.Record.Key, nextBuffer);
            long copied = leaf.Count == 0
                ? CollectionHead.BytesOfItem(effect.Key.Length + first.Key.Length - source.Length, first.ValueLength)
                : leaf.ItemBytes;
            keys?.Spend(copied);
            (items, bytes) = (items + (leaf.Count == 0 ? 1 : 0), bytes + copied);
            if (leaf.Count == 0) CopyAlone(table, tree, effect.Key, first);
            else leaf.InsertInto(table, tree);
        }

        return bytes;
    }

    [SkipLocalsInit]
    private static void CopyAlone(SlotTable table, int tree, ReadOnlySpan<byte> prefix, BlockRecord record)
    {
        var item = new Item(record, rank: 0);
        Span<byte> key = stackalloc byte[prefix.Length + item.Key.Length];
        prefix.CopyTo(key);
        item.Key.CopyTo(key[prefix.Length..]);
        ReadOnlySpan<byte> value = record.IsLarge ? item.Value : Copy(item.Value, stackalloc byte[BlockRecord.InlineBytesMax]);
        table.Set(tree, key, ItemKeys.Revision, value, isHead: item.IsRun);
    }

    private static int SlotOf(ReadOnlySpan<byte> source) => source[0] | (source[1] << 8);

    private static Span<byte> Copy(scoped ReadOnlySpan<byte> bytes, Span<byte> buffer)
    {
        bytes.CopyTo(buffer);
        return buffer[..bytes.Length];
    }
}
