using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Store.Items;

/// <summary>Lists the items of a <see cref="Collection"/> for <c>foreach</c>, and counts the work.</summary>
public ref struct ItemReader
{
    private const int WorkOfItem = 128;

    /// <summary>A large value is often not read. It still counts a little, so that time and memory are measured in between.</summary>
    private const int BytesOfWork = 16;

    private readonly Collection collection;
    private readonly AppliedKeys keys;
    private readonly SlotTable table;
    private readonly int step;
    private BlockCursor cursor; // only its leaf is up to date
    private BlockRecords leaf;
    private int leafCount;
    private int index; // in the leaf
    private BlockRecord record;
    private Item compactItem;
    private long version = -1; // of the table, when the cursor was placed
    private long rank;
    private long left;

    internal ItemReader(Collection collection, AppliedKeys keys, SlotTable table, long first, long most, int step) =>
        (this.collection, this.keys, this.table, this.step, rank, left) = (collection, keys, table, step, first - step, most);

    /// <summary>The present item. Get it before any key or item changes.</summary>
    public readonly Item Current
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)] // so the caller keeps the item in registers
        get => compactItem.IsCompact ? compactItem : new Item(record, rank);
    }

    /// <summary>True if each move may let data leave memory. See <see cref="Collection.Pass"/>.</summary>
    internal bool FreesReadData { readonly get; init; }

    internal readonly BlockRecord Record => record;

    internal readonly long Rank => rank;

    /// <summary>Returns this reader.</summary>
    public readonly ItemReader GetEnumerator() => this;

    /// <summary>Moves to the next item. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        while (left > 0 && (ulong)(rank + step) < (ulong)collection.Items && !keys.IsRefused)
        {
            (rank, left) = (rank + step, left - 1);
            if (FreesReadData) keys.FreeReadData();
            if (version == table.Layout && (uint)(index + step) < (uint)leafCount) index += step;
            else if (collection.Compact is null) EnterLeaf();
            else
            {
                compactItem = collection.CompactAt(rank);
                return true;
            }

            BlockRecord next = record = leaf[index];
            if (next.Flags == 0) keys.Spend(WorkOfItem + next.Length);
            else if (!MeetFlagged()) continue;
            return true;
        }

        return false;
    }

    /// <summary>Moves to the leaf of the present rank.</summary>
    private void EnterLeaf()
    {
        if (version == table.Layout)
        {
            cursor.Path.Set(0, cursor.Path.Leaf, index);
            if (step > 0) cursor.MoveNext();
            else cursor.MoveBack();
        }
        else collection.Seek(ref cursor, rank);

        (leaf, leafCount, index) = (cursor.Path.Leaf.Records, cursor.Path.Leaf.Count, cursor.Path.IndexAt(0));
        version = table.Layout;
        compactItem = default;
    }

    /// <summary>Counts the work of a record with flags. Returns false if it has expired.</summary>
    private readonly bool MeetFlagged()
    {
        if (record.IsLarge) keys.Found?.Note(collection.Tree, record);
        keys.Spend(WorkOfItem + (record.IsLarge ? record.LengthWithKey + (record.ValueLength / BytesOfWork) : record.Length));
        return collection.Shows(record);
    }
}

/// <summary>One record of a collection. Its bytes are in the store; <see cref="Collection"/> says how long they are valid.</summary>
public readonly ref struct Item
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal Item(BlockRecord record, long rank)
    {
        ReadOnlySpan<byte> key = record.Key;
        Key = key[(1 + key[0])..];
        Rank = rank;
        if (record.Flags == 0)
        {
            Bytes = new StoredBytes(record.PlainValue);
            return;
        }

        BlockRecord flagged = record; // the calls below need its address, and the record of a usual item should stay in registers
        Bytes = new StoredBytes(flagged);
        (Due, IsRun) = (flagged.Due, flagged.IsHead);
    }

    internal Item(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, long rank)
    {
        Key = name;
        Bytes = new StoredBytes(value);
        (Rank, IsCompact) = (rank, true);
    }

    /// <summary>True if it is one of <see cref="CompactItems"/>. Its key is the plain name then.</summary>
    public bool IsCompact { get; }

    /// <summary>True if the value is a <see cref="ListRun"/>.</summary>
    public bool IsRun { get; }

    /// <summary>The number of elements that the item of a list holds.</summary>
    public int Elements => IsRun ? CompactFormat.PartsIn(Value) : 1;

    /// <summary>The item's key.</summary>
    public ReadOnlySpan<byte> Key { get; }

    /// <summary>The item's value. A cold one is read from disk.</summary>
    public ReadOnlySpan<byte> Value => Bytes.Span;

    /// <summary>The same bytes, without a read from disk.</summary>
    public StoredBytes Bytes { get; }

    /// <summary>The number of items before it.</summary>
    public long Rank { get; }

    /// <summary>Its expiry time in the slot, or 0.</summary>
    internal ulong Due { get; }
}
