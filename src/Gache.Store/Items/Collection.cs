using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Gache.Store.Blocks;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store.Items;

/// <summary>The items of one key, as a command sees them: a map in byte order with ranks. Each operation costs O(log n).</summary>
/// <remarks>
/// The key exists as long as there is an item, and the keyspace stores its head. Bytes that were read are valid until any key or item
/// changes, or <see cref="Keyspace.Find"/> is called for a changed collection. They may be passed to <see cref="Put"/> and
/// <see cref="Remove"/>. After the key was set, removed or created anew, the object still reads the old items, and cannot change them.
/// An expired field of a hash keeps its rank until it is deleted, but it is neither found nor listed.
/// </remarks>
[SuppressMessage("Naming", "CA1711", Justification = "The manual calls these types collections.")]
public sealed partial class Collection
{
    /// <summary>The longest key of an item, in bytes. It may be empty.</summary>
    public const int MaxKeyBytes = 1_024;

    /// <summary>The work of finding an item (see <see cref="Keyspace.Spend"/>).</summary>
    private const int WorkOfSearch = 1_024;

    /// <summary>Fewer items are always removed in place, because dropped ones need further log entries.</summary>
    private const int LargeRemoval = 1_024;

    /// <summary>A copy takes memory in the store, in the effects and in the log. A removed item is only in the undo log.</summary>
    private const int RemovalsPerCopy = 3;

    /// <summary>A larger item costs no more to remove, because the undo log keeps a large value by a reference.</summary>
    private const int MaxBytesOfRemoval = 2_048;

    /// <summary>A read from disk may take as long as this many removals.</summary>
    private const int RemovalsPerRead = 1_024;

    /// <summary>Passing this many items takes less time than a search.</summary>
    private const int ItemsPerSearch = 8;

    private readonly AppliedKeys keys;
    private readonly SlotTable table;
    private byte[] state;
    private long count;
    private (long Version, long Rank) firstRank = (-1, 0);
    private (long Version, AscendingSearch? Search) ascending = (-1, null);

    /// <summary>Opens the collection of a head. That is empty if the key is missing.</summary>
    internal Collection(AppliedKeys keys, SlotTable table, int slot, ReadOnlyMemory<byte> key, ValueKind kind, ReadOnlySpan<byte> head)
    {
        (this.keys, this.table, Slot, Key, Kind, state, IsNew) = (keys, table, slot, key, kind, [], head.IsEmpty);
        if (IsNew) return;
        if (CollectionHead.IsCompactIn(head))
        {
            CompactItems compact = Compact = keys.MayFreeReadData ? new CompactItems(head) : CompactItems.InStore(head);
            count = Items = compact.Count;
            Bytes = head.Length;
        }
        else ReadExpanded(head);
    }

    /// <summary>The type.</summary>
    public ValueKind Kind { get; }

    /// <summary>True if the key exists.</summary>
    public bool Exists => Items > 0;

    /// <summary>The number of items. Their ranks go from 0 to one less.</summary>
    public long Items { get; internal set; }

    /// <summary>The length of the items, as <see cref="CollectionHead.Bytes"/> counts it.</summary>
    public long Bytes { get; internal set; }

    /// <summary>The number of elements as clients count them. The commands of the type keep it right.</summary>
    public long Count
    {
        get => count;
        set
        {
            if (value != count && keys.TryChange(this)) count = value;
        }
    }

    /// <summary>The <see cref="Count"/> without the expired fields of a hash.</summary>
    public long LiveCount => count - Expired.Count;

    /// <summary>False if no item has an expiry.</summary>
    public bool MayExpire { get; internal set; }

    /// <summary>The type's own bytes in the head, at most <see cref="CollectionHead.MaxStateBytes"/>. They are empty at first.</summary>
    public ReadOnlySpan<byte> State
    {
        get => state;
        set
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value.Length, CollectionHead.MaxStateBytes);
            if (value.SequenceEqual(state) || !keys.TryChange(this)) return;
            if (value.Length == state.Length) value.CopyTo(state);
            else state = value.ToArray();
        }
    }

    internal int Slot { get; }

    /// <summary>True if some items may be only on disk.</summary>
    public bool MayBeCold => keys.Pager.IsInUse && Exists && Compact is null;

    /// <summary>The key, with the prefix of its database.</summary>
    public ReadOnlyMemory<byte> Key { get; }

    /// <summary>The id in the keys of the items. It has no meaning while there is none.</summary>
    internal ulong Id { get; set; }

    internal ulong Due { get; set; }

    /// <summary>True until the first change if the key was missing. An expired record may still be in its place.</summary>
    internal bool IsNew { get; set; }

    /// <summary>True if the key's record does not show the last change yet.</summary>
    internal bool IsUnsaved { get; set; }

    /// <summary>True if the key has been given another content since.</summary>
    internal bool IsClosed { get; set; }

    internal CollectionHead Head => new(Kind, Id, count, Items, Bytes) { StaysExpanded = StaysExpanded, IsSmallList = IsSmallList };

    internal int Tree => Trees.ItemsOf(Slot);

    private ExpiredFields Expired => MayExpire && Exists ? keys.FindExpired(Slot, Head) : default;

    /// <summary>The rank of the first item among all records of the tree.</summary>
    private long FirstRank
    {
        get
        {
            if (firstRank.Version != table.Version)
                firstRank = (table.Version, table.Blocks.RankOf(Tree, ItemKeys.Prefix(Id, stackalloc byte[ItemKeys.MaxPrefixBytes])));

            return firstRank.Rank;
        }
    }

    /// <summary>Announces searches for ascending keys, before any key or item changes. This is only a hint.</summary>
    /// <param name="searches">Their number. If they are many, each goes on where the last one has ended.</param>
    public void ExpectAscending(long searches)
    {
        if (Compact is not null || !Exists || ascending.Version == table.Version || searches * ItemsPerSearch < Items) return;
        table.Blocks.BeforeItems?.Invoke(); // that raises the version
        ascending = (table.Version, new AscendingSearch(table, Tree));
    }

    /// <summary>Begins to read the leaf of an item. Call this only if <see cref="MayBeCold"/>.</summary>
    [SkipLocalsInit]
    public void Load(scoped ReadOnlySpan<byte> key, ref Loads loads) =>
        table.Blocks.Load(Tree, Stored(key, stackalloc byte[ItemKeys.MaxBytes]), ref loads);

    /// <summary>Breaks off a command that must not wait for these reads.</summary>
    /// <exception cref="ColdDataException">They are not done, and searches must refuse.</exception>
    public void Await(in Loads loads)
    {
        if (keys.Pager.Refuses) ColdDataException.ThrowIfAwaited(loads.Awaited);
    }

    /// <summary>Finds the value of an item.</summary>
    public bool TryGet(scoped ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        bool isFound = TryFind(key, out BlockRecord record);
        value = isFound ? record.Value : default;
        if (isFound && record.IsLarge) keys.Found?.Note(Tree, record);
        return isFound;
    }

    /// <summary>Finds an item, and reads no cold value. The collection must not be compact. The item has no rank.</summary>
    public bool TryGetItem(scoped ReadOnlySpan<byte> key, out Item item)
    {
        bool isFound = TryFind(key, out BlockRecord record);
        item = isFound ? new Item(record, rank: -1) : default;
        return isFound;
    }

    /// <summary>Returns true if there is an item with this key. It reads no cold value.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => TryFind(key, out _, keepsBytes: false);

    /// <summary>Returns true if an item has this value. In a rehearsal, that is cheaper than <see cref="TryGet"/>.</summary>
    public bool Holds(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        TryFind(key, out BlockRecord record, keepsBytes: false) && record.Value.SequenceEqual(value);

    /// <summary>Returns the expiry of an item; null if there is no such item.</summary>
    public Expiry? ExpiryOf(ReadOnlySpan<byte> key) => TryFind(key, out BlockRecord record) ? keys.ExpiryOf(Slot, record.Due) : null;

    /// <summary>Returns the expiry of an item that was read.</summary>
    public Expiry ExpiryOf(Item item) => keys.ExpiryOf(Slot, item.Due);

    /// <summary>Sets the expiry of a hash's item. <see cref="Put"/> removes it.</summary>
    /// <param name="key">The key of an item that exists.</param>
    /// <param name="expiry">A time in the future, or never.</param>
    [SkipLocalsInit]
    public void SetExpiry(ReadOnlySpan<byte> key, Expiry expiry) =>
        keys.SetItemExpiry(this, Stored(key, stackalloc byte[ItemKeys.MaxBytes]), expiry);

    /// <summary>Returns the ranks of a hash's expired items, ascending.</summary>
    [SkipLocalsInit]
    public long[] ExpiredRanks()
    {
        ExpiredFields expired = Expired;
        if (expired.Count == 0) return [];
        long[] ranks = keys.NewArray<long>(expired.Count);
        Span<byte> key = stackalloc byte[ItemKeys.MaxBytes];
        for (int i = 0; i < ranks.Length; i++)
        {
            keys.Spend(4 * WorkOfSearch);
            if (keys.IsRefused) return [];
            ranks[i] = table.Blocks.RankOf(Tree, table.DueFields.KeyAt(Tree, expired.RankAt(i), key)) - FirstRank;
        }

        Array.Sort(ranks);
        return ranks;
    }

    /// <summary>Returns the number of items whose keys are less than the given bytes.</summary>
    [SkipLocalsInit]
    public long RankOf(ReadOnlySpan<byte> key)
    {
        keys.Spend(2 * WorkOfSearch);
        return Exists ? table.Blocks.RankOf(Tree, Stored(key, stackalloc byte[ItemKeys.MaxBytes])) - FirstRank : 0;
    }

    /// <summary>Returns the item that has this rank. It must exist.</summary>
    [SkipLocalsInit]
    public Item At(long rank)
    {
        if (Compact is not null) return CompactAt(rank);
        Unsafe.SkipInit(out BlockCursor cursor);
        Seek(ref cursor, rank);
        return new Item(cursor.Record, rank);
    }

    /// <summary>Lists items from a rank on. The list ends early if the command is refused.</summary>
    /// <remarks>It goes by ranks, so other collections may change meanwhile.</remarks>
    public ItemReader Read(long first = 0, long most = long.MaxValue) => new(this, keys, table, first, most, step: 1);

    /// <summary>Lists items as <see cref="Read"/> does, for a caller that holds no bytes of the store from one item to the next.</summary>
    /// <remarks>So the items that a long command has read from disk can leave memory again (<see cref="Keyspace.FreeReadData"/>).</remarks>
    public ItemReader Pass(long first = 0, long most = long.MaxValue, bool isBackwards = false) =>
        new(this, keys, table, first, most, step: isBackwards ? -1 : 1) { FreesReadData = keys.MayFreeReadData };

    /// <summary>Lists items from a rank back to the first one, as <see cref="Read"/> does.</summary>
    public ItemReader ReadBackwards(long last, long most = long.MaxValue) => new(this, keys, table, last, most, step: -1);

    /// <summary>Sets an item. A value that no record can hold refuses the command.</summary>
    /// <returns>True if the item is new.</returns>
    public bool Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Set(key, value, isPushedFirst: null);

    /// <summary>Removes an item. Returns true if it existed.</summary>
    public bool Remove(ReadOnlySpan<byte> key) => TryFind(key, out _) && RemoveFrom(key, 1);

    /// <summary>Removes items from a rank on. They must exist. The log gets a few bytes for all of them, or the few that stay.</summary>
    [SkipLocalsInit]
    public void RemoveRange(long first, long number)
    {
        if (number <= 0) return;
        ArgumentOutOfRangeException.ThrowIfGreaterThan(number, Items - first);
        if (LeavesFew(number) && this.TryKeepOnly(number, [(0, first), (first + number, Items - first - number)])) return;
        if (Compact is null) RemoveFrom(At(first).Key, number);
        else RemoveCompact(first, number);
    }

    /// <summary>Returns true if a removal of so many items is large, and leaves so few that <see cref="Renew"/> may be cheaper.</summary>
    public bool LeavesFew(long removed) => removed >= LargeRemoval && removed >= RemovalsPerCopy * (Items - removed);

    /// <summary>Drops all items in O(1), if copying some back is cheaper than removing the others. Count, state and expiry stay.</summary>
    /// <param name="removed">The number of items that will not be copied.</param>
    /// <param name="keptBytes">The memory of the other items.</param>
    /// <param name="keptCold">The number of those whose values are only on disk. A copy must read them, and a removal does not.</param>
    /// <returns>The old items, for reading; null if nothing was dropped.</returns>
    public Collection? Renew(long removed, long keptBytes, long keptCold = 0)
    {
        if (keptCold * RemovalsPerRead > removed) return null;
        bool isCheaper = RemovalsPerCopy * keptBytes <= Math.Min(Bytes - keptBytes, removed * MaxBytesOfRemoval);
        if (!isCheaper || !keys.TryDropItems(this, keptBytes)) return null;
        var old = (Collection)MemberwiseClone();
        (old.IsClosed, Items, Bytes) = (true, 0, 0);
        return old;
    }

    /// <summary>Returns true if the command can write items anew in a slightly larger form, without being refused for that.</summary>
    /// <param name="items">The number of the items.</param>
    /// <param name="bytes">Their length in the log.</param>
    public bool MayRewrite(long items, long bytes) => keys.MayRewrite(this, items, bytes);

    /// <summary>Prepares for reads at these ranks, which must exist. Many neighbours get an index.</summary>
    public ItemsByRank ByRank(ReadOnlySpan<long> ranks) => new(this, keys, table, ranks);

    /// <summary>Sets items that are encoded as <see cref="AppendedItems"/>.</summary>
    internal void PutMany(ReadOnlySpan<byte> encoded, int number)
    {
        if (!Exists) TakeNewId();
        if (number > 1 && keys.TryAppendItems(this, encoded, number)) return;
        for (var items = new AppendedItems(encoded); items.TryRead(out ReadOnlySpan<byte> item, out int keyLength);)
            Put(item[..keyLength], item[keyLength..]);
    }

    /// <summary>Removes the marked ones of some items, from a rank on. Returns false, and does nothing, if it cannot.</summary>
    [SkipLocalsInit]
    internal bool TryThin(long first, int number, ReadOnlySpan<byte> bitmap)
    {
        if (!keys.MayThin(this)) return false;
        if (!keys.IsRefused) keys.ThinItems(this, Stored(At(first).Key, stackalloc byte[ItemKeys.MaxBytes]), number, bitmap);
        return true;
    }

    /// <summary>Removes items that exist, from a key on. Returns false if the command is refused.</summary>
    [SkipLocalsInit]
    internal bool RemoveFrom(ReadOnlySpan<byte> key, long number) =>
        keys.RemoveItems(this, Stored(key, stackalloc byte[ItemKeys.MaxBytes]), number);

    /// <summary>Returns true unless an item has expired.</summary>
    internal bool Shows(BlockRecord item) => !item.Expires || !keys.IsHidden(Slot, item.Due);

    internal void Seek(ref BlockCursor cursor, long rank)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual((ulong)rank, (ulong)Items, nameof(rank));
        keys.Spend(2 * WorkOfSearch);
        Span<byte> prefix = stackalloc byte[ItemKeys.MaxPrefixBytes];

        // The ends are found by keys. A rank would add up the counts of every block on the way.
        if (rank == 0) cursor.SeekFrom(table.Blocks, Tree, ItemKeys.Prefix(Id, prefix));
        else if (rank == Items - 1) cursor.SeekBefore(table.Blocks, Tree, ItemKeys.Prefix(Id + 1, prefix));
        else cursor.SeekRank(table.Blocks, Tree, FirstRank + rank);
    }

    [SkipLocalsInit]
    private bool TryFind(ReadOnlySpan<byte> key, out BlockRecord record, bool keepsBytes = true)
    {
        keys.Spend(WorkOfSearch);
        record = default;
        if (!Exists) return false;
        Span<byte> stored = Stored(key, stackalloc byte[ItemKeys.MaxBytes]);
        bool isFound = ascending.Version == table.Version ? ascending.Search!.TryFind(stored, out record)
            : keys.TryFindItem(Tree, stored, keepsBytes, out record);
        return isFound && Shows(record);
    }

    [SkipLocalsInit]
    private bool Set(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool? isPushedFirst)
    {
        if (!Exists) TakeNewId();
        return keys.PutItem(this, Stored(key, stackalloc byte[ItemKeys.MaxBytes]), value, isPushedFirst);
    }

    private void TakeNewId() => (Id, firstRank, StaysExpanded) = (ItemKeys.NewId(table.Blocks, Slot), (-1, 0), MayBeCompact);

    private Span<byte> Stored(scoped ReadOnlySpan<byte> key, Span<byte> buffer)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(key.Length, MaxKeyBytes);
        if (Compact is not null) throw new InvalidOperationException("compact items have no keys");
        int prefixBytes = ItemKeys.Prefix(Id, buffer).Length;
        key.CopyTo(buffer[prefixBytes..]);
        return buffer[..(prefixBytes + key.Length)];
    }

    private void ReadExpanded(ReadOnlySpan<byte> bytes)
    {
        var head = CollectionHead.Parse(bytes);
        (_, Id, count, Items, Bytes) = head;
        (MayExpire, StaysExpanded, IsSmallList) = (head.HasExpiringFields, head.StaysExpanded, head.IsSmallList);
        if (head.StateIn(bytes) is { IsEmpty: false } own) state = own.ToArray();
    }
}
