using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Redis.Sessions;

/// <summary>The shards that a session has changed. A dead follower of another shard must not hold up its WAIT.</summary>
internal sealed class WrittenShards(Router router)
{
    private HashSet<ShardId>? shards;
    private bool hasOwn;

    /// <summary>Notes a write at this node's replica.</summary>
    public void AddOwn() => hasOwn = true;

    /// <summary>Forgets all writes.</summary>
    public void Clear() => (shards, hasOwn) = (null, false);

    /// <summary>Notes the shards of an operation that has ended, if it has changed keys.</summary>
    public void Add(CommandOperation? operation)
    {
        if (operation is not { Result.HasChanged: true, Call: { } call } || router.Cluster?.Map is not { } map) return;
        (shards ??= []).Add(map.OwnerOf(call.Slot).Shard);
        if (map.Shards.Count == 1 || !call.CanBeSplit) return;
        foreach (ReadOnlyMemory<byte> key in call.Keys()) shards.Add(map.OwnerOf(Slot.Of(key.Span)).Shard);
    }

    /// <summary>Returns those that still own slots. Without any it returns the node's own, or all if the node only forwards.</summary>
    public ShardId[] Present(ShardId own)
    {
        ShardId[] owners = [.. router.Cluster?.Map.OwnersOf(0, Slot.Count - 1) ?? []];
        ShardId[] written = Array.FindAll(owners, shard => (hasOwn && shard == own) || shards?.Contains(shard) is true);
        return written.Length > 0 ? written : own.IsNone && owners.Length > 0 ? owners : [own];
    }
}
