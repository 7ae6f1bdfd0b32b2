using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.Lists;

/// <summary>Lists the elements of a <see cref="StoredList"/> for <c>foreach</c>. It ends early if the command is refused.</summary>
internal ref struct ElementReader
{
    /// <summary>The work of reading a packed element (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfPacked = 32;

    private readonly bool isPacked;
    private readonly DatabaseKeys keys;
    private readonly int[]? positions; // of packed elements that are read backwards
    private ItemReader items;
    private PackedValue packed;
    private int left;

    /// <summary>Reads a list in its large form.</summary>
    public ElementReader(ItemReader items) => this.items = items;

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

    /// <summary>The present element.</summary>
    public ReadOnlySpan<byte> Current { get; private set; }

    /// <summary>Returns this reader.</summary>
    public readonly ElementReader GetEnumerator() => this;

    /// <summary>Moves to the next element. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        if (!isPacked)
        {
            if (!items.MoveNext()) return false;
            Current = items.Current.Value;
            return true;
        }

        if (left == 0 || keys.IsRefused) return false;
        left--;
        if (positions is not null) packed.Position = positions[left];
        Current = packed.Next();
        keys.Spend(Current.Length);
        return true;
    }
}
