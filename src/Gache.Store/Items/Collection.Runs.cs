using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;

namespace Gache.Store.Items;

/// <summary>The runs of a list. The caller keeps <see cref="Count"/> right. See DESIGN.md, "Runs".</summary>
public sealed partial class Collection
{
    [ThreadStatic]
    private static ByteWriter? runEdits;

    /// <inheritdoc cref="CollectionHead.IsSmallList"/>
    public bool IsSmallList
    {
        get => field && count <= PackedValue.MaxSmallElements;
        set;
    }

    /// <summary>Returns the item that holds an element of a list. The element must exist.</summary>
    /// <param name="index">The index of the element.</param>
    /// <param name="offset">The number of elements before it in its item.</param>
    [SkipLocalsInit]
    public Item FindElement(long index, out int offset)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((ulong)index, (ulong)count, nameof(index));
        if (index == 0 || index == count - 1)
        {
            Item edge = At(index == 0 ? 0 : Items - 1);
            offset = index == 0 ? 0 : edge.Elements - 1;
            return edge;
        }

        keys.Spend(2 * WorkOfSearch);
        long before = table.Blocks.ElementsBefore(Tree, ItemKeys.Prefix(Id, stackalloc byte[ItemKeys.MaxPrefixBytes]));
        (BlockRecord record, long rank, offset) = table.Blocks.FindElement(Tree, before + index);
        return new Item(record, rank - FirstRank);
    }

    /// <summary>Adds an item that is no run, under a key that comes before or behind those of all others.</summary>
    public void Push(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isFirst) => Set(key, value, isPushedFirst: isFirst);

    /// <summary>Returns the key of the first or the last item, if a recent <see cref="Push"/> has added it; else nothing.</summary>
    /// <remarks>This is no read of items. So the next push to that end leaves the deferred items as they are.</remarks>
    public ReadOnlySpan<byte> LastPushed(bool isFirst)
    {
        ReadOnlySpan<byte> stored = keys.LastPushed(Tree, isFirst);
        ReadOnlySpan<byte> prefix = ItemKeys.Prefix(Id, stackalloc byte[ItemKeys.MaxPrefixBytes]);
        int prefixBytes = prefix.Length;
        return Exists && stored.StartsWith(prefix) ? stored[prefixBytes..] : default;
    }

    /// <summary>Adds the copy of an item, under a key that no item has.</summary>
    public void PutCopy(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isRun)
    {
        if (isRun) EditRun(key, new ListRun(value, skipped: 0).Rest);
        else Put(key, value);
    }

    /// <summary>Adds a run, or changes the one that a draft was begun for. The draft must have an element.</summary>
    public void PutRun(ReadOnlySpan<byte> key, in RunDraft draft) => EditRun(key, draft.Edit);

    /// <summary>Removes neighbours from a run. At least one element must stay.</summary>
    public void RemoveFromRun(Item run, int first, int number) => EditRun(run.Key, new CompactEdit(first, number, default, default));

    /// <summary>Removes equal elements from a range of a run, and the run if nothing stays. Returns their number.</summary>
    public int RemoveFromRun(Item run, int first, int end, ReadOnlySpan<byte> element)
    {
        keys.Spend((end - first) * WorkOfRank);
        ByteWriter edits = BeginRunEdits();
        var reader = new ListRun(run.Value, first, stackalloc byte[DecimalText.MaxBytes]);
        int removed = 0;
        for (int i = first; i < end; i++)
            if (reader.Next().SequenceEqual(element)) new CompactEdit(i - removed++, 1, default, default).WriteTo(edits);

        if (removed == run.Elements) RemoveFrom(run.Key, 1);
        else if (removed > 0) EditRun(run.Key, edits);
        return removed;
    }

    private static ByteWriter BeginRunEdits()
    {
        ByteWriter edits = runEdits ??= new ByteWriter();
        edits.Clear();
        return edits;
    }

    private void EditRun(ReadOnlySpan<byte> key, in CompactEdit edit)
    {
        ByteWriter edits = BeginRunEdits();
        edit.WriteTo(edits);
        EditRun(key, edits);
    }

    [SkipLocalsInit]
    private void EditRun(ReadOnlySpan<byte> key, ByteWriter edits)
    {
        if (!Exists) TakeNewId();
        keys.EditRun(this, Stored(key, stackalloc byte[ItemKeys.MaxBytes]), edits.Written);
    }
}
