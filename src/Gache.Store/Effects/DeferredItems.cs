using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>New items that a rehearsal inserts only if it reads items again. Otherwise it saves both the insert and its undo.</summary>
/// <remarks>
/// Any access to a tree of items inserts them first (<see cref="BlockForest.BeforeItems"/>). Only the search for a missing item does not.
/// So nobody holds the bytes of an item while some are deferred, and no reader has to merge two sources.
/// </remarks>
internal sealed unsafe class DeferredItems
{
    private const int KeptBytes = 256 * 1024;
    private const int KeptHashes = 4_096;

    private readonly SlotTable table;
    private readonly UndoLog undo;
    private readonly Pager pager;
    private readonly Action insert;
    private readonly ByteWriter items = new(); // a head, the key and the value of each
    private readonly HashSet<uint> hashes = []; // a wrong match only inserts the items early
    private readonly ByteWriter lastKey = new(); // most commands search an item before they set it
    private (int Tree, long Version, bool IsFound) lastSearch;
    private int insertedBytes;

    public DeferredItems(SlotTable table, UndoLog undo, Pager pager) =>
        (this.table, this.undo, this.pager, insert) = (table, undo, pager, Insert);

    /// <summary>The argument for <see cref="TakeBack"/>.</summary>
    public (int Bytes, int InsertedBytes) Position => (items.Length, insertedBytes);

    /// <summary>Finds an item, as <see cref="BlockForest.TryFind"/> does.</summary>
    public bool TryFind(int tree, ReadOnlySpan<byte> key, out BlockRecord record)
    {
        record = default;
        bool isFound = (insertedBytes == items.Length || !IsMissing(tree, key)) && table.Blocks.TryFind(tree, key, out record);
        lastSearch = (tree, table.Version, isFound);
        lastKey.Clear();
        lastKey.WriteBytes(key);
        return isFound;
    }

    /// <summary>Returns true if an item is new and small, so that <see cref="Add"/> takes it.</summary>
    public bool Takes(int tree, ReadOnlySpan<byte> key, int valueBytes)
    {
        if (key.Length + valueBytes > BlockRecord.InlineBytesMax || table.Blocks.IsEmpty(tree)) return false;
        bool isKnown = lastSearch.Tree == tree && lastSearch.Version == table.Version && key.SequenceEqual(lastKey.Written);
        return isKnown ? !lastSearch.IsFound : IsMissing(tree, key);
    }

    /// <summary>Adds an item. That counts as a change of the table, so cursors search again.</summary>
    public void Add(int tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        var head = new Head(tree, (ushort)key.Length, (ushort)value.Length);
        items.WriteBytes(MemoryMarshal.AsBytes(new ReadOnlySpan<Head>(in head)));
        items.WriteBytes(key);
        items.WriteBytes(value);
        hashes.Add(Crc32C.Compute(key, (uint)tree));
        table.NoteDeferredChange();
        table.Blocks.BeforeItems = insert;
    }

    /// <summary>Inserts all deferred items. Records of keys stay where they are.</summary>
    public void Insert()
    {
        table.Blocks.BeforeItems = null;
        if (insertedBytes == items.Length) return;
        using PagerMode waiting = pager.Wait(); // the search for each item has left its leaf in memory
        while (insertedBytes < items.Length)
        {
            ReadOnlySpan<byte> rest = items.Written[insertedBytes..];
            (int tree, int keyBytes, int valueBytes) = MemoryMarshal.Read<Head>(rest);
            ReadOnlySpan<byte> key = rest.Slice(sizeof(Head), keyBytes);
            undo.Keep(tree, key, found: null);
            table.InsertItem(tree, key, rest.Slice(sizeof(Head) + keyBytes, valueBytes));
            insertedBytes += sizeof(Head) + keyBytes + valueBytes;
        }
    }

    /// <summary>Forgets the items of a refused command, and undoes its changes.</summary>
    /// <param name="position">The <see cref="Position"/> before that command.</param>
    /// <param name="undoCommand">Undoes its changes, and with them the inserts that it has caused.</param>
    public void TakeBack((int Bytes, int InsertedBytes) position, Action undoCommand)
    {
        bool hasInserted = insertedBytes > position.InsertedBytes;
        table.Blocks.BeforeItems = null;
        undoCommand();
        items.Truncate(position.Bytes);
        (insertedBytes, lastSearch) = (position.InsertedBytes, default);
        if (hasInserted) Insert(); // for good, or each further refused command would insert them again
        else if (insertedBytes < items.Length) table.Blocks.BeforeItems = insert;
    }

    /// <summary>Forgets all items. The undo log has those that were inserted.</summary>
    public void Clear()
    {
        (table.Blocks.BeforeItems, insertedBytes, lastSearch) = (null, 0, default);
        items.ClearAndTrim(KeptBytes);
        bool isOversized = hashes.Capacity > Math.Max(KeptHashes, 16 * hashes.Count); // clearing costs by the capacity
        hashes.Clear();
        if (isOversized) hashes.TrimExcess();
    }

    private bool IsMissing(int tree, ReadOnlySpan<byte> key) =>
        !hashes.Contains(Crc32C.Compute(key, (uint)tree)) && !table.Blocks.HasInserted(tree, key);

    private readonly record struct Head(int Tree, ushort KeyBytes, ushort ValueBytes);
}
