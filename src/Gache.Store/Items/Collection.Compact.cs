namespace Gache.Store.Items;

/// <summary>The compact form of a collection, and the changes between the two forms. See DESIGN.md, "Compact collections".</summary>
public sealed partial class Collection
{
    /// <summary>Items with more bytes are not read to find out whether they fit.</summary>
    private const int MaxBytesToCompact = 8 * CompactFormat.MaxBytes;

    /// <summary>The work of reading one compact item by its rank.</summary>
    private const int WorkOfRank = 128;

    /// <summary>The items if the head holds them; null if they are records of their own.</summary>
    /// <remarks>
    /// Compact items have no keys. <see cref="At"/>, the readers and <see cref="RemoveRange"/> work with both forms, but
    /// <see cref="TryGet"/>, <see cref="RankOf"/>, <see cref="Put"/> and <see cref="Remove"/> need records.
    /// </remarks>
    public CompactItems? Compact { get; private set; }

    /// <summary>True if the items of a hash have short numbers, or will get them (<see cref="HashItem"/>).</summary>
    public bool HasShortNumbers => Exists ? StaysExpanded : MayBeCompact;

    /// <inheritdoc cref="CollectionHead.StaysExpanded"/>
    internal bool StaysExpanded { get; set; }

    private bool MayBeCompact => CompactFormat.MaxItemsOf(Kind) > 0;

    /// <summary>Lets a collection without items begin in the compact form, if its type has one.</summary>
    /// <param name="elements">The least number of elements that it will have.</param>
    /// <returns><see cref="Compact"/>.</returns>
    public CompactItems? PreferCompact(long elements = 1)
    {
        if (!Exists && Compact is null && MayBeCompact && elements <= CompactFormat.MaxItemsOf(Kind))
            (Compact, state, MayExpire) = (CompactItems.Empty(Kind), [], false);

        return Compact;
    }

    /// <summary>Gives an empty hash the fields of a packed one. They must differ, and fit the compact form.</summary>
    public void FillCompact(PackedValue hash)
    {
        keys.Spend(hash.Count * WorkOfRank);
        if (!keys.TryChange(this)) return;
        Compact = CompactItems.Of(hash);
        count = Items = Compact.Count;
    }

    /// <summary>Returns the rank of a name among the compact items, or -1.</summary>
    public int FindCompact(scoped ReadOnlySpan<byte> name)
    {
        keys.Spend(WorkOfRank + Compact!.Bytes.Length);
        return Compact.RankOf(name);
    }

    /// <summary>Adds a compact item at a rank, or replaces the value of the one that has it. There must be space.</summary>
    /// <returns>False if the command is refused.</returns>
    public bool PutCompact(int rank, bool replaces, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value = default)
    {
        keys.Spend(WorkOfRank + Compact!.Bytes.Length);
        if (!keys.TryChange(this)) return false;
        if (replaces) Compact.SetValue(rank, value);
        else Compact.Add(rank, name, value);

        Items = Compact.Count;
        return true;
    }

    /// <summary>Removes the compact item that has a name. Returns true if it existed.</summary>
    public bool RemoveCompact(ReadOnlySpan<byte> name) => FindCompact(name) is >= 0 and int rank && RemoveCompact(rank, 1);

    /// <summary>Leaves the compact form for good. The collection is empty then, and the caller must put the items back.</summary>
    /// <returns>The items.</returns>
    public CompactItems Expand()
    {
        CompactItems old = Compact!;
        (Compact, Items, Bytes, count) = (null, 0, 0, 0);
        return old;
    }

    /// <summary>Empties a small collection from before level 5, and makes it compact. The caller must add its elements again.</summary>
    /// <returns>The old items, for reading; null if nothing has changed.</returns>
    public Collection? TryBeginAgainCompact()
    {
        if (StaysExpanded || MayExpire || Compact is not null || !Exists || !MayBeCompact) return null;
        if (count > CompactFormat.MaxItemsOf(Kind) || Bytes > MaxBytesToCompact || Renew(Items, keptBytes: 0) is not { } old) return null;
        count = 0;
        PreferCompact();
        return old;
    }

    /// <summary>Gives an empty collection the compact items of another one.</summary>
    internal void CopyCompact(CompactItems source) => (Compact, Items) = (new CompactItems(source.Bytes), source.Count);

    internal Item CompactAt(long rank)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((ulong)rank, (ulong)Items, nameof(rank));
        var item = new Item(Compact!.NameAt((int)rank), Compact.ValueAt((int)rank), rank);
        keys.Spend(WorkOfRank + item.Key.Length + item.Value.Length);
        return item;
    }

    private bool RemoveCompact(long first, long number)
    {
        keys.Spend(WorkOfRank + Compact!.Bytes.Length);
        if (!keys.TryChange(this)) return false;
        Compact.Remove((int)first, (int)number);
        Items = Compact.Count;
        return true;
    }
}
