using Gache.Commands.Types.Hashes;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>Shows the hashes and JSON documents of a store to its indexes. Keys of slots that it does not serve are missing.</summary>
/// <param name="store">The store.</param>
/// <param name="isOfSearch">True to show each key until it is deleted. A search goes by the time and the slots of its start.</param>
internal sealed class StoredDocuments(KeyValueStore store, bool isOfSearch = false) : IDocuments
{
    /// <summary>No part could hold more of one hash.</summary>
    private const int MaxReadBytes = 64 << 20;

    private const int BytesOfField = 64;

    /// <summary>The documents that are loaded together have about so many bytes, with their leaves.</summary>
    private const int LoadedBytes = 1 << 20;

    private readonly AppliedKeys keys = isOfSearch ? new UnexpiringKeys(store) : new AppliedKeys(store);
    private readonly ByteWriter name = new();
    private ReadOnlyMemory<byte> key;
    private int slot;
    private Loads loads;
    private long loadedBytes;
    private Collection? items; // of the present hash, unless it is packed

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

    /// <summary>Returns the slot of a name in database 0.</summary>
    public static int SlotOf(ReadOnlySpan<byte> name) => name.IsEmpty ? Databases.SlotOf(0, default) : Slot.Of(name);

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
        if (isServed) loadedBytes += store.LoadDocument(key.IsEmpty ? Databases.KeyOf(0, default).Span : key, ref loads);
        return loadedBytes < LoadedBytes && !loads.IsCut;
    }

    /// <inheritdoc/>
    public bool TryOpen(ReadOnlySpan<byte> key, bool asJson)
    {
        name.Clear();
        name.WriteBytes(key);
        (this.key, slot) = (Databases.KeyOf(0, name.WrittenMemory), SlotOf(key));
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
