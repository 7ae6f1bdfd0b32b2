using Gache.Commands.Scratch;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>A list in either form: a <see cref="PackedValue"/>, or an <see cref="ItemList"/>. A missing key has an empty one.</summary>
/// <remarks>It is valid until any key changes, so it takes one change. A change that returns false has written its error.</remarks>
internal readonly ref struct StoredList
{
    /// <summary>The work of noting a match (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfMatch = 256;

    /// <summary>The work of passing a packed element in a change.</summary>
    private const int WorkOfPassing = 24;

    /// <summary>The work of writing an element to the reply, beside its bytes.</summary>
    private const int WorkOfReplying = 256;

    private readonly CommandContext context;
    private readonly ReadOnlyMemory<byte> key;
    private readonly Collection? items;
    private readonly PackedValue packed;

    private StoredList(CommandContext context, ReadOnlyMemory<byte> key, Collection? items, PackedValue packed)
    {
        (this.context, this.key, this.items) = (context, key, items);
        this.packed = packed;
    }

    /// <summary>The number of elements.</summary>
    public long Count => items?.Count ?? packed.Count;

    private ItemList WithItems => new(context.Keys, items!);

    /// <summary>Opens a list. Returns false if the command is refused, or after the error for another type.</summary>
    public static bool TryOpen(CommandContext context, ReadOnlyMemory<byte> key, out StoredList list)
    {
        bool isList = context.TryFind(key, ValueKind.List, out PackedValue packed, out Collection? items);
        list = new StoredList(context, key, items, packed);
        return (isList || context.Fail(CommandErrors.WrongType)) && !context.Keys.IsRefused;
    }

    /// <summary>Replaces a key of any type and its expiry by a list, or removes it if there is no element.</summary>
    public static bool TryReplace(CommandContext context, ReadOnlyMemory<byte> key, int count, Func<int, ReadOnlySpan<byte>> elementAt)
    {
        long bytes = 0;
        for (int i = 0; i < count; i++) bytes += PackedValue.ItemHeadBytes + elementAt(i).Length;
        if (!context.IsSmall(count, (int)Math.Min(bytes, StoreLimits.MaxPackedBytes)))
        {
            if (context.Keys.Create(key, ValueKind.List, Expiry.Never) is not { } created) return false;
            var writer = new ListWriter(created, ListEnd.Right, stackalloc byte[RunDraft.BufferBytes]);
            for (int i = 0; i < count && !context.Keys.IsRefused; i++) writer.Add(elementAt(i));
            writer.Flush();
            return true;
        }

        if (context.Keys.IsRefused) return false;
        ByteWriter draft = BeginPacked();
        for (int i = 0; i < count; i++) draft.WriteBlob(elementAt(i));
        return new StoredList(context, key, null, default).TryStore(draft, count, Expiry.Never);
    }

    /// <summary>Returns the element with an index that exists. It is empty if the command is refused.</summary>
    public ReadOnlySpan<byte> At(long index)
    {
        if (items is not null) return WithItems.At(index);
        PackedValue rest = packed;
        Take(ref rest, index);
        return rest.Next();
    }

    /// <summary>Lists elements that exist, from one end towards the other.</summary>
    public ElementReader Read(ListEnd from, long skipped, long count) =>
        items is not null ? new(context.Keys, items, from == ListEnd.Left ? skipped : Count - 1 - skipped, count, from == ListEnd.Right)
        : new(context.Keys, packed, (int)(from == ListEnd.Left ? skipped : Count - skipped - count), (int)count, from == ListEnd.Right);

    /// <summary>Writes the elements that <see cref="Read"/> lists as the reply.</summary>
    public void Reply(ListEnd from, long skipped, long count)
    {
        context.Keys.Spend(count * WorkOfReplying); // first, so that millions are refused at once
        context.Reply.Array((int)count);
        Read(from, skipped, count).WriteTo(context.Reply);
    }

    /// <summary>Returns the indexes of equal elements, in the order in which they are met.</summary>
    /// <param name="element">The element.</param>
    /// <param name="from">The end at which the search begins.</param>
    /// <param name="most">The search ends with this many indexes, at least 1.</param>
    /// <param name="skipped">The number of matches to leave out first.</param>
    /// <param name="maxCompared">The search ends after this many elements.</param>
    public ChunkedList<long> IndexesOf(
        ReadOnlySpan<byte> element, ListEnd from, long most, long skipped = 0, long maxCompared = long.MaxValue)
    {
        ChunkedList<long> indexes = new();
        long passed = 0;
        for (ElementReader reader = Read(from, 0, Math.Min(Count, maxCompared)); reader.MoveNext();)
        {
            passed++;
            if (!reader.Bytes.Is(element) || skipped-- > 0) continue;
            context.Keys.Spend(WorkOfMatch);
            indexes.Add(from == ListEnd.Left ? passed - 1 : Count - passed);
            if (indexes.Count == most) break;
        }

        return indexes;
    }

    /// <summary>Adds elements at one end, one after the other.</summary>
    public bool TryPush(ListEnd end, Elements elements)
    {
        Collection? target = items;
        if (target is null && CommandContext.AreTooManyToPack(elements.Count) && context.IsSmall(packed.Count, packed.Items.Length))
        {
            ByteWriter copy = BeginPacked();
            copy.WriteBytes(packed.Items);
            if ((target = Convert(new PackedValue(copy.Written), Expiry.Keep)) is null) return false;
        }

        if (target is null) return TrySplice(end == ListEnd.Left ? 0 : Count, 0, elements, isReversed: end == ListEnd.Left);
        new ItemList(context.Keys, target).Push(end, elements);
        return true;
    }

    /// <summary>Adds an element, so that it gets this index.</summary>
    public bool TryInsert(long index, ReadOnlySpan<byte> element)
    {
        if (index == 0 || index == Count) return TryPush(index == 0 ? ListEnd.Left : ListEnd.Right, new Elements(element));
        if (items is null) return TrySplice(index, 0, new Elements(element));
        WithItems.Insert(index, element);
        return true;
    }

    /// <summary>Replaces the element with an index that exists.</summary>
    public bool TrySet(long index, ReadOnlySpan<byte> element)
    {
        if (items is null) return TrySplice(index, 1, new Elements(element));
        WithItems.Set(index, element);
        return true;
    }

    /// <summary>Moves the element at one end to the other.</summary>
    /// <param name="to">The end that gets it.</param>
    /// <param name="element">A copy of it.</param>
    public void Rotate(ListEnd to, ReadOnlySpan<byte> element)
    {
        if (items is not null)
        {
            WithItems.Push(to, new Elements(element));
            Remove(to == ListEnd.Left ? ListEnd.Right : ListEnd.Left, 1);
            return;
        }

        int movedBytes = PackedValue.ItemHeadBytes + element.Length;
        int cut = to == ListEnd.Left ? packed.Items.Length - movedBytes : movedBytes;
        if (context.Keys.IsRefused) return;
        ByteWriter draft = BeginPacked();
        draft.WriteBytes(packed.Items[cut..]);
        draft.WriteBytes(packed.Items[..cut]);
        TryStore(draft, Count, Expiry.Keep);
    }

    /// <summary>Removes elements at one end. They must exist.</summary>
    public void Remove(ListEnd end, long count) => Trim(end == ListEnd.Left ? count : 0, Count - count);

    /// <summary>Keeps only a range of elements. They must exist.</summary>
    public void Trim(long first, long count)
    {
        if (items is null) TrimPacked(first, count);
        else WithItems.Trim(first, count);
    }

    /// <summary>Removes up to a number of equal elements, beginning at one end. Returns their number.</summary>
    public long RemoveEqual(ReadOnlyMemory<byte> element, ListEnd from, long most)
    {
        (long passed, long count, long first, long end) = (0, 0, Count, 0);
        for (ElementReader reader = Read(from, 0, Count); reader.MoveNext();)
        {
            long index = from == ListEnd.Left ? passed++ : Count - ++passed;
            if (!reader.Bytes.Is(element.Span)) continue;
            (first, end) = (Math.Min(first, index), Math.Max(end, index + 1));
            if (++count == most) break;
        }

        if (count == 0 || context.Keys.IsRefused) return 0;
        if (items is null) RemovePackedEqual(element.Span, first, end, count);
        else WithItems.RemoveEqual(element, first, end, count);
        return count;
    }

    private void RemovePackedEqual(ReadOnlySpan<byte> element, long first, long end, long count)
    {
        ByteWriter draft = BeginPacked();
        PackedValue rest = packed;
        draft.WriteBytes(Take(ref rest, first));
        for (long i = first; i < end; i++)
            if (rest.Next() is var one && !one.SequenceEqual(element)) draft.WriteBlob(one);

        draft.WriteBytes(rest.Items[rest.Position..]);
        TryStore(draft, Count - count, Expiry.Keep);
    }

    private void TrimPacked(long first, long count)
    {
        ByteWriter draft = BeginPacked();
        PackedValue rest = packed;
        Take(ref rest, first);
        draft.WriteBytes(first + count == Count ? rest.Items[rest.Position..] : Take(ref rest, count));
        if (count < Count) TryStore(draft, count, Expiry.Keep);
    }

    private static ByteWriter BeginPacked()
    {
        ByteWriter draft = CommandContext.BeginValue();
        PackedValue.WriteHead(draft, ValueKind.List);
        return draft;
    }

    /// <summary>Passes packed elements, and returns them as they are encoded.</summary>
    private ReadOnlySpan<byte> Take(scoped ref PackedValue rest, long count)
    {
        int from = rest.Position;
        context.Keys.Spend(count * WorkOfPassing);
        if (count == rest.Count) rest.Position = rest.Items.Length;
        else
            for (; count > 0; count--) rest.Next();

        return rest.Items[from..rest.Position];
    }

    /// <summary>Puts elements in the place of some packed ones.</summary>
    private bool TrySplice(long index, int removed, Elements elements, bool isReversed = false)
    {
        ByteWriter draft = BeginPacked();
        PackedValue rest = packed;
        draft.WriteBytes(Take(ref rest, index));
        Take(ref rest, removed);
        for (int i = 0; i < elements.Count; i++) draft.WriteBlob(elements[isReversed ? elements.Count - 1 - i : i]);
        draft.WriteBytes(rest.Items[rest.Position..]);
        return TryStore(draft, Count - removed + elements.Count, Expiry.Keep);
    }

    /// <summary>Stores a packed draft in the form that suits its size.</summary>
    private bool TryStore(ByteWriter draft, long count, Expiry expiry)
    {
        int bytes = draft.Length - PackedValue.HeadBytes;
        bool fits = true, isNoLarger = bytes <= packed.Items.Length;
        if (count == 0) context.Keys.Remove(key);
        else if (ShouldConvert(count, bytes)) Convert(new PackedValue(draft.Written), expiry);
        else if (IsBetterAsRuns(draft, count)) Convert(new PackedValue(draft.Written), expiry)?.IsSmallList = true;
        else if (fits = draft.Length <= StoreLimits.MaxPackedBytes || isNoLarger) context.Keys.PutPacked(key, draft.Written, expiry);
        else context.Keys.Spend(2L * bytes); // the value was copied all the same
        return fits || context.Fail(new(
            ErrorKind.ValueTooLarge,
            $"ERR this list is one value, limited to {StoreLimits.MaxPackedBytes} bytes. "
            + "Memory or disk space is too short to convert it to the format for large lists. Remove some elements first"));
    }

    /// <summary>A small list never becomes a large packed one. A large one stays packed if converting it would be refused.</summary>
    private bool ShouldConvert(long count, int bytes) =>
        !context.IsSmall(count, bytes) && (context.IsSmall(packed.Count, packed.Items.Length) || context.Stored.CanConvert);

    /// <summary>Returns true if a small list has grown, and runs would save much of its memory.</summary>
    private bool IsBetterAsRuns(ByteWriter draft, long count)
    {
        if (count / ListRun.SmallListStep <= packed.Count / ListRun.SmallListStep) return false;
        if (!context.IsSmall(count, draft.Length - PackedValue.HeadBytes)) return false;
        context.Keys.Spend(2 * count * WorkOfPassing);
        long bytes = 0;
        for (var rest = new PackedValue(draft.Written); !rest.IsAtEnd;) bytes += CompactFormat.BytesOf(rest.Next());
        return ListRun.SavesMuch(bytes, draft.Length);
    }

    private Collection? Convert(PackedValue elements, Expiry expiry)
    {
        if (context.Keys.Create(key, ValueKind.List, expiry) is not { } created) return null;
        var writer = new ListWriter(created, ListEnd.Right, stackalloc byte[RunDraft.BufferBytes]);
        while (!elements.IsAtEnd && !context.Keys.IsRefused) writer.Add(elements.Next());
        writer.Flush();
        return created;
    }
}
