using System.Text;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;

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
internal sealed class CommittedChanges(World world)
{
    private readonly Dictionary<(ShardId Shard, ulong Revision), CommittedChange> all = [];

    /// <summary>The changes in the order in which a watcher of any key must get them: by epoch, and by revision within each.</summary>
    public IEnumerable<CommittedChange> InOrder =>
        all.Values.Where(change => change.Kind != KeyChangeKind.Message).OrderBy(change => change.Epoch).ThenBy(change => change.Revision);

    /// <summary>Returns an observer for a replica.</summary>
    public IChangeObserver ObserverOf(ShardId shard, KeyValueStore store) => new Observer(this, shard, store);

    private void See(ShardId shard, CommittedChange change)
    {
        if (all.TryAdd((shard, change.Revision), change) || all[(shard, change.Revision)] == change) return;
        world.Fail(new("two changes of one revision", $"{change} and {all[(shard, change.Revision)]} of shard {shard}"));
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

        public void EntryApplied() => first = null;
    }
}
