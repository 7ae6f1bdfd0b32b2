using System.Text;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Eviction;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The limits of a replica's indexes, and its reports on them. The store's owner calls the actions.</summary>
public sealed record IndexOptions
{
    /// <summary>The most memory of all indexes, in bytes, even if the store's limit leaves more.</summary>
    public long MaxBytes { get; init; } = long.MaxValue;

    /// <summary>The most memory of marked keys, in bytes (P10). Further changes mark their whole slot.</summary>
    public long MaxMarkBytes { get; init; } = 4 << 20;

    /// <summary>Gets the memory of all indexes in bytes, after it has changed.</summary>
    public Action<long> Resized { get; init; } = static _ => { };

    /// <summary>Gets the exception of a bug for which an index was given up.</summary>
    public Action<Exception> Failed { get; init; } = static _ => { };
}

/// <summary>Derives the search indexes of one replica from its store. See DESIGN.md.</summary>
public sealed class ShardIndexes : DerivedIndexes, IChangeObserver
{
    /// <summary>The work of a slice of marked keys: about 5 ms.</summary>
    internal const long WorkOfKeys = 5 * WorkOfSlots;

    private const long WorkOfSlots = 2_500_000;

    private readonly KeyValueStore store;
    private readonly IndexOptions options;
    private readonly StoredDocuments documents;
    private readonly List<LiveIndex> indexes = [];
    private readonly List<FailedIndex> failed = [];
    private StoredCatalog stored = StoredCatalog.Empty;
    private bool mayCatalogDiffer = true;
    private bool hasChanges = true;
    private long markBytes;
    private long lastFreeBytes = long.MaxValue / 2;
    private SlotSet? served;

    private ShardIndexes(KeyValueStore store, IndexOptions options) =>
        (this.store, this.options, documents) = (store, options, new(store));

    /// <summary>The <see cref="StoredCatalog.Version"/> that the shard has stored.</summary>
    internal long Version { get; private set; }

    /// <summary>The definitions of the indexes.</summary>
    internal Catalog Catalog => stored.Catalog;

    /// <summary>The slots that the shard serves. Do not change the set.</summary>
    internal SlotSet Served => served ??= store.ServedSlots();

    private long CapacityBytes => Math.Min(lastFreeBytes, options.MaxBytes - Bytes);

    /// <summary>Gives a store the indexes that its catalog defines, from now on.</summary>
    public static void AttachTo(KeyValueStore store, IndexOptions options)
    {
        var indexes = new ShardIndexes(store, options);
        store.Observe(indexes);
        store.Indexes = indexes;
    }

    /// <inheritdoc/>
    public override void Work(IndexWork allowed, long freeBytes)
    {
        lastFreeBytes = freeBytes;
        if (!hasChanges && (Left & allowed) == IndexWork.None && failed.Count == 0) return;
        (RecentReads? reads, store.Reads) = (store.Reads, null); // indexing is no use that should save a key from eviction
        if (mayCatalogDiffer) FollowCatalog();
        if (failed.Count > 0) RetryFailed();
        long ofKeys = allowed.HasFlag(IndexWork.Keys) ? WorkOfKeys : 0;
        long ofSlots = allowed.HasFlag(IndexWork.Slots) ? WorkOfSlots : 0;
        long ofLarge = allowed.HasFlag(IndexWork.LargeDocument) ? WorkOfKeys : 0;
        for (int i = indexes.Count - 1; i >= 0; i--)
        {
            LiveIndex index = indexes[i];
            if (index.Left == IndexWork.None) continue;
            try
            {
                index.UpdateKeys(ref ofKeys);
                index.UpdateSlots(ref ofSlots);
                index.UpdateLargeDocument(ref ofLarge);
            }
            catch (Exception fault) when (fault is not InvariantBrokenException) // the same document would end every replica
            {
                GiveUp(index, fault is OutOfMemoryException ? null : fault);
            }
        }

        (store.Reads, hasChanges) = (reads, false);
        Measure();
        while (FindTooLarge() is { } tooLarge) GiveUp(tooLarge, bug: null);
        Failure = failed.FirstOrDefault()?.Reason;
        foreach (LiveIndex index in indexes) index.WasBuilt |= (index.Left & ~IndexWork.Keys) == IndexWork.None;
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change) => KeyTouched(change.Slot, change.Key);

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
        if (!ReservedKeys.IsReserved(key))
        {
            if (indexes.Count > 0) Mark(slot, Databases.NameOf(key));
        }
        else if (key.StartsWith(ReservedKeys.Indexes))
        {
            mayCatalogDiffer = hasChanges = true;
        }
    }

    /// <inheritdoc/>
    /// <remarks>A move brings heads before their items, and tells no observer. So a slot is indexed when it becomes served.</remarks>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        if (before.IsServed == after.IsServed) return;
        (served, mayCatalogDiffer, hasChanges) = (null, true, true);
        foreach (LiveIndex index in indexes)
        {
            if (!after.IsServed) index.MarkRemoved(slot);
            else if (!Planted.Is(PlantedFault.MovedSlotNotIndexed)) index.MarkAdded(slot);
        }
    }

    /// <inheritdoc/>
    public void StateReplaced()
    {
        if (!Planted.Is(PlantedFault.IndexOutlivesSnapshot)) indexes.Clear();
        failed.Clear();
        (served, mayCatalogDiffer, hasChanges) = (null, true, true);
    }

    /// <summary>Indexes a slice of the marked keys, for a search. Returns true if none is left.</summary>
    internal bool TryFinishKeys()
    {
        Work(IndexWork.Keys, lastFreeBytes);
        return !Left.HasFlag(IndexWork.Keys);
    }

    /// <summary>Returns the index with a definition of <see cref="Catalog"/>; null if it was given up.</summary>
    internal LiveIndex? Find(IndexDefinition definition)
    {
        foreach (LiveIndex index in indexes)
            if (index.Definition.Name.AsSpan().SequenceEqual(definition.Name)) return index;
        return null;
    }

    /// <summary>Returns the error of an index that was given up.</summary>
    internal string ErrorOf(IndexDefinition definition) => $"ERR {failed.Find(one => one.Definition.IsSameAs(definition))!.Reason}";

    private void Mark(int slot, ReadOnlySpan<byte> name)
    {
        byte[]? copy = null;
        foreach (LiveIndex index in indexes)
        {
            if (!index.Definition.Covers(name)) continue;
            hasChanges = true;
            if (markBytes < options.MaxMarkBytes)
            {
                markBytes += index.Mark(copy ??= [.. name]);
                continue;
            }

            index.MarkAdded(slot);
            index.MarkRemoved(slot);
        }
    }

    private void FollowCatalog()
    {
        bool isStored = StoredCatalog.TryFind(store, out ReadOnlySpan<byte> bytes);
        if (isStored) stored = stored.UpdatedTo(bytes);
        (Version, mayCatalogDiffer) = (isStored ? stored.Version : StoredCatalog.NoCopy, false);
        indexes.RemoveAll(index => IsDropped(index.Definition));
        failed.RemoveAll(index => IsDropped(index.Definition));
        foreach (IndexDefinition definition in Catalog.Indexes)
        {
            if (Find(definition) is null && !failed.Exists(one => one.Definition.IsSameAs(definition)))
                indexes.Add(new LiveIndex(definition, store, documents));
        }

        bool IsDropped(IndexDefinition definition) => Catalog.Find(definition.Name)?.IsSameAs(definition) is not true;
    }

    /// <summary>Builds an index again once it has clearly more memory, or clearly less data, than when it failed.</summary>
    private void RetryFailed()
    {
        FailedIndex? next = failed.Find(one => CapacityBytes > one.RetryAboveBytes || store.ContentBytes < one.RetryBelowBytes);
        if (next is null) return;
        failed.Remove(next);
        indexes.Add(new LiveIndex(next.Definition, store, documents));
    }

    /// <summary>A built index stays above the store's limit. The leader refuses writes then, and searches still work.</summary>
    private LiveIndex? FindTooLarge() => CapacityBytes >= 0 ? null : indexes
        .Where(index => index.Index.DocumentCount > 0 && (!index.WasBuilt || Bytes > options.MaxBytes))
        .MaxBy(static index => (!index.WasBuilt, index.Index.Bytes));

    private void GiveUp(LiveIndex index, Exception? bug)
    {
        indexes.Remove(index);
        Measure();
        string name = Uri.EscapeDataString(Encoding.UTF8.GetString(index.Definition.Name)).Replace("%3A", ":", StringComparison.Ordinal);
        string cure = CapacityBytes < lastFreeBytes ? "give the nodes more memory" : "raise --max-memory";
        string reason = bug is null
            ? $"the index '{name}' does not fit into memory. Delete keys, drop an index, or {cure}. It is then built again"
            : $"the index '{name}' hit a bug in gache. See the log";
        long retryAboveBytes = bug is null ? Math.Max(CapacityBytes, index.Index.Bytes) / 4 * 5 : long.MaxValue;
        failed.Add(new FailedIndex(index.Definition, reason, retryAboveBytes, store.ContentBytes / 5 * 4));
        if (bug is not null) options.Failed(bug);
    }

    private void Measure()
    {
        long bytes = 0;
        (markBytes, Left, AreBehind) = (0, IndexWork.None, false);
        foreach (LiveIndex index in indexes)
        {
            markBytes += index.MarkBytes;
            bytes += index.Index.Bytes + index.MarkBytes;
            Left |= index.Left;
            AreBehind |= index.Left.HasFlag(IndexWork.Keys) || (index.WasBuilt && index.Left.HasFlag(IndexWork.LargeDocument));
        }

        if (bytes == Bytes) return;
        lastFreeBytes -= bytes - Bytes;
        options.Resized(Bytes = bytes);
    }

    /// <summary>An index that was given up. It is built again above so much free memory, or below so much data.</summary>
    private sealed record FailedIndex(IndexDefinition Definition, string Reason, long RetryAboveBytes, long RetryBelowBytes);
}
