using System.Text;
using Gache.Primitives;
using Gache.Simulation.Checker;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Eviction;

namespace Gache.Simulation.Watching;

/// <summary>One change of a key, as replicas applied it.</summary>
/// <param name="Slot">The key's slot.</param>
/// <param name="Epoch">The slot's epoch when its shard made the change.</param>
/// <param name="Revision">The revision in that shard.</param>
/// <param name="Key">The key, with one character for each byte. Some reserved keys are not UTF-8.</param>
/// <param name="Kind">The kind of change.</param>
/// <param name="Value">The new value in hexadecimal digits; null for a collection.</param>
internal sealed record CommittedChange(int Slot, ulong Epoch, ulong Revision, string Key, KeyChangeKind Kind, string? Value)
{
    /// <summary>Names the log entry or group: by its shard, and the revision of its first change.</summary>
    public (ShardId Shard, ulong Revision) Entry { get; init; }
}

/// <summary>All changes of all shards, as reported by every replica that applies them. Watches must report the same.</summary>
/// <param name="now">Returns the world's time.</param>
/// <param name="fail">Ends the world.</param>
internal sealed class CommittedChanges(Func<TimeSpan> now, Action<Violation> fail)
{
    private readonly Dictionary<(ShardId Shard, ulong Revision), CommittedChange> all = [];
    private readonly Dictionary<string, CommittedChange> livePuts = []; // by key
    private readonly Dictionary<CommittedChange, TimeSpan> expiredAt = new(ReferenceEqualityComparer.Instance); // by put

    /// <summary>The changes in the order in which a watcher of any key must get them: by epoch, and by revision within each.</summary>
    public IEnumerable<CommittedChange> InOrder =>
        all.Values.Where(change => change.Kind != KeyChangeKind.Message).OrderBy(change => change.Epoch).ThenBy(change => change.Revision);

    /// <summary>Returns an observer for a replica.</summary>
    public IChangeObserver ObserverOf(ShardId shard, KeyValueStore store) => new Observer(this, shard, store);

    /// <summary>Returns true if the initial values of a watch may leave out a key whose deletion follows <c>ready</c>.</summary>
    /// <param name="last">The key's last change before the cursor of <c>ready</c>.</param>
    /// <param name="next">Its first change after that cursor; null if there is none.</param>
    /// <param name="readyAt">The world's time of <c>ready</c>.</param>
    public bool MayBeLeftOut(CommittedChange last, CommittedChange? next, TimeSpan readyAt) =>
        next is { Kind: KeyChangeKind.Expire } && expiredAt.TryGetValue(last, out TimeSpan expired) && expired <= readyAt;

    private void See(ShardId shard, CommittedChange change)
    {
        if (!all.TryAdd((shard, change.Revision), change))
        {
            CommittedChange first = all[(shard, change.Revision)];
            if (first != change) fail(new("two changes of one revision", $"{change} and {first} of shard {shard}"));
        }
        else if (change.Kind == KeyChangeKind.Put) livePuts[change.Key] = change;
        else if (livePuts.Remove(change.Key, out CommittedChange? put) && change.Kind == KeyChangeKind.Expire) expiredAt[put] = now();
    }

    /// <summary>Notes the keys whose deadline has passed, but whose deletion waits for a later entry.</summary>
    private void SeeHiddenKeys(KeyValueStore store)
    {
        if (store.NextDueMilliseconds > store.StoreTimeMilliseconds) return;
        RecentReads? reads = store.Reads;
        store.Reads = null; // the checker's reads must not change which keys are evicted
        foreach (CommittedChange put in livePuts.Values.Where(IsHidden).ToArray())
        {
            livePuts.Remove(put.Key);
            expiredAt[put] = now();
        }

        store.Reads = reads;

        // A replica that lags lacks the key, too. The revisions of two epochs cannot be compared, because they are of different shards.
        bool IsHidden(CommittedChange put)
        {
            ulong epoch = store.SlotAt(put.Slot).Epoch;
            bool hasApplied = epoch > put.Epoch || (epoch == put.Epoch && store.Revision >= put.Revision);
            return hasApplied && store.IsServed(put.Slot) && !store.TryGet(put.Slot, Encoding.Latin1.GetBytes(put.Key), out _);
        }
    }

    private sealed class Observer(CommittedChanges owner, ShardId shard, KeyValueStore store) : IChangeObserver
    {
        private ulong? first;

        public void KeyChanged(in KeyChange change) => owner.See(shard, new CommittedChange(
            change.Slot, store.SlotAt(change.Slot).Epoch, change.Revision, Encoding.Latin1.GetString(change.Key), change.Kind,
            change.Collection is null && change.CopiedList.IsEmpty ? Convert.ToHexString(change.Value) : null)
        {
            Entry = (shard, first ??= change.Revision),
        });

        public void EntryApplied()
        {
            first = null;
            owner.SeeHiddenKeys(store);
        }
    }
}
