using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>The items of collections. Those of a removed collection are deleted in slices.</summary>
public sealed partial class KeyValueStore
{
    /// <summary>This many items go together with their head. So a small collection needs no tombstone and no further entry.</summary>
    internal const int DroppedAtOnce = 8;

    /// <summary>A page, a group of reads and a step of the replica pack no further collection after this much work: about 5 ms.</summary>
    public const int MaxPackingWork = 32_768;

    private const int PackedBytesOfWork = 128; // they take as long as an item

    /// <summary>The limits of <see cref="SweepFurther"/>: about a millisecond. They are a format (P5).</summary>
    private const int FurtherSlices = 30, ItemsOfFurtherSlice = 512, MaxFurtherBytes = 512 * 1024;

    private readonly SortedSet<int> sweeping = []; // the served slots that have tombstones of removed collections
    private readonly ByteWriter runEdits = new();
    private long sweptItemBytes; // of keys and values; only its differences are equal on all replicas

    /// <summary>A counter that rises by about one for each item of <see cref="Pack"/>, and with reads from disk. Not replicated.</summary>
    public long PackingWork
    {
        get => field + ColdWork;
        private set => field = value - ColdWork;
    }

    /// <summary>A counter that rises by the bytes of each deleted item of a removed collection. It is not replicated.</summary>
    public long SweptBytes { get; private set; }

    /// <summary>Returns a string, a hash, a list or a document as one value; null if it is too large, or of another type.</summary>
    /// <param name="slot">The slot of the key.</param>
    /// <param name="value">The key's present value, which is a head.</param>
    /// <param name="maxBytes">The limit of the result. It also limits the work.</param>
    public byte[]? Pack(int slot, in ValueRef value, int maxBytes)
    {
        CollectionHead head = value.Head!.Value;
        if (!head.HasItems)
        {
            if (head.Count > maxBytes) return null;
            PackingWork += head.Count / PackedBytesOfWork;
            return (head.Size.IsString ? value.Bytes : value.Document).ToArray();
        }

        if (head.IsCompact)
        {
            PackingWork += head.Size.HasPackedForm && value.Stored.Length <= maxBytes ? head.Count : 0;
            return PackedItems.OfCompact(value.Stored, maxBytes);
        }

        long bytes = head.Size.IsString ? head.Count : head.Bytes;
        if (PackedItems.MayFit(head, maxBytes)) PackingWork += head.Values + (Math.Min(bytes, maxBytes) / PackedBytesOfWork);
        return PackedItems.Of(table.Blocks, slot, head, maxBytes, PassedIn(slot));
    }

    /// <summary>Returns the ordinary value that a small hash or list was below level 5; null for any other head.</summary>
    public byte[]? PackIfSmall(int slot, in ValueRef value) =>
        value.Head is { IsSmallHash: true } or { IsSmallList: true } ? Pack(slot, value, 2 * PackedValue.MaxSmallBytes) : null;

    /// <summary>Drops the items of a key if it holds a collection. Call this before the key is removed or gets another value.</summary>
    private void DropItemsOf(int slot, ReadOnlySpan<byte> key)
    {
        if (table.Blocks.IsEmpty(Trees.ItemsOf(slot)) || !table.Blocks.TryFind(slot, key, out BlockRecord record) || !record.IsHead) return;
        KeyChanging?.Invoke(key);
        if (record.Head is { IsCompact: false } head)
            Drop(slot, ItemKeys.Prefix(head.Id, stackalloc byte[ItemKeys.MaxPrefixBytes]));
    }

    private void Drop(int slot, ReadOnlySpan<byte> prefix)
    {
        Span<byte> tombstone = ItemKeys.Tombstone(prefix, stackalloc byte[1 + ItemKeys.MaxPrefixBytes]);
        if (table.Blocks.TryFind(Trees.ItemsOf(slot), tombstone, out _)) return; // the head had expired, and an effect drops it again
        RemoveItems(slot, prefix, DroppedAtOnce);
        if (!HasItems(slot, prefix)) return;
        PutItem(slot, tombstone, default);
        sweeping.Add(slot);
    }

    private void Sweep(int most)
    {
        Span<byte> tombstone = stackalloc byte[1 + ItemKeys.MaxPrefixBytes];
        while (most > 0 && sweeping.Count > 0)
        {
            int slot = sweeping.Min;
            table.Blocks.TryFirst(Trees.ItemsOf(slot), out BlockRecord found);
            Invariant.Holds(table.HasDroppedItems(slot) && ItemKeys.IsTombstone(found.Key), $"slot {slot} is swept, but has no tombstone");
            int length = found.Key.Length;
            found.Key.CopyTo(tombstone);
            most -= 1 + RemoveItems(slot, tombstone[1..length], most);
            if (HasItems(slot, tombstone[1..length])) return;

            // The tombstone goes with the last item, because the id is free from then on.
            table.Remove(Trees.ItemsOf(slot), tombstone[..length]);
            NoteChange(Trees.ItemsOf(slot), tombstone[..length], isRemoval: true);
            Schedule(slot);
        }
    }

    /// <summary>Deletes more slices of small items, if a time entry says so. Its sync would cost more than one slice.</summary>
    private void SweepFurther()
    {
        long end = sweptItemBytes + MaxFurtherBytes;
        for (int slice = 0; slice < FurtherSlices && sweptItemBytes < end; slice++) Sweep(ItemsOfFurtherSlice);
    }

    private void PutItem(int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        table.Set(Trees.ItemsOf(slot), key, ItemKeys.Revision, value);
        NoteChange(Trees.ItemsOf(slot), key);
    }

    /// <summary>Changes a run. If the next effect on items continues these edits, it makes them together with its own.</summary>
    [SkipLocalsInit]
    private void EditRun(int slot, ReadOnlySpan<byte> key, ReadOnlySpan<byte> edits, bool isContinued)
    {
        runEdits.WriteBytes(edits);
        if (isContinued) return;
        Unsafe.SkipInit(out BlockPath path);
        table.Blocks.Seek(Trees.ItemsOf(slot), key, ref path);
        table.EditRun(ref path, key, runEdits.Written);
        runEdits.Clear();
        NoteChange(Trees.ItemsOf(slot), key);
    }

    private void CopyItems(in KeyEffect effect)
    {
        Invariant.Holds(!HasItems(effect.Slot, effect.Key), $"entry {AppliedIndex} copies items to an id that is in use");
        DerivedBytes += ItemCopy.Run(table, effect);
        NoteNewItems(effect.Slot, effect.Key);
    }

    [SkipLocalsInit]
    private void AppendItems(in KeyEffect effect)
    {
        Span<byte> first = AppendedItems.FirstKey(effect, stackalloc byte[ItemKeys.MaxBytes]);
        Invariant.Holds(!HasItems(effect.Slot, first), $"entry {AppliedIndex} appends items before others");
        AppendedItems.Insert(table, effect);
        NoteNewItems(effect.Slot, first);
    }

    private void ThinItems(in KeyEffect effect)
    {
        if (exports.Length > 0)
        {
            int tree = Trees.ItemsOf(effect.Slot);
            var cursor = default(BlockCursor);
            cursor.SeekFrom(table.Blocks, tree, effect.Key);
            for (int i = 0; i < effect.Count && !cursor.IsAtEnd; i++, cursor.MoveNext())
                if (ItemThinning.IsMarked(effect.Value, i)) NoteChange(tree, cursor.Record.Key, isRemoval: true);
        }

        ItemThinning.Run(table, effect, undo: null);
    }

    /// <summary>Tells a move about all items of a collection from a key on.</summary>
    private void NoteNewItems(int slot, ReadOnlySpan<byte> from)
    {
        if (exports.Length == 0) return;
        int tree = Trees.ItemsOf(slot);
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(table.Blocks, tree, from); cursor.IsAtPrefix(ItemKeys.PrefixOf(from)); cursor.MoveNext())
            NoteChange(tree, cursor.Record.Key);
    }

    private void SetItemDue(int slot, ReadOnlySpan<byte> key, ulong itemDue)
    {
        Invariant.Holds(table.Blocks.TryFind(Trees.ItemsOf(slot), key, out _), $"entry {AppliedIndex} sets the expiry of a missing item");
        table.SetDue(Trees.ItemsOf(slot), key, itemDue);
        NoteChange(Trees.ItemsOf(slot), key);
    }

    /// <summary>Removes items of one collection, from a key on.</summary>
    /// <returns>Their number.</returns>
    [SkipLocalsInit]
    private int RemoveItems(int slot, ReadOnlySpan<byte> from, int most)
    {
        int tree = Trees.ItemsOf(slot);
        ReadOnlySpan<byte> prefix = ItemKeys.PrefixOf(from);
        bool isDropped = from.Length == prefix.Length;
        Unsafe.SkipInit(out BlockCursor cursor);
        for (int removed = 0, range; removed < most; removed += range)
        {
            cursor.SeekFrom(table.Blocks, tree, from);
            if (!cursor.IsAtPrefix(prefix)) return removed;
            range = SlotTable.RangeAt(in cursor.Path, prefix, most - removed);
            for (int i = 0; i < range; i++)
            {
                BlockRecord item = cursor.Path.Leaf[cursor.Path.IndexAt(0) + i];
                NoteChange(tree, item.Key, isRemoval: true);
                if (!isDropped) continue;
                SweptBytes += KeyMemory.OfItem(item.Key.Length, item.ValueLength);
                sweptItemBytes += item.Key.Length + item.ValueLength;
            }

            table.RemoveRange(ref cursor.Path, range, mayReturn: false);
        }

        return most;
    }

    /// <summary>Returns true if a collection has an item from a key on, which may be its prefix.</summary>
    [SkipLocalsInit]
    private bool HasItems(int slot, ReadOnlySpan<byte> from)
    {
        Unsafe.SkipInit(out BlockCursor cursor);
        cursor.SeekFrom(table.Blocks, Trees.ItemsOf(slot), from);
        return cursor.IsAtPrefix(ItemKeys.PrefixOf(from));
    }
}
