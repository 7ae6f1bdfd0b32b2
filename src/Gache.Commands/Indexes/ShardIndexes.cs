using System.Text;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Eviction;
using Gache.Store.Paging;
using Gache.Store.Settings;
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
/// <remarks>A slice visits only the scopes that have work. So the indexes of idle applications cost no time.</remarks>
public sealed class ShardIndexes : DerivedIndexes, IChangeObserver
{
    /// <summary>The work of a slice: about 1 ms.</summary>
    private const long WorkOfSlice = 2_500_000;

    /// <summary>The next writes are proposed when this many slices are left. The index then has work during their sync.</summary>
    private const int SlicesDuringSync = 8;

    /// <summary>After this many slices the index catches up. The pause in the writes lets followers do that, too, and search.</summary>
    private const int MaxSlicesBehind = 64;

    /// <summary>The applications share so many places in the log's list of allowed indexes. Further indexes stay on trial.</summary>
    private const int MaxAllowedOfApplications = 16_384;

    private readonly KeyValueStore store;
    private readonly IndexOptions options;
    private readonly ScopeIndexes ordinary;
    private readonly Dictionary<Scope, ScopeIndexes> scopes = []; // the ordinary users, and the applications that have indexes
    private readonly List<ScopeIndexes> busy = []; // they have changes, work or a build. The first goes first in the next slice
    private readonly List<ScopeIndexes> failing = []; // they may have indexes that were given up
    private readonly HashSet<Scope> changedCatalogs = [];
    private (SlotSet Lost, SlotSet Gained)? changedSlots; // since the last slice
    private ApplicationTable? applications; // of the store's settings, at the last slice; null if all catalogs must be read
    private bool mayListDiffer;
    private bool hasListedApplications;
    private bool hasChanges = true;
    private long dirtyBytes;
    private long dirtyBytesOfSlice; // the last slice has indexed so much
    private long slicesBehind; // since no key was dirty
    private IReadOnlyList<ulong>? allowedList; // of the store's settings, at the last slice
    private HashSet<ulong>? allowedHashes; // of that list
    private FailedIndex? described; // by Failure
    private CacheCensus? census;
    private long? keptDataBytes; // the data that cannot be evicted, once the census has ended
    private SlotSet? served;

    private ShardIndexes(KeyValueStore store, IndexOptions options) : base(store, options.MaxBytes)
    {
        (this.store, this.options) = (store, options);
        scopes[Scope.Ordinary] = ordinary = new ScopeIndexes(Scope.Ordinary, store);
    }

    /// <summary>The slots that the shard serves. Do not change the set.</summary>
    internal SlotSet Served => served ??= store.ServedSlots();

    private long FreeBytes => LimitBytes(Memory.StoreLimitBytes) - Bytes;

    private IEnumerable<LiveIndex> All => scopes.Values.SelectMany(static own => own.Live);

    /// <summary>Gives a store the indexes that its catalogs define, from now on.</summary>
    public static void AttachTo(KeyValueStore store, IndexOptions options)
    {
        var indexes = new ShardIndexes(store, options);
        store.Observe(indexes);
        store.Indexes = indexes;
    }

    /// <inheritdoc/>
    public override void Work(IndexWork allowed)
    {
        hasChanges |= !ReferenceEquals(allowedList, store.Settings.AllowedIndexes) || applications != store.Applications;
        if (!hasChanges && (Left & allowed) == IndexWork.None && failing.Count == 0 && TrialBytes == 0) return;
        (RecentReads? reads, store.Reads) = (store.Reads, null); // indexing is no use that should save a key from eviction
        using PagerMode waiting = store.Pager.Wait(passes: true); // an update cannot be broken off, so it loads its document first
        FollowStore();
        if (failing.Count > 0) RetryFailed();
        long dirtyBytesBefore = dirtyBytes;
        RunSlice(allowed);
        (store.Reads, hasChanges) = (reads, false);
        Measure();
        if (allowed.HasFlag(IndexWork.Keys)) dirtyBytesOfSlice = Math.Max(0, dirtyBytesBefore - dirtyBytes);
        while ((FindAboveOwnLimit() ?? FindTooLarge()) is { } tooLarge) GiveUp(tooLarge, bug: null);
        if (failing.Count > 0) DescribeFailure();
        Awaited = census?.Awaited;
        foreach (ScopeIndexes own in busy)
        {
            foreach (LiveIndex index in own.Live)
            {
                Awaited = index.Awaited ?? Awaited;
                if (index.WasBuilt || census is not null || (index.Left & ~IndexWork.Keys) != IndexWork.None) continue;
                index.WasBuilt = mayListDiffer = true;
            }
        }

        if (mayListDiffer) CompareWithList();
        ForgetIdleScopes();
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
    public override bool Cover(ReadOnlySpan<byte> key, ValueKind kind) =>
        kind is ValueKind.Hash or ValueKind.Json && OwnerOf(key) is { Live.Count: > 0 } own && own.Cover(Databases.NameOf(key), kind);

    /// <inheritdoc/>
    public override long BuiltBytesOf(Scope scope) => Of(scope)?.Bytes.Built ?? 0;

    /// <inheritdoc/>
    public override bool IsAtShare(ReadOnlySpan<byte> key) =>
        OwnerOf(key) is { Scope.IsApplication: true } own && own.Bytes.Built >= MaxBytes / 4 * 3;

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (!change.WasFlushed) KeyTouched(change.Slot, change.Key);
    }

    /// <inheritdoc/>
    public void Flushed(int database, SlotSet slots)
    {
        if (OwnerOf(database) is not { } own) return;
        own.FollowFlush(slots, Served);
        Wake(own);
    }

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key)
    {
        if (OwnerOf(key) is { } own)
        {
            if (own.Live.Count > 0) MarkDirty(own, slot, Databases.NameOf(key));
        }
        else if (CatalogKeys.ScopeOf(key) is { } scope)
        {
            changedCatalogs.Add(scope);
            hasChanges = true;
        }
    }

    /// <inheritdoc/>
    /// <remarks>A move brings heads before their items, and tells no observer. So a slot is indexed when it becomes served.</remarks>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        if (before.IsServed == after.IsServed) return;
        (served, hasChanges) = (null, true);
        (SlotSet lost, SlotSet gained) = changedSlots ??= (new SlotSet(), new SlotSet());
        (after.IsServed ? gained : lost).Add(slot);
    }

    /// <inheritdoc/>
    public void StateReplaced()
    {
        foreach (ScopeIndexes own in scopes.Values)
        {
            if (!Planted.Is(PlantedFault.IndexOutlivesSnapshot)) own.Live.Clear();
            own.Failed.Clear();
        }

        (served, applications, hasChanges) = (null, null, true);
    }

    /// <summary>Returns the indexes of a scope; null for an application that has none here.</summary>
    internal ScopeIndexes? Of(Scope scope) => scopes.GetValueOrDefault(scope);

    /// <summary>Returns the indexes that may take a stored key, or null.</summary>
    private ScopeIndexes? OwnerOf(ReadOnlySpan<byte> key) =>
        !ReservedKeys.IsReserved(key) ? ordinary
        : scopes.Count > 1 ? OwnerOf(Databases.Of(key))
        : null;

    private ScopeIndexes? OwnerOf(int database) =>
        database != Databases.None && Databases.NumberOf(database) == 0 ? Of(Scope.OfDatabase(database)) : null;

    private void Wake(ScopeIndexes own)
    {
        if (!own.IsBusy) busy.Add(own);
        own.IsBusy = hasChanges = true;
    }

    private void MarkDirty(ScopeIndexes own, int slot, ReadOnlySpan<byte> name)
    {
        byte[]? copy = null;
        foreach (LiveIndex index in own.Live)
        {
            if (!index.Definition.Covers(name)) continue;
            Wake(own);

            // A slot may have millions of keys. A few changes must not build it again, least of all because a neighbour has many.
            if (dirtyBytes < options.MaxDirtyBytes || index.IsLargeSlot(slot))
            {
                dirtyBytes += index.MarkDirty(slot, copy ??= [.. name]);
                continue;
            }

            index.MarkAdded(slot);
            index.MarkRemoved(slot);
        }
    }

    /// <summary>Follows the changes of slots, of applications, of catalogs, and of the list of allowed indexes.</summary>
    private void FollowStore()
    {
        if (changedSlots is var (lost, gained)) FollowSlots(lost, gained);
        if (applications is null) changedCatalogs.UnionWith(scopes.Keys.Concat(store.ScopesWithCatalog));
        else if (applications != store.Applications) FollowApplications();
        (changedSlots, applications) = (null, store.Applications);
        if (changedCatalogs.Count > 0) FollowCatalogs();
        if (!ReferenceEquals(allowedList, store.Settings.AllowedIndexes)) FollowList();
    }

    private void FollowSlots(SlotSet lost, SlotSet gained)
    {
        foreach (Scope scope in scopes.Keys.Union(store.ScopesWithCatalog))
        {
            if (scope.Slot is { } only && !lost.Contains(only) && !gained.Contains(only)) continue;
            Of(scope)?.FollowSlots(lost, gained);
            changedCatalogs.Add(scope);
        }
    }

    /// <summary>A removed application loses its indexes before its keys, so that the deletion needs no indexing.</summary>
    private void FollowApplications() => changedCatalogs.UnionWith(scopes.Keys.Where(one => store.Applications.IsRemoved(one.Application)));

    private void FollowCatalogs()
    {
        foreach (Scope scope in changedCatalogs)
        {
            if (!scopes.TryGetValue(scope, out ScopeIndexes? own)) scopes[scope] = own = new ScopeIndexes(scope, store);
            own.FollowCatalog(allowedHashes);
            Wake(own);
        }

        changedCatalogs.Clear();
        Prefixes = scopes.Values.Where(static own => own.Prefixes.Length > 0)
            .ToDictionary(static own => own.Scope, static own => own.Prefixes);
        mayListDiffer = true;
    }

    /// <summary>A build may have failed here only because it ended later than the leader's. It begins again once it is allowed.</summary>
    private void FollowList()
    {
        (allowedList, mayListDiffer) = (store.Settings.AllowedIndexes, true);
        allowedHashes = allowedList is null ? null : [.. allowedList];
        foreach (ScopeIndexes own in scopes.Values)
        {
            foreach (LiveIndex index in own.Live) index.IsAllowed = IsAllowed(index.Hash);
            foreach (FailedIndex one in own.Failed.FindAll(one => one.WasOnTrial && IsAllowed(one.Hash))) own.Retry(one, allowedHashes);
            Wake(own);
        }
    }

    private bool IsAllowed(ulong hash) => allowedHashes?.Contains(hash) is true;

    /// <summary>Lets the busy scopes go first in turns. So a small build does not wait for the large one of a neighbour.</summary>
    private void RunSlice(IndexWork allowed)
    {
        var slice = new IndexSlice
        {
            OfKeys = allowed.HasFlag(IndexWork.Keys) ? WorkOfSlice : 0,
            OfSlots = allowed.HasFlag(IndexWork.Slots) && !ContinueCensus() ? WorkOfSlice : 0,
            OfLargeDocument = allowed.HasFlag(IndexWork.LargeDocument) ? WorkOfSlice : 0,
        };
        if (slice.IsOver) return;
        for (int i = 0; i < busy.Count && !slice.IsOver; i++)
        {
            while (busy[i].Work(ref slice) is var (index, fault)) GiveUp(index, fault is OutOfMemoryException ? null : fault);
        }

        // Searches ask for slices of only keys. If those counted as turns, the same scope could get each slice of the builds.
        if (busy.Count < 2 || !allowed.HasFlag(IndexWork.Slots)) return;
        busy.Add(busy[0]);
        busy.RemoveAt(0);
    }

    private void ForgetIdleScopes()
    {
        foreach (ScopeIndexes own in busy)
        {
            own.IsBusy = own.Live.Exists(static index => index.Left != IndexWork.None || !index.WasBuilt);
            if (own != ordinary && own.Catalog.Indexes.Count == 0) scopes.Remove(own.Scope);
        }

        busy.RemoveAll(static own => !own.IsBusy);
    }

    private void CompareWithList()
    {
        int searching = Prefixes.Keys.Count(static scope => scope.IsApplication);
        int ofApplication = MaxAllowedOfApplications / Math.Max(1, searching);
        ulong[] wanted = [.. scopes.Values.SelectMany(own => HashesToAllow(own).Take(own == ordinary ? int.MaxValue : ofApplication))];
        Array.Sort(wanted);
        bool isLogged = allowedList?.SequenceEqual(wanted) ?? Prefixes.Count == 0;

        // A shard without a copy of the ordinary catalog does not know those indexes. It keeps the list, unless applications need it.
        hasListedApplications |= searching > 0;
        bool isUnknown = ordinary.Version == StoredCatalog.NoCopy && !hasListedApplications;
        (ToAllow, mayListDiffer) = (isLogged || isUnknown ? null : wanted, false);
        Measure();
    }

    /// <summary>An allowed index that has failed here may still work at other members. Without its hash they would give it up.</summary>
    private IEnumerable<ulong> HashesToAllow(ScopeIndexes own) =>
    [
        .. own.Live.Where(static index => index.IsAllowed).Select(static index => index.Hash),
        .. own.Failed.Select(static one => one.Hash).Where(IsAllowed),
        .. own.Live.Where(static index => !index.IsAllowed && index.WasBuilt).Select(static index => index.Hash),
    ];

    /// <summary>Builds an index again once it has clearly more memory, or clearly less data, than when it failed.</summary>
    private void RetryFailed()
    {
        foreach (ScopeIndexes own in failing)
        {
            (long freeBytes, long dataBytes) = (FreeBytesOf(own), DataBytesOf(own));
            if (own.Failed.Find(one => freeBytes > one.RetryAboveBytes || dataBytes < one.RetryBelowBytes) is not { } next) continue;
            own.Retry(next, allowedHashes);
            Wake(own);
            return;
        }
    }

    /// <summary>Until a leader has logged a list, each replica decides by itself.</summary>
    private bool IsOnTrial(LiveIndex index) => allowedHashes is null ? !index.WasBuilt : !index.IsAllowed;

    /// <summary>Returns the memory above which a scope's indexes fail their trial, in bytes.</summary>
    /// <remarks>It lies above the limits of its writes. So indexes that have worked pass the trial after a move to another shard.</remarks>
    private long OwnLimitOf(ScopeIndexes own) => own == ordinary ? long.MaxValue : Math.Min(MaxBytes / 8 * 7, QuotaLimitOf(own));

    private long QuotaLimitOf(ScopeIndexes own) => store.Applications.Find(own.Scope.Application) is { MaxBytes: > 0 and var quota }
        ? Math.Min(quota, MaxBytes) / 4 * 5
        : long.MaxValue;

    private long FreeBytesOf(ScopeIndexes own) => Math.Min(FreeBytes, OwnLimitOf(own) - own.Bytes.All);

    private long DataBytesOf(ScopeIndexes own) =>
        own == ordinary ? store.DataBytes : store.QuotaBytesOf(own.Scope.Application) - own.Bytes.Built;

    /// <summary>Returns an index that takes its application beyond its own limit, or null. Even empty indexes could do that.</summary>
    private LiveIndex? FindAboveOwnLimit()
    {
        foreach (ScopeIndexes own in busy)
        {
            if (own.Bytes.OnTrial == 0 || own.Bytes.All <= OwnLimitOf(own)) continue;
            return own.Live.Where(IsOnTrial).MaxBy(static index => index.Bytes);
        }

        return null;
    }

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
            All.Where(index => !index.IsEmpty && counts(index)).MaxBy(static index => index.Bytes);
    }

    /// <summary>Returns true if the indexes are within their limit, or will be after eviction, or if that is not known yet.</summary>
    private bool TrialsFit(long limitBytes)
    {
        // Without a list, a start cannot know whether an index has worked before. It keeps each one that leaves the shard writable.
        if (allowedHashes is null && Memory.IsStarting && DataBytes + Bytes < limitBytes) return true;
        if (FreeBytes >= 0) return true;
        if (Memory.Cache is not { } cache) return false;
        if (keptDataBytes is { } kept) return All.Sum(static index => index.ExpectedBytes) <= LimitBytes(limitBytes, kept);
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
        ScopeIndexes own = scopes[index.Scope];
        bool lacksHeap = All.Sum(static one => one.ExpectedBytes) > MaxBytes || Bytes > MaxBytes || FreeBytes >= 0;
        string cure = own.Bytes.All > QuotaLimitOf(own) ? "raise the application's quota"
            : lacksHeap ? "give the nodes more memory"
            : "raise --max-memory";
        own.Live.Remove(index);
        mayListDiffer = true;
        Wake(own);
        Measure();
        string name = Uri.EscapeDataString(Encoding.UTF8.GetString(index.Definition.Name)).Replace("%3A", ":", StringComparison.Ordinal);
        string reason = bug is null
            ? $"the index '{name}' does not fit into memory. Delete keys, drop an index, or {cure}. It is then built again"
            : $"the index '{name}' hit a bug in gache. See the log";
        long retryAboveBytes = bug is null ? Math.Max(FreeBytesOf(own), index.Bytes) / 4 * 5 : long.MaxValue;
        bool wasOnTrial = bug is null && !index.IsAllowed;
        own.Failed.Add(new FailedIndex(index.Definition, reason, retryAboveBytes, DataBytesOf(own) / 5 * 4, index.Hash, wasOnTrial));
        if (!failing.Contains(own)) failing.Add(own);
        if (bug is not (null or ScratchFailedException)) options.Failed(bug); // that one ends the node
    }

    private void DescribeFailure()
    {
        failing.RemoveAll(static own => own.Failed.Count == 0);
        FailedIndex? first = failing.FirstOrDefault()?.Failed[0];
        if (ReferenceEquals(first, described)) return;
        described = first;
        Failure = first is not null && store.Applications.Find(failing[0].Scope.Application) is { } owner
            ? $"in the application {owner.Name}, {first.Reason}"
            : first?.Reason;
    }

    /// <summary>Updates the sums. Only a busy scope has work, or has changed its size.</summary>
    private void Measure()
    {
        long bytes = Bytes;
        (dirtyBytes, Left, AreBehind) = (0, IndexWork.None, false);
        foreach (ScopeIndexes own in busy)
        {
            (long All, long OnTrial, long Built) now = default;
            foreach (LiveIndex index in own.Live)
            {
                dirtyBytes += index.DirtyBytes;
                now.All += index.Bytes;
                if (IsOnTrial(index)) now.OnTrial += index.Bytes;
                if (index.WasBuilt || index.IsAllowed) now.Built += index.Bytes;
                Left |= index.Left;
                AreBehind |= index.Left.HasFlag(IndexWork.Keys) || (index.WasBuilt && index.Left.HasFlag(IndexWork.LargeDocument));
            }

            (bytes, TrialBytes) = (bytes + now.All - own.Bytes.All, TrialBytes + now.OnTrial - own.Bytes.OnTrial);
            own.Bytes = now;
        }

        if (TrialBytes == 0) (census, keptDataBytes) = (null, null);
        if (census is not null) Left |= IndexWork.Slots;
        AreFarBehind = dirtyBytes > options.MaxDirtyBytes / 2;
        if (bytes != Bytes) options.Resized(Bytes = bytes);
    }
}
