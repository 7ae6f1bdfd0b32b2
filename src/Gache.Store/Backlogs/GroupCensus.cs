using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Store.WriteLimits;

namespace Gache.Store.Backlogs;

/// <summary>Knows the sizes of groups while the store or an application is near its limit. Only the store's owner may use it.</summary>
/// <remarks>A sample gives the first sizes. From then on the table reports each record that comes or goes.</remarks>
public sealed class GroupCensus
{
    /// <summary>Stands for the whole store in place of an application.</summary>
    public const int AllKeys = 0;

    private const int KeysOfSlice = 16_384; // a few milliseconds

    /// <summary>Counting ends this far below <see cref="Limit.NearPercent"/>, so that it does not begin again and again.</summary>
    private const int CalmPercent = 5;

    private readonly SlotTable table;
    private readonly Pager pager;
    private readonly Dictionary<int, Counts> scopes = [];
    private bool hasWork;

    internal GroupCensus(SlotTable table, Pager pager) => (this.table, this.pager) = (table, pager);

    /// <summary>Is told the application, or <see cref="AllKeys"/>, whose limit has refused a write, and the group that it grows.</summary>
    public Action<int, KeyGroup>? Refused { get; set; }

    /// <summary>True if <see cref="Count"/> needs the changes of keys.</summary>
    internal bool IsOn { get; private set; }

    /// <summary>Begins to count the keys of an application, or <see cref="AllKeys"/>, with the next <see cref="Sample"/>.</summary>
    public void Want(int application)
    {
        if (scopes.ContainsKey(application)) return;
        (scopes[application], hasWork) = (new Counts(), true);
    }

    /// <summary>Counts the keys of a limit from the point on at which it is near, and ends that when it is far again.</summary>
    public void Follow(int application, in Limit limit)
    {
        if (limit.IsNear) Want(application);
        else if (!limit.HasReached(Limit.NearPercent - CalmPercent) && scopes.Remove(application)) IsOn &= scopes.Count > 0;
    }

    /// <summary>Does the same for all applications. A cache is always near its quota, so only a refusal makes it count.</summary>
    public void FollowQuotas(KeyValueStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        ApplicationTable applications = store.Applications;
        foreach (int id in scopes.Keys)
            if (id != AllKeys && applications.Find(id) is not { MaxBytes: > 0 }) Follow(id, Limit.None);

        if (!applications.HasQuotas) return;
        foreach (ApplicationOptions one in applications.All)
        {
            Limit quota = Limit.OfQuota(store.QuotaBytesOf(one.Id), one.MaxBytes);
            if (one.MaxBytes > 0 && (one.Evict is null || !quota.IsNear)) Follow(one.Id, quota);
        }
    }

    /// <summary>Takes a slice of the samples that are due. Call this outside a rehearsal. It is cheap if there are none.</summary>
    public void Sample()
    {
        if (!hasWork) return;
        using PagerMode refusing = pager.Refuse();
        (int keys, bool areComplete) = (0, true);
        foreach ((int application, Counts scope) in scopes)
        {
            if (scope.Sample is null) (scope.Sample, IsOn, keys) = (new GroupSample(table, application), true, keys + (KeysOfSlice / 4));
            keys += scope.Sample.Continue(scope.Sizes, KeysOfSlice - keys);
            areComplete &= scope.Sample.IsComplete;
            if (keys >= KeysOfSlice) return;
        }

        hasWork = !areComplete;
    }

    /// <summary>Returns the groups of the store with their shares from 0 to 1, the largest first; null until they are known.</summary>
    public IEnumerable<(KeyGroup Group, double Share)>? FindLargest()
    {
        if (scopes.GetValueOrDefault(AllKeys) is not { Sample.IsComplete: true } scope) return null;
        long inSlots = Enumerable.Range(0, Slot.Count).Sum(table.BytesOf);
        double allBytes = Math.Max(1, Math.Max(scope.Sizes.All.Sum(static one => one.Bytes), inSlots));
        return scope.Sizes.All.OrderByDescending(static one => one.Bytes).Select(one => (one.Group, one.Bytes / allBytes));
    }

    /// <summary>Does the work of <see cref="GroupSizes.FindBig"/>. Until the sizes are known, each group counts as big.</summary>
    internal KeyGroup? FindBig(int application, ReadOnlySpan<byte> key, ValueKind kind, bool isNew, long bigBytes)
    {
        if (scopes.GetValueOrDefault(application) is { Sample.IsComplete: true } scope)
            return scope.Sizes.FindBig(key, kind, isNew, bigBytes);

        Want(application);
        return GroupSizes.GroupOf(key, kind);
    }

    /// <summary>Counts the record of a key that has come (1) or gone (-1).</summary>
    internal void Count(BlockRecord record, int sign)
    {
        int application = Databases.ApplicationOf(record.Key);
        Counts? all = scopes.GetValueOrDefault(AllKeys), own = application > 0 ? scopes.GetValueOrDefault(application) : null;
        if (all?.Sample is null && own?.Sample is null) return;
        (ValueKind kind, long bytes) = (GroupSizes.KindOf(record), KeyMemory.OfRecord(record));
        if (all?.Sample is not null) all.Sizes.Count(record.Key, kind, bytes, sign);
        if (own?.Sample is not null) own.Sizes.Count(record.Key, kind, bytes, sign);
    }

    /// <summary>Forgets all sizes.</summary>
    internal void Clear()
    {
        scopes.Clear();
        (IsOn, hasWork) = (false, false);
    }

    private sealed class Counts
    {
        public GroupSizes Sizes { get; } = new();

        /// <summary>Null until counting begins.</summary>
        public GroupSample? Sample { get; set; }
    }
}
