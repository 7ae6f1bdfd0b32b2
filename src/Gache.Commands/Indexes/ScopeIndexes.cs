using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The indexes that one scope has at a replica. <see cref="ShardIndexes"/> gives them their time and their memory.</summary>
/// <param name="scope">The ordinary users, or an application.</param>
/// <param name="store">The store.</param>
internal sealed class ScopeIndexes(Scope scope, KeyValueStore store)
{
    private readonly StoredDocuments documents = new(store, scope);
    private StoredCatalog stored = StoredCatalog.Empty;

    /// <summary>The owner.</summary>
    public Scope Scope => scope;

    /// <summary>The indexes that are built, or are being built.</summary>
    public List<LiveIndex> Live { get; } = [];

    /// <summary>The indexes that were given up.</summary>
    public List<FailedIndex> Failed { get; } = [];

    /// <summary>The <see cref="StoredCatalog.Version"/> that the shard has stored.</summary>
    public long Version { get; private set; }

    /// <summary>The definitions of the indexes.</summary>
    public Catalog Catalog => stored.Catalog;

    /// <summary>The prefixes of all definitions.</summary>
    public byte[][] Prefixes { get; private set; } = [];

    /// <summary>The memory of the indexes after their last slice, in bytes.</summary>
    public (long All, long OnTrial, long Built) Bytes { get; set; }

    /// <summary>True while the shard's list of busy scopes has this one.</summary>
    public bool IsBusy { get; set; }

    /// <summary>Returns the index with a definition of <see cref="Catalog"/>; null if it was given up.</summary>
    public LiveIndex? Find(IndexDefinition definition)
    {
        foreach (LiveIndex index in Live)
            if (index.Definition.Name.AsSpan().SequenceEqual(definition.Name)) return index;
        return null;
    }

    /// <summary>Returns the error of an index that was given up.</summary>
    public string ErrorOf(IndexDefinition definition) => $"ERR {Failed.Find(one => one.Definition.IsSameAs(definition))!.Reason}";

    /// <summary>Returns true if an index takes a name with a value of this type.</summary>
    public bool Cover(ReadOnlySpan<byte> name, ValueKind kind)
    {
        foreach (LiveIndex index in Live)
            if (index.Kind == kind && index.Definition.Covers(name)) return true;
        return false;
    }

    /// <summary>Reads the stored catalog, and drops and begins indexes as it says.</summary>
    /// <param name="allowed">The hashes of the shard's allowed indexes.</param>
    public void FollowCatalog(HashSet<ulong>? allowed)
    {
        bool isStored = StoredCatalog.TryFind(store, scope, out ReadOnlySpan<byte> bytes);
        bool hasLeft = !isStored && documents.OnlySlot is not null; // with all its keys, so no sweep is needed
        if (hasLeft || store.Applications.IsRemoved(scope.Application)) stored = StoredCatalog.Empty;
        else if (isStored) stored = stored.UpdatedTo(bytes);
        Version = isStored ? stored.Version : StoredCatalog.NoCopy;
        Prefixes = [.. Catalog.Indexes.SelectMany(static definition => definition.Prefixes)];
        Live.RemoveAll(index => IsDropped(index.Definition));
        Failed.RemoveAll(index => IsDropped(index.Definition));
        foreach (IndexDefinition definition in Catalog.Indexes)
        {
            if (Find(definition) is null && !Failed.Exists(one => one.Definition.IsSameAs(definition))) Build(definition, allowed);
        }

        bool IsDropped(IndexDefinition definition) => Catalog.Find(definition.Name)?.IsSameAs(definition) is not true;
    }

    /// <summary>Builds an index again that was given up.</summary>
    public void Retry(FailedIndex index, HashSet<ulong>? allowed)
    {
        Failed.Remove(index);
        Build(index.Definition, allowed);
    }

    /// <summary>Marks the slots that the shard has ceased or begun to serve.</summary>
    public void FollowSlots(SlotSet lost, SlotSet gained)
    {
        foreach (LiveIndex index in Live)
        {
            foreach (int slot in OwnSlotsIn(lost)) index.MarkRemoved(slot);
            foreach (int slot in Planted.Is(PlantedFault.MovedSlotNotIndexed) ? [] : OwnSlotsIn(gained)) index.MarkAdded(slot);
        }
    }

    /// <summary>Follows a flush that has hidden all keys of some slots.</summary>
    /// <remarks>An index that loses all documents begins anew. So neither searches nor writes wait for the removal of each.</remarks>
    public void FollowFlush(SlotSet slots, SlotSet served)
    {
        bool isOfAll = !OwnSlotsIn(served.Except(slots)).Any();
        for (int i = 0; i < Live.Count; i++)
        {
            LiveIndex old = Live[i];
            if (isOfAll) Live[i] = new(old.Definition, store, documents) { IsAllowed = old.IsAllowed, WasBuilt = old.WasBuilt };
            foreach (int slot in isOfAll ? [] : OwnSlotsIn(slots)) old.MarkRemoved(slot);
        }
    }

    /// <summary>Does a part of a slice, and takes its work from that. Returns the index that has failed, with its exception.</summary>
    public (LiveIndex Index, Exception Fault)? Work(ref IndexSlice slice)
    {
        bool isListing = Live.Exists(static index => index.IsListing); // that goes first, or FT.INFO could wait for another build
        for (int i = Live.Count - 1; i >= 0; i--)
        {
            LiveIndex index = Live[i];
            if (index.Left == IndexWork.None) continue;
            try
            {
                index.BeginSlice();
                index.UpdateKeys(ref slice.OfKeys);
                if (isListing) index.ListSlots(ref slice.OfSlots);
                else index.UpdateSlots(ref slice.OfSlots);
                index.UpdateLargeDocument(ref slice.OfLargeDocument);
                index.EndSlice();
            }
            catch (Exception fault) when (fault is not InvariantBrokenException) // the same document would end every replica
            {
                return (index, fault);
            }
        }

        return null;
    }

    private IEnumerable<int> OwnSlotsIn(SlotSet slots) =>
        documents.OnlySlot is not { } only ? slots.Slots
        : slots.Contains(only) ? [only]
        : [];

    private void Build(IndexDefinition definition, HashSet<ulong>? allowed)
    {
        var index = new LiveIndex(definition, store, documents);
        index.IsAllowed = allowed?.Contains(index.Hash) is true;
        Live.Add(index);
    }
}

/// <summary>The work that a slice has left, for each kind of <see cref="IndexWork"/>.</summary>
internal struct IndexSlice
{
    public long OfKeys;
    public long OfSlots;
    public long OfLargeDocument;

    /// <summary>True if no kind has work left.</summary>
    public readonly bool IsOver => OfKeys <= 0 && OfSlots <= 0 && OfLargeDocument <= 0;
}

/// <summary>An index that was given up. It is built again with so much free memory, so little data, or once it is allowed.</summary>
internal sealed record FailedIndex(
    IndexDefinition Definition, string Reason, long RetryAboveBytes, long RetryBelowBytes, ulong Hash, bool WasOnTrial);
