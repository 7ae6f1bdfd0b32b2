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

    private const int MaxRecords = (BlockSizes.MaxBytes - Block.HeadBytes) / (Block.IndexBytes + BlockRecord.ItemHeadBytes);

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
        byte* records = stackalloc byte[BlockSizes.MaxBytes];
        byte* leaf = stackalloc byte[BlockSizes.MaxBytes];
        Span<byte> fingerprints = stackalloc byte[MaxRecords];
        Span<ushort> ends = stackalloc ushort[MaxRecords];
        Span<byte> keyBuffer = stackalloc byte[ItemKeys.MaxBytes];
        Span<byte> nextBuffer = stackalloc byte[ItemKeys.MaxBytes];
        effect.Key.CopyTo(keyBuffer);
        Unsafe.SkipInit(out BlockCursor cursor);
        (long items, long bytes) = (0, 0);
        for (Span<byte> next = Copy(source, nextBuffer); !next.IsEmpty && keys?.IsRefused is not true;)
        {
            scoped Span<byte> key = default;
            scoped ReadOnlySpan<byte> value = default;
            (int count, int used, bool isAlone, bool isRun) = (0, 0, false, false);
            for (cursor.SeekFrom(table.Blocks, sourceTree, next); !isAlone && cursor.IsAtPrefix(source); cursor.MoveNext())
            {
                BlockRecord item = cursor.Record;
                key = keyBuffer[..(effect.Key.Length + Copy(item.Key[source.Length..], keyBuffer[effect.Key.Length..]).Length)];
                value = item.Value;
                isRun = item.IsHead;
                var draft = new RecordDraft(key, isRun ? BlockRecord.HeadFlag : default, ItemKeys.Revision, value);
                int length = draft.LengthIn(tree, 0);

                // The target's id may be longer or shorter. So the new key decides whether the record has memory outside its block.
                bool isOutside = key.Length + value.Length > BlockRecord.InlineBytesMax || draft.KeyBytes != key.Length;
                bool isFull = Block.HeadBytes + (Block.IndexBytes * (count + 1)) + used + length > BlockSizes.MaxBytes;
                if (count > 0 && (isOutside || isFull)) break;
                (items, bytes, isAlone) = (items + 1, bytes + CollectionHead.BytesOfItem(key.Length, value.Length), isOutside);
                if (isAlone)
                {
                    if (!item.IsLarge) value = Copy(value, new Span<byte>(records, BlockSizes.MaxBytes)); // its block may move
                    continue;
                }

                new BlockRecord(records + used, length, BlockRecord.ItemHeadBytes).Write(draft, table.Blocks.LongKeys);
                fingerprints[count] = (byte)Crc32C.Compute(key);
                ends[count++] = (ushort)(used += length);
            }

            // Each change may move the blocks of the source, so the cursor is placed again.
            next = Copy(cursor.IsAtPrefix(source) ? cursor.Record.Key : default, nextBuffer);
            keys?.Spend(isAlone ? value.Length : used);
            if (isAlone) table.Set(tree, key, ItemKeys.Revision, value, isHead: isRun);
            if (count == 0) continue;
            var range = new Block(leaf);
            range.Initialize(tree, level: 0, BlockSizes.Count - 1);
            range.Fill(fingerprints[..count], ends[..count], new ReadOnlySpan<byte>(records, used));
            table.InsertRange(range);
        }

        Invariant.Holds(items == effect.Count || keys?.IsRefused is true, "a copy does not find the items of its source");
        return bytes;
    }

    private static int SlotOf(ReadOnlySpan<byte> source) => source[0] | (source[1] << 8);

    private static Span<byte> Copy(scoped ReadOnlySpan<byte> bytes, Span<byte> buffer)
    {
        bytes.CopyTo(buffer);
        return buffer[..bytes.Length];
    }
}
