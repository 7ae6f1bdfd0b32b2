using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>New items that a rehearsal inserts only if it reads items again. Otherwise it saves both the insert and its undo.</summary>
/// <remarks>
/// A search in a tree of items inserts them first (<see cref="BlockForest.BeforeItems"/>) if it needs one of them, or returns bytes.
/// So nobody holds the bytes of an item while some are deferred, and no reader has to merge two sources.
/// The table's counts and its loads from disk do not see deferred items. Commands take their counts from the heads.
/// </remarks>
internal sealed unsafe class DeferredItems(SlotTable table, UndoLog undo, Pager pager, CatchUpTime catchUp)
{
    /// <summary>Any later command may have to insert all items at once. This many take a few milliseconds.</summary>
    private const int MaxItems = 4_096;

    /// <summary>Each insert may leave a free block behind until the next change. These may take a sixteenth of the memory (P10).</summary>
    private const int BudgetBytesOfItem = 16 * BlockSizes.MaxBytes;

    private const int KeptBytes = 1 << 20;

    /// <summary>The items of an ordinary command are not worth two readings of the clock.</summary>
    private const int UntimedBytes = 512;

    private readonly ByteWriter items = new(); // a head, the key and the value of each
    private readonly HashSet<uint> hashes = []; // of all items of the rehearsal; a wrong match only inserts them early
    private readonly ByteWriter lastKey = new(); // most commands search an item before they set it
    private (int Tree, long Version, bool IsFound) lastSearch;
    private (int At, int End, bool IsFirst) lastPush; // the place among the items of one that was added at an end of its list
    private (int Bytes, int InsertedBytes) beforeCommand;
    private int insertedBytes;

    private bool IsEmpty => insertedBytes == items.Length;

    private Action Inserting => field ??= Insert;

    /// <summary>Finds an item, as <see cref="BlockForest.TryFind(int, ReadOnlySpan{byte}, out BlockRecord)"/> does.</summary>
    /// <remarks>Unless the caller <paramref name="keepsBytes"/>, the record is valid only until the next search.</remarks>
    public bool TryFind(int tree, ReadOnlySpan<byte> key, bool keepsBytes, out BlockRecord record)
    {
        if (!IsEmpty && hashes.Contains(HashOf(tree, key))) Insert();
        bool isFound = table.Blocks.TryFindWithoutDeferred(tree, key, out record);
        if (isFound && keepsBytes && !IsEmpty) table.Blocks.TryFind(tree, key, out record); // the inserts may move the record
        lastSearch = (tree, table.Version, isFound);
        lastKey.Clear();
        lastKey.WriteBytes(key);
        return isFound;
    }

    /// <summary>Defers an item if it is new and small, and if there is space. For cursors that is a change of the table.</summary>
    /// <remarks>For an item at an end of its list, <paramref name="isPushedFirst"/> names that end.</remarks>
    public bool TryAdd(int tree, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool? isPushedFirst)
    {
        if (hashes.Count >= Math.Min(MaxItems, pager.BudgetBytes / BudgetBytesOfItem)) return false;
        if (key.Length + value.Length > BlockRecord.InlineBytesMax || table.Blocks.IsEmpty(tree)) return false;
        bool isKnown = lastSearch.Tree == tree && lastSearch.Version == table.Version && key.SequenceEqual(lastKey.Written);
        if (isKnown ? lastSearch.IsFound : table.Blocks.TryFindWithoutDeferred(tree, key, out _)) return false;
        if (!hashes.Add(HashOf(tree, key))) return false;
        var head = new Head(tree, (ushort)key.Length, (ushort)value.Length);
        int at = items.Length;
        items.WriteBytes(MemoryMarshal.AsBytes(new ReadOnlySpan<Head>(in head)));
        items.WriteBytes(key);
        items.WriteBytes(value);
        if (isPushedFirst is { } isFirst) lastPush = (at, items.Length, isFirst);
        table.NoteDeferredChange();
        table.Blocks.BeforeItems = Inserting;
        return true;
    }

    /// <summary>Returns the key of the last deferred item if it was pushed at this end of a list in this tree; else nothing.</summary>
    /// <remarks>It is still at that end, because any other change of the list would have inserted it.</remarks>
    public ReadOnlySpan<byte> LastPushed(int tree, bool isFirst)
    {
        if (IsEmpty || lastPush.End != items.Length || lastPush.IsFirst != isFirst) return default;
        Head head = MemoryMarshal.Read<Head>(items.Written[lastPush.At..]);
        return head.Tree == tree ? items.Written.Slice(lastPush.At + sizeof(Head), head.KeyBytes) : default;
    }

    /// <summary>Inserts all deferred items. Records of keys stay where they are.</summary>
    public void Insert()
    {
        table.Blocks.BeforeItems = null;
        using PagerMode waiting = pager.Wait(); // the search for each item has left its leaf in memory
        if (beforeCommand.Bytes - insertedBytes > UntimedBytes)
        {
            long began = catchUp.OwnNow;
            InsertUpTo(beforeCommand.Bytes);
            catchUp.LeaveOutSince(began);
        }

        InsertUpTo(items.Length);
    }

    /// <summary>Notes the state to which a refusal of the next command leads back.</summary>
    public void BeginCommand() => beforeCommand = (items.Length, insertedBytes);

    /// <summary>Call this before a refused command is undone. The undo must insert nothing.</summary>
    public void BeginUndo() => table.Blocks.BeforeItems = null;

    /// <summary>Forgets the items of a command that was undone. The undo has also removed those that the command had inserted.</summary>
    public void EndUndo()
    {
        bool hadInserted = insertedBytes > beforeCommand.InsertedBytes;
        items.Truncate(beforeCommand.Bytes);
        (insertedBytes, lastSearch, lastPush) = (beforeCommand.InsertedBytes, default, default);
        if (hadInserted) Insert(); // for good, or each further refused command would insert them again
        else if (!IsEmpty) table.Blocks.BeforeItems = Inserting;
    }

    /// <summary>Forgets all items. The undo log has those that were inserted.</summary>
    public void Clear()
    {
        (table.Blocks.BeforeItems, insertedBytes, lastSearch, lastPush, beforeCommand) = (null, 0, default, default, default);
        items.ClearAndTrim(KeptBytes);
        hashes.Clear();
    }

    private static uint HashOf(int tree, ReadOnlySpan<byte> key) => Crc32C.Compute(key, (uint)tree);

    private void InsertUpTo(int end)
    {
        while (insertedBytes < end)
        {
            ReadOnlySpan<byte> rest = items.Written[insertedBytes..];
            (int tree, ushort keyBytes, ushort valueBytes) = MemoryMarshal.Read<Head>(rest);
            ReadOnlySpan<byte> key = rest.Slice(sizeof(Head), keyBytes);
            undo.Keep(tree, key, found: null);
            table.InsertItem(tree, key, rest.Slice(sizeof(Head) + keyBytes, valueBytes));
            insertedBytes += sizeof(Head) + keyBytes + valueBytes;
        }
    }

    private readonly record struct Head(int Tree, ushort KeyBytes, ushort ValueBytes);
}
