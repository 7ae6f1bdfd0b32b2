using Gache.Store.Changes;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Store.Eviction;

/// <summary>The caches of a store: that of the ordinary users, and one for each application that evicts.</summary>
/// <remarks>Its owner must make it an observer of the store. It passes each change to the one cache that may have the key.</remarks>
public sealed class Caches : IChangeObserver
{
    /// <summary>An application's keys are evicted down to this share of its quota, in percent.</summary>
    private const int FilledPercent = 90;

    private readonly KeyValueStore store;
    private readonly Dictionary<int, ColdKeys> byApplication = []; // the ordinary users have 0
    private int lastOverQuota;

    /// <summary>Creates the caches.</summary>
    /// <param name="store">The store.</param>
    /// <param name="ordinary">The keys of <c>--evict</c>; null for none.</param>
    /// <param name="maxStoreBytes">The limit of the store's memory.</param>
    public Caches(KeyValueStore store, CacheKeys? ordinary, long maxStoreBytes)
    {
        (this.store, Reads) = (store, new RecentReads(Contains, maxStoreBytes));
        if (ordinary is not null) byApplication[0] = new ColdKeys(store, ordinary, Reads);
    }

    /// <summary>The last reads of all their keys.</summary>
    public RecentReads Reads { get; }

    /// <summary>True if <see cref="LeftBytes"/> must follow new keys also while a single cache makes no laps.</summary>
    public bool CountsAllGrowth
    {
        get;
        set
        {
            if (field == value) return;
            field = value;
            CountGrowthOfAll(slot: 0);
        }
    }

    /// <summary>False if no cache has a key.</summary>
    public bool MayExist
    {
        get
        {
            foreach (ColdKeys cache in byApplication.Values)
                if (MayHaveKeys(cache)) return true;

            return false;
        }
    }

    /// <summary>An estimate of the memory of all caches, in bytes.</summary>
    public long LeftBytes => byApplication.Count == 1 && byApplication.TryGetValue(0, out ColdKeys? only)
        ? only.LeftBytes
        : byApplication.Values.Sum(BytesOf);

    /// <summary>True if some application must evict keys for its quota.</summary>
    public bool IsAnyOverQuota
    {
        get
        {
            foreach (int application in byApplication.Keys)
                if (ExcessOf(application) > 0) return true;

            return false;
        }
    }

    /// <summary>Returns the memory down to which an application with this quota is evicted, in bytes.</summary>
    public static long FilledBytesOf(long quotaBytes) => quotaBytes / 100 * FilledPercent;

    /// <summary>Takes the lists of the applications. A cache whose list stays the same keeps its state.</summary>
    public void Follow(ApplicationTable applications)
    {
        ArgumentNullException.ThrowIfNull(applications);
        foreach ((int id, ColdKeys cache) in byApplication)
            if (id != 0 && applications.Find(id)?.Evict?.ToString() != cache.Keys.ToString()) byApplication.Remove(id);

        foreach (ApplicationOptions one in applications.All)
            if (one.Evict is { } keys && !byApplication.ContainsKey(one.Id)) byApplication[one.Id] = new ColdKeys(store, keys, Reads);

        CountGrowthOfAll(slot: 0);
    }

    /// <summary>Returns the bytes that an application must evict for its quota; 0 if it need not, or has no such key.</summary>
    public long ExcessOf(int application) =>
        store.Applications.Find(application) is { MaxBytes: > 0 and var quota }
        && byApplication.TryGetValue(application, out ColdKeys? cache) && cache.MayExist
            ? Math.Max(0, store.QuotaBytesOf(application) - FilledBytesOf(quota))
            : 0;

    /// <summary>Returns the cache that gives up keys when the store is short of memory: the largest. One must have keys.</summary>
    public ColdKeys FindLargest() => byApplication.Values.Where(MayHaveKeys).MaxBy(BytesOf)!;

    /// <summary>Returns the cache of an application over its quota, and the bytes to evict. They take turns. There must be one.</summary>
    public (ColdKeys Cache, long Bytes) FindOverQuota()
    {
        int id = lastOverQuota = byApplication.Keys.Where(one => ExcessOf(one) > 0).MinBy(one => (one <= lastOverQuota, one));
        return (byApplication[id], ExcessOf(id) + (store.Applications.Find(id)!.MaxBytes / 64));
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change) => CountGrowth(change.Slot, change.Key)?.KeyChanged(change);

    /// <inheritdoc/>
    public void KeyTouched(int slot, ReadOnlySpan<byte> key) => CountGrowth(slot, key)?.KeyTouched(slot, key);

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        foreach (ColdKeys cache in byApplication.Values) cache.SlotChanged(slot, before, after);
        CountGrowthOfAll(slot);
    }

    /// <inheritdoc/>
    public void StateReplaced()
    {
        foreach (ColdKeys cache in byApplication.Values) cache.StateReplaced();
        CountGrowthOfAll(slot: 0);
    }

    /// <summary>Counts a change of a key, and returns its owner's cache. A single cache gets all laps, and needs no count.</summary>
    private ColdKeys? CountGrowth(int slot, ReadOnlySpan<byte> key)
    {
        ColdKeys? cache = CacheOf(key);
        if (byApplication.Count > 1 || CountsAllGrowth) cache?.CountGrowth(slot, cache.Keys.Contains(key));
        return cache;
    }

    /// <summary>Counts the keys that have come unnoticed as those of caches.</summary>
    private void CountGrowthOfAll(int slot)
    {
        if (byApplication.Count == 1 && !CountsAllGrowth) return;
        foreach (ColdKeys cache in byApplication.Values) cache.CountGrowth(slot, isOfCache: true);
    }

    private ColdKeys? CacheOf(ReadOnlySpan<byte> key) => byApplication.GetValueOrDefault(Databases.ApplicationOf(key));

    private bool Contains(ReadOnlySpan<byte> key) => CacheOf(key)?.Keys.Contains(key) is true;

    private bool MayHaveKeys(ColdKeys cache) =>
        cache.MayExist && (cache.Keys.Application == 0 || store.Table.Applications.Of(cache.Keys.Application) > 0);

    /// <summary>Returns the estimated size of a cache, but at most all memory of the cache's owner.</summary>
    private static long BytesOf(ColdKeys cache) => cache.MayExist ? Math.Min(cache.LeftBytes, cache.OwnerBytes) : 0;
}
