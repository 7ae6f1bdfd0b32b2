using System.Text;
using Gache.Primitives;
using Gache.Search;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Eviction;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Commands.Indexes;

/// <summary>The limits of a replica's indexes, and its reports on them. The store's owner calls the actions.</summary>
public sealed record IndexOptions
{
    /// <summary>The limit of all indexes in bytes, even if the store's limit leaves more. A quarter above it, one is given up.</summary>
    public long MaxBytes { get; init; } = long.MaxValue / 2;

    /// <summary>The most memory of dirty keys, in bytes (P10). Further changes mark their whole slot.</summary>
    public long MaxDirtyBytes { get; init; } = 4 << 20;

    /// <summary>Gets the memory of all indexes in bytes, after it has changed.</summary>
    public Action<long> Resized { get; init; } = static _ => { };

    /// <summary>Gets the exception of a bug for which an index was given up.</summary>
    public Action<Exception> Failed { get; init; } = static _ => { };

    /// <summary>Gives a store its indexes with these limits, and reports their bugs to <paramref name="failed"/>.</summary>
    public void AttachTo(KeyValueStore store, Action<Exception> failed) => ShardIndexes.AttachTo(store, this with { Failed = failed });
}

/// <summary>Derives the search indexes of one replica from its store. See DESIGN.md.</summary>
public sealed class ShardIndexes : DerivedIndexes, IChangeObserver
{
    /// <summary>The work of a slice: about 1 ms.</summary>
    private const long WorkOfSlice = 2_500_000;

    /// <summary>The next writes are proposed when this many slices are left. The index then has work during their sync.</summary>
    private const int SlicesDuringSync = 8;

    /// <summary>After this many slices the index catches up. The pause in the writes lets followers do that, too, and search.</summary>
    private const int MaxSlicesBehind = 64;

    private readonly KeyValueStore store;
    private readonly IndexOptions options;
    private readonly StoredDocuments documents;
    private readonly List<LiveIndex> indexes = [];
    private readonly List<FailedIndex> failed = [];
    private StoredCatalog stored = StoredCatalog.Empty;
    private bool mayCatalogDiffer = true;
    private bool mayListDiffer;
    private bool hasChanges = true;
    private long dirtyBytes;
    private long dirtyBytesOfSlice; // the last slice has indexed so much
    private long slicesBehind; // since no key was dirty
    private IReadOnlyList<ulong>? allowedHashes; // of the store's settings, at the last slice
    private CacheCensus? census;
    private long? keptDataBytes; // the data that cannot be evicted, once the census has ended
    private SlotSet? served;

    private ShardIndexes(KeyValueStore store, IndexOptions options) : base(store, options.MaxBytes) =>
        (this.store, this.options, documents) = (store, options, new(store));

    /// <summary>The <see cref="StoredCatalog.Version"/> that the shard has stored.</summary>
    internal long Version { get; private set; }

    /// <summary>The definitions of the indexes.</summary>
    internal Catalog Catalog => stored.Catalog;

    /// <summary>The slots that the shard serves. Do not change the set.</summary>
    internal SlotSet Served => served ??= store.ServedSlots();

    private long FreeBytes => LimitBytes(Memory.StoreLimitBytes) - Bytes;

    /// <summary>Gives a store the indexes that its catalog defines, from now on.</summary>
    public static void AttachTo(KeyValueStore store, IndexOptions options)
    {
        var indexes = new ShardIndexes(store, options);
        store.Observe(indexes);
        store.Indexes = indexes;
    }

    /// <inheritdoc/>
    public override void Work(IndexWork allowed)
    {
        hasChanges |= !ReferenceEquals(allowedHashes, store.Settings.AllowedIndexes);
        if (!hasChanges && (Left & allowed) == IndexWork.None && failed.Count == 0 && TrialBytes == 0) return;
        (RecentReads? reads, store.Reads) = (store.Reads, null); // indexing is no use that should save a key from eviction
        using PagerMode waiting = store.Pager.Wait(passes: true); // an update cannot be broken off, so it loads its document first
        if (mayCatalogDiffer) FollowCatalog();
        if (!ReferenceEquals(allowedHashes, store.Settings.AllowedIndexes)) FollowList();
        if (failed.Count > 0) RetryFailed();
        long ofKeys = allowed.HasFlag(IndexWork.Keys) ? WorkOfSlice : 0;
        long ofSlots = allowed.HasFlag(IndexWork.Slots) && !ContinueCensus() ? WorkOfSlice : 0;
        long ofLarge = allowed.HasFlag(IndexWork.LargeDocument) ? WorkOfSlice : 0;
        long dirtyBytesBefore = dirtyBytes;
        bool isListing = indexes.Exists(static index => index.IsListing); // that goes first, or FT.INFO could wait for another build
        for (int i = indexes.Count - 1; i >= 0; i--)
        {
            LiveIndex index = indexes[i];
            if (index.Left == IndexWork.None) continue;
            try
            {
                index.BeginSlice();
                index.UpdateKeys(ref ofKeys);
                if (isListing) index.ListSlots(ref ofSlots);
                else index.UpdateSlots(ref ofSlots);
                index.UpdateLargeDocument(ref ofLarge);
                index.EndSlice();
            }
            catch (Exception fault) when (fault is not InvariantBrokenException) // the same document would end every replica
            {
                GiveUp(index, fault is OutOfMemoryException ? null : fault);
            }
        }

        (store.Reads, hasChanges) = (reads, false);
        Measure();
        if (allowed.HasFlag(IndexWork.Keys)) dirtyBytesOfSlice = Math.Max(0, dirtyBytesBefore - dirtyBytes);
        while (FindTooLarge() is { } tooLarge) GiveUp(tooLarge, bug: null);
        Failure = failed.FirstOrDefault()?.Reason;
        foreach (LiveIndex index in indexes)
        {
            if (index.WasBuilt || census is not null || (index.Left & ~IndexWork.Keys) != IndexWork.None) continue;
            index.WasBuilt = mayListDiffer = true;
        }

        if (mayListDiffer) CompareWithList();
        Awaited = census?.Awaited;
        foreach (LiveIndex index in indexes) Awaited = index.Awaited ?? Awaited;
        if (dirtyBytes == 0) slicesBehind = 0;
        else if (allowed.HasFlag(IndexWork.Keys)) slicesBehind++;
        bool isEndNear = dirtyBytes <= SlicesDuringSync * dirtyBytesOfSlice && !Left.HasFlag(IndexWork.LargeDocument);
        HoldWrites = AreBehind && (slicesBehind >= MaxSlicesBehind || !isEndNear);
    }

    /// <inheritdoc/>
    public override void CatchUp()
    {
        if (AreBehind) (HoldWrites, slicesBehind) = (true, MaxSlicesBehind);
    }

    /// <inheritdoc/>
    public override bool Cover(ReadOnlySpan<byte> key, ValueKind kind)
    {
        if (kind is not (ValueKind.Hash or ValueKind.Json) || ReservedKeys.IsReserved(key)) return false;
        foreach (LiveIndex index in indexes)
            if (index.Kind == kind && index.Definition.Covers(Databases.NameOf(key))) return true;
        return false;
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (!change.WasFlushed) KeyTouched(change.Slot, change.Key);
    }

    /// <inheritdoc/>
    /// <remarks>An index that loses all documents begins anew. So neither searches nor writes wait for the removal of each.</remarks>
    public void Flushed(int database, SlotSet slots)
    {
        if (database != 0) return;
        hasChanges = true;
        bool isWholeShard = Served.Except(slots).Count == 0;
        for (int i = 0; i < indexes.Count; i++)
        {
            LiveIndex old = indexes[i];
            if (isWholeShard) indexes[i] = new(old.Definition, store, documents) { IsAllowed = old.IsAllowed, WasBuilt = old.WasBuilt };
            foreach (int slot in isWholeShard ? [] : slots.Slots) old.MarkRemoved(slot);
        }
    }

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
        if (!ReservedKeys.IsReserved(key))
        {
            if (indexes.Count > 0) MarkDirty(slot, Databases.NameOf(key));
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

    /// <summary>Returns the index with a definition of <see cref="Catalog"/>; null if it was given up.</summary>
    internal LiveIndex? Find(IndexDefinition definition)
    {
        foreach (LiveIndex index in indexes)
            if (index.Definition.Name.AsSpan().SequenceEqual(definition.Name)) return index;
        return null;
    }

    /// <summary>Returns the error of an index that was given up.</summary>
    internal string ErrorOf(IndexDefinition definition) => $"ERR {failed.Find(one => one.Definition.IsSameAs(definition))!.Reason}";

    private void MarkDirty(int slot, ReadOnlySpan<byte> name)
    {
        byte[]? copy = null;
        foreach (LiveIndex index in indexes)
        {
            if (!index.Definition.Covers(name)) continue;
            hasChanges = true;
            if (dirtyBytes < options.MaxDirtyBytes)
            {
                dirtyBytes += index.MarkDirty(slot, copy ??= [.. name]);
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
        (Version, mayCatalogDiffer, mayListDiffer) = (isStored ? stored.Version : StoredCatalog.NoCopy, false, true);
        Prefixes = [.. Catalog.Indexes.SelectMany(static definition => definition.Prefixes)];
        indexes.RemoveAll(index => IsDropped(index.Definition));
        failed.RemoveAll(index => IsDropped(index.Definition));
        foreach (IndexDefinition definition in Catalog.Indexes)
        {
            if (Find(definition) is null && !failed.Exists(one => one.Definition.IsSameAs(definition))) Build(definition);
        }

        bool IsDropped(IndexDefinition definition) => Catalog.Find(definition.Name)?.IsSameAs(definition) is not true;
    }

    private void Build(IndexDefinition definition)
    {
        var index = new LiveIndex(definition, store, documents);
        index.IsAllowed = allowedHashes?.Contains(index.Hash) is true;
        indexes.Add(index);
    }

    /// <summary>A build may have failed here only because it ended later than the leader's. It begins again once it is allowed.</summary>
    private void FollowList()
    {
        (allowedHashes, mayListDiffer) = (store.Settings.AllowedIndexes, true);
        HashSet<ulong> hashes = [.. allowedHashes ?? []];
        foreach (LiveIndex index in indexes) index.IsAllowed = hashes.Contains(index.Hash);
        foreach (FailedIndex one in failed.FindAll(one => one.WasOnTrial && hashes.Contains(one.Hash))) Retry(one);
    }

    private void CompareWithList()
    {
        // An allowed index that has failed here may still work at the other members. Without its hash they would give it up, too.
        ulong[] wanted =
        [
            .. indexes.Where(static index => index.IsAllowed || index.WasBuilt).Select(static index => index.Hash)
                .Concat(failed.Select(static one => one.Hash).Intersect(allowedHashes ?? []))
                .Order(),
        ];
        bool isLogged = allowedHashes?.SequenceEqual(wanted) ?? Catalog.Indexes.Count == 0;
        (ToAllow, mayListDiffer) = (isLogged || Version == StoredCatalog.NoCopy ? null : wanted, false);
        Measure();
    }

    /// <summary>Builds an index again once it has clearly more memory, or clearly less data, than when it failed.</summary>
    private void RetryFailed()
    {
        long freeBytes = FreeBytes;
        if (failed.Find(MayWork) is { } next) Retry(next);

        bool MayWork(FailedIndex one) => freeBytes > one.RetryAboveBytes || store.DataBytes < one.RetryBelowBytes;
    }

    private void Retry(FailedIndex index)
    {
        failed.Remove(index);
        Build(index.Definition);
    }

    /// <summary>Until a leader has logged a list, each replica decides by itself.</summary>
    private bool IsOnTrial(LiveIndex index) => allowedHashes is null ? !index.WasBuilt : !index.IsAllowed;

    /// <summary>Returns the index that must be given up next, or null.</summary>
    private LiveIndex? FindTooLarge()
    {
        long limitBytes = Memory.StoreLimitBytes, storeBytes = DataBytes + Bytes;
        if (TrialBytes > 0 && !TrialsFit(limitBytes) && Largest(IsOnTrial) is { } trial) return trial;

        // An allowed index stays above its limit: the leader refuses writes then, and searches still work. But a node plans for only a
        // quarter more than its limits. With more, the system could kill it at each start.
        if (Bytes / 5 * 4 > MaxBytes) return Largest(static _ => true);
        return storeBytes / 5 * 4 > limitBytes ? Largest(static index => !index.WasBuilt) : null;

        LiveIndex? Largest(Func<LiveIndex, bool> counts) =>
            indexes.Where(index => !index.IsEmpty && counts(index)).MaxBy(static index => index.Bytes);
    }

    /// <summary>Returns true if the indexes are within their limit, or will be after eviction, or if that is not known yet.</summary>
    private bool TrialsFit(long limitBytes)
    {
        // Without a list, a start cannot know whether an index has worked before. It keeps each one that leaves the shard writable.
        if (allowedHashes is null && Memory.IsStarting && DataBytes + Bytes < limitBytes) return true;
        if (FreeBytes >= 0) return true;
        if (Memory.Cache is not { } cache) return false;
        if (keptDataBytes is { } kept) return indexes.Sum(static index => index.ExpectedBytes) <= LimitBytes(limitBytes, kept);
        census ??= new CacheCensus(store, cache);
        Left |= IndexWork.Slots;
        return true;
    }

    /// <summary>Does a slice of the census that a build waits for. Returns false if there is none.</summary>
    private bool ContinueCensus()
    {
        if (census is null) return false;
        if (census.Continue() is { } evictable) (census, keptDataBytes) = (null, (long)(DataBytes * (1 - evictable)));
        return true;
    }

    private void GiveUp(LiveIndex index, Exception? bug)
    {
        bool lacksHeap = indexes.Sum(static one => one.ExpectedBytes) > MaxBytes || Bytes > MaxBytes || FreeBytes >= 0;
        indexes.Remove(index);
        mayListDiffer = true;
        Measure();
        string name = Uri.EscapeDataString(Encoding.UTF8.GetString(index.Definition.Name)).Replace("%3A", ":", StringComparison.Ordinal);
        string cure = lacksHeap ? "give the nodes more memory" : "raise --max-memory";
        string reason = bug is null
            ? $"the index '{name}' does not fit into memory. Delete keys, drop an index, or {cure}. It is then built again"
            : $"the index '{name}' hit a bug in gache. See the log";
        long retryAboveBytes = bug is null ? Math.Max(FreeBytes, index.Bytes) / 4 * 5 : long.MaxValue;
        bool wasOnTrial = bug is null && !index.IsAllowed;
        failed.Add(new FailedIndex(index.Definition, reason, retryAboveBytes, store.DataBytes / 5 * 4, index.Hash, wasOnTrial));
        if (bug is not (null or ScratchFailedException)) options.Failed(bug); // that one ends the node
    }

    private void Measure()
    {
        long bytes = 0;
        (dirtyBytes, TrialBytes, Left, AreBehind) = (0, 0, IndexWork.None, false);
        foreach (LiveIndex index in indexes)
        {
            dirtyBytes += index.DirtyBytes;
            bytes += index.Bytes;
            if (IsOnTrial(index)) TrialBytes += index.Bytes;
            Left |= index.Left;
            AreBehind |= index.Left.HasFlag(IndexWork.Keys) || (index.WasBuilt && index.Left.HasFlag(IndexWork.LargeDocument));
        }

        if (TrialBytes == 0) (census, keptDataBytes) = (null, null);
        if (census is not null) Left |= IndexWork.Slots;
        AreFarBehind = dirtyBytes > options.MaxDirtyBytes / 2;
        if (bytes != Bytes) options.Resized(Bytes = bytes);
    }

    /// <summary>An index that was given up. It is built again with so much free memory, so little data, or once it is allowed.</summary>
    private sealed record FailedIndex(
        IndexDefinition Definition, string Reason, long RetryAboveBytes, long RetryBelowBytes, ulong Hash, bool WasOnTrial);
}
