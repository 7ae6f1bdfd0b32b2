using Gache.Commands.Types.Hashes;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>Shows the hashes and JSON documents in database 0 of a scope to its indexes, under the names that its clients use.</summary>
/// <remarks>So no index has a hidden prefix. Keys of slots that the store does not serve are missing.</remarks>
/// <param name="store">The store.</param>
/// <param name="scope">The owner of the documents.</param>
/// <param name="isOfSearch">True to show each key until it is deleted. A search goes by the time and the slots of its start.</param>
internal sealed class StoredDocuments(KeyValueStore store, Scope scope, bool isOfSearch = false) : IDocuments
{
    /// <summary>No part could hold more of one hash.</summary>
    private const int MaxReadBytes = 64 << 20;

    private const int BytesOfField = 64;

    /// <summary>The documents that are loaded together have about so many bytes, with their leaves.</summary>
    private const int LoadedBytes = 1 << 20;

    private readonly AppliedKeys keys = isOfSearch ? new UnexpiringKeys(store) : new AppliedKeys(store);
    private readonly int database = scope.DatabaseOf(0);
    private readonly byte[] prefix = [.. Databases.PrefixOf(scope.DatabaseOf(0))];
    private readonly ByteWriter openedKey = new();
    private readonly ByteWriter otherKey = new();
    private ReadOnlyMemory<byte> key;
    private int slot;
    private Loads loads;
    private long loadedBytes;
    private Collection? items; // of the present hash, unless it is packed

    /// <summary>The owner of the documents.</summary>
    public Scope Scope => scope;

    /// <summary>The slot of all documents; null if they are spread.</summary>
    public int? OnlySlot { get; } = scope.Slot;

    /// <summary>The slots whose documents a search may find; null for all.</summary>
    public SlotSet? Visible { get; init; }

    /// <summary>True if the present document or one of its fields expires.</summary>
    public bool Expires { get; private set; }

    /// <inheritdoc/>
    public ulong Revision { get; private set; }

    /// <inheritdoc/>
    public bool HidesKeys => Visible is not null;

    /// <inheritdoc/>
    /// <remarks>The owner of a store that waits in apply has nothing else to do. Its documents are read when they are opened.</remarks>
    public bool MayBeOnDisk => store.Pager.IsInUse && !store.WaitsInApply;

    /// <inheritdoc/>
    public bool AreLoaded => loads.Awaited is null;

    /// <summary>The reads since <see cref="BeginLoads"/>.</summary>
    public Loads Loads => loads;

    /// <inheritdoc/>
    public ReadOnlySpan<byte> Json => Find().Document;

    /// <summary>Returns the slot of a name.</summary>
    public int SlotOf(ReadOnlySpan<byte> name) => OnlySlot ?? Slot.Of(KeyOf(name));

    /// <summary>Returns true if a stored key is in the database of the documents.</summary>
    public bool Has(ReadOnlySpan<byte> storedKey) => Databases.Of(storedKey) == database;

    /// <summary>Returns the number of keys that this database has in a slot.</summary>
    public long KeyCountOf(int inSlot) => store.KeyCountOf(inSlot) == 0 ? 0 : store.KeyCountOf(inSlot, database);

    /// <summary>Returns the prefix of the stored keys whose names have a prefix.</summary>
    public byte[] StoredPrefixOf(ReadOnlySpan<byte> ofNames) => [.. prefix, .. ofNames];

    /// <summary>Returns the stored key of a name. It may be the name's own memory.</summary>
    public ReadOnlyMemory<byte> StoredKeyOf(ReadOnlyMemory<byte> name) => Databases.KeyOf(database, name);

    /// <inheritdoc/>
    public bool IsHidden(ReadOnlySpan<byte> key) => Visible?.Contains(SlotOf(key)) is false;

    /// <inheritdoc/>
    public bool IsForCaller(Exception failure) => failure is ColdDataException or ScratchFailedException;

    /// <inheritdoc/>
    public void BeginLoads() => (loads, loadedBytes) = (new Loads(isGuess: false), 0);

    /// <inheritdoc/>
    public bool Load(ReadOnlySpan<byte> key)
    {
        bool isServed = isOfSearch || store.IsServed(SlotOf(key));
        if (isServed) loadedBytes += store.LoadDocument(KeyOf(key), ref loads);
        return loadedBytes < LoadedBytes && !loads.IsCut;
    }

    /// <inheritdoc/>
    public bool TryOpen(ReadOnlySpan<byte> key, bool asJson)
    {
        openedKey.Clear();
        openedKey.WriteBytes(KeyOf(key));
        (this.key, slot) = (openedKey.WrittenMemory, OnlySlot ?? Slot.Of(openedKey.Written));
        (items, Expires) = (null, false);
        if (!TryFind(out ValueRef value)) return false;
        CollectionHead? head = value.Head;
        if ((head?.Kind ?? value.Kind) != (asJson ? ValueKind.Json : ValueKind.Hash)) return false;
        Expires = value.Expires || head is { HasExpiringFields: true };
        Revision = value.Revision;
        if (asJson || head is null) return true;

        keys.BeginCommand(slot, outdated: null);
        keys.AllowWork(long.MaxValue / 2);
        items = keys.Open(this.key, ValueKind.Hash);
        return true;
    }

    /// <inheritdoc/>
    public bool TryGetField(ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value) =>
        items is null ? PackedHash.TryGet(new(Find().Bytes), name, out value) : HashItems.TryGet(items, name, out value);

    /// <inheritdoc/>
    public void ReadFields(List<KeyValuePair<byte[], byte[]>> fields)
    {
        if (items is null)
        {
            for (var rest = new PackedValue(Find().Bytes); !rest.IsAtEnd;) Add(rest.Next(), rest.Next());
        }
        else if (items.Compact is { } compact)
        {
            for (ListRun pairs = compact.ReadPairs(0, stackalloc byte[DecimalText.MaxBytes]); pairs.HasNext;)
                Add(pairs.Next().ToArray(), pairs.Next()); // both may be numbers, which share the buffer
        }
        else
        {
            if (items.Bytes + (items.Count * BytesOfField) > MaxReadBytes) throw new InsufficientMemoryException();
            long[] ranks = HashItems.RanksByAge(new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 0)), items);
            ItemsByRank byRank = items.ByRank(ranks);
            foreach (long rank in ranks)
            {
                var item = new HashItem(items, byRank.At(rank));
                Add(item.Field, item.Value);
            }
        }

        void Add(ReadOnlySpan<byte> field, ReadOnlySpan<byte> value) => fields.Add(new([.. field], [.. value]));
    }

    /// <summary>Returns the stored key of a name, without an allocation. It is valid until the next call.</summary>
    private ReadOnlySpan<byte> KeyOf(ReadOnlySpan<byte> name)
    {
        if (prefix.Length == 0) return name.IsEmpty ? Databases.KeyOf(database, default).Span : name;
        otherKey.Clear();
        otherKey.WriteBytes(prefix);
        otherKey.WriteBytes(name);
        return otherKey.Written;
    }

    private ValueRef Find()
    {
        TryFind(out ValueRef value);
        return value;
    }

    private bool TryFind(out ValueRef value)
    {
        if (keys is UnexpiringKeys unexpiring) return unexpiring.TryGet(slot, key, out value);
        value = default;
        return store.IsServed(slot) && store.TryGet(slot, key.Span, out value);
    }
}
