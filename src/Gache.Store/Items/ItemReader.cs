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
    private BlockCursor cursor;
    private long version = -1; // of the table, when the cursor was placed
    private long rank;
    private long left;

    internal ItemReader(Collection collection, AppliedKeys keys, SlotTable table, long first, long most, int step) =>
        (this.collection, this.keys, this.table, this.step, rank, left) = (collection, keys, table, step, first - step, most);

    /// <summary>The present item.</summary>
    public Item Current { get; private set; }

    internal readonly BlockRecord Record => cursor.Record;

    /// <summary>Returns this reader.</summary>
    public readonly ItemReader GetEnumerator() => this;

    /// <summary>Moves to the next item. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        while (TryStep())
            if (Current.Due == 0 || collection.Shows(cursor.Record)) return true;

        return false;
    }

    private bool TryStep()
    {
        rank += step;
        if (left <= 0 || rank < 0 || rank >= collection.Items || keys.IsRefused) return false;
        left--;
        if (collection.Compact is not null)
        {
            Current = collection.At(rank);
            return true;
        }

        if (version != table.Version) collection.Seek(ref cursor, rank);
        else if (step > 0) cursor.MoveNext();
        else cursor.MoveBack();
        version = table.Version;
        BlockRecord record = cursor.Record;
        Current = new Item(record, rank);
        if (record.IsLarge) keys.Found?.Note(collection.Tree, cursor.Record);
        keys.Spend(WorkOfItem + (record.IsLarge ? cursor.Record.LengthWithKey + (Current.Bytes.Length / BytesOfWork) : record.Length));
        return true;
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
