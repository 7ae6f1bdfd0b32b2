using Gache.Commands.Scratch;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>Lists the items of groups or consumers in the order of their names. The keys of long names have another order.</summary>
internal ref struct ItemsByName
{
    private readonly Collection items;
    private readonly long first;
    private readonly Weighed[]? order;
    private ItemReader reader;

    /// <summary>Prepares the list. It reads the names only if one of them is long.</summary>
    public ItemsByName(StoredStream stream, Ranks ranks, NameOfItem nameOf)
    {
        (items, first) = (stream.Items, ranks.First);
        reader = items.Read(first, ranks.Count);
        bool hasLongName = false;
        foreach (Item item in reader) hasLongName |= item.Key.Length > ItemName.MaxBytes;
        if (!hasLongName) return;

        var names = new CopiedValues(stream.Keys.Stored);
        foreach (Item item in reader) names.Add(nameOf(item));
        order = MergeSort.Sort(stream.Keys.Stored, names.Count, static _ => 0, names.Compare);
    }

    /// <summary>The present item.</summary>
    public readonly Item Current => order is null ? reader.Current : items.At(first + order[reader.Current.Rank - first].Index);

    /// <summary>Returns this reader.</summary>
    public readonly ItemsByName GetEnumerator() => this;

    /// <summary>Moves to the next item. Returns false if there is none.</summary>
    public bool MoveNext() => reader.MoveNext();
}
