using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Lists the elements of a <see cref="StoredList"/> for <c>foreach</c>. It ends early if the command is refused.</summary>
internal ref struct ElementReader
{
    /// <summary>The work of reading a packed element (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfPacked = 32;

    private readonly bool isPacked;
    private readonly bool isBackwards;
    private readonly DatabaseKeys keys;
    private readonly int[]? positions; // of packed elements that are read backwards
    private ItemReader items;
    private PackedValue packed;
    private ListRun run;
    private byte[]? digits;
    private int? firstOffset; // of the first element in its item, unless the whole item is read
    private long left;

    /// <summary>Reads a list with items, from an index on in either direction. No key may change meanwhile.</summary>
    /// <remarks>The caller must hold no bytes of the store from one element to the next (<see cref="Collection.Pass"/>).</remarks>
    public ElementReader(DatabaseKeys keys, Collection list, long index, long count, bool isBackwards)
    {
        (this.keys, this.isBackwards, left) = (keys, isBackwards, count);
        if (count == 0 || keys.IsRefused) return;
        long rank = index;
        if (index == (isBackwards ? list.Count - 1 : 0)) rank = isBackwards ? list.Items - 1 : 0;
        else if (list.Count > list.Items) (rank, firstOffset) = (list.FindElement(index, out int offset).Rank, offset);
        items = count > 1 ? list.Pass(rank, isBackwards: isBackwards) : list.Read(rank);
    }

    /// <summary>Reads a range of a packed list.</summary>
    public ElementReader(DatabaseKeys keys, PackedValue list, int first, int count, bool isBackwards)
    {
        (this.keys, isPacked, left) = (keys, true, count);
        packed = list;
        keys.Spend((long)(first + count) * WorkOfPacked);
        for (int i = 0; i < first; i++) packed.Next();
        if (!isBackwards || count < 2) return;
        positions = new int[count];
        for (int i = 0; i < count; i++, packed.Next()) positions[i] = packed.Position;
    }

    /// <summary>The present element. It is valid until the next move.</summary>
    public readonly ReadOnlySpan<byte> Current => Bytes.Span;

    /// <summary>The same bytes, without a read from disk.</summary>
    public StoredBytes Bytes { get; private set; }

    /// <summary>Returns this reader.</summary>
    public readonly ElementReader GetEnumerator() => this;

    /// <summary>Moves to the next element. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        if (left == 0 || keys.IsRefused) return false;
        left--;
        if (!isPacked) return MoveInItems();
        if (positions is not null) packed.Position = positions[left];
        Bytes = new StoredBytes(packed.Next());
        keys.Spend(Current.Length);
        return true;
    }

    /// <summary>Writes all remaining elements as bulk strings.</summary>
    public void WriteTo(RespWriter reply)
    {
        while (MoveNext())
        {
            reply.Bulk(Current);
            for (; run.HasNext && left > 0 && !isBackwards; left--) reply.Bulk(run.Next());
        }
    }

    private bool MoveInItems()
    {
        if (!(isBackwards ? run.HasPrevious : run.HasNext))
        {
            if (!items.MoveNext()) return false;
            (int? offset, firstOffset) = (firstOffset, null);
            Bytes = items.Current.Bytes;
            if (!items.Current.IsRun) return true;
            digits ??= new byte[DecimalText.MaxBytes];
            run = new ListRun(Current, isBackwards ? offset + 1 ?? items.Current.Elements : offset ?? 0, digits);
            keys.Spend(Math.Min(left + 1, items.Current.Elements) * 2 * WorkOfPacked);
        }

        Bytes = new StoredBytes(isBackwards ? run.Previous() : run.Next());
        return true;
    }
}
