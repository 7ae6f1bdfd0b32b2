using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;

namespace Gache.Node.Operate;

/// <summary>Where the leader of a shard is, as far as this node knows. The default value means that none is known.</summary>
/// <param name="IsHere">True if this node leads the shard.</param>
/// <param name="Peer">The node that leads the shard, if it is another one.</param>
/// <param name="Api">The leader's API address, if nothing else is known of it because there is no cluster port.</param>
internal readonly record struct LeaderPlace(bool IsHere, ClusterPeer? Peer = null, string? Api = null);

/// <summary>Finds the leader of the shard that an operator's request concerns. So operators may ask any node.</summary>
internal static class ShardLeaders
{
    /// <summary>Finds the leader of a shard.</summary>
    public static LeaderPlace LeaderOf(this Router router, IShard own, ShardId shard)
    {
        ReplicaStatus status = own.Status;
        if (!status.Shard.IsNone && status.Shard == shard)
        {
            if (status.Role == ReplicaRole.Leader) return new LeaderPlace(IsHere: true);
            if (status is { IsLeaderHeard: true, LeaderApi: { } api })
                return router.PeerAt(api) is { } known ? new LeaderPlace(false, known) : new LeaderPlace(false, null, api);
        }

        return router.Cluster?.Map.LeaderOf(shard) is { } peer && peer.Node != status.Node ? new LeaderPlace(false, peer) : default;
    }

    /// <summary>Finds the leader of a shard. Waits while none is known, or while this node leads and compares its slots.</summary>
    public static ValueTask<LeaderPlace> AwaitLeaderAsync(this Router router, IShard own, ShardId shard, CancellationToken gone) =>
        router.Loop.PollAsync(
            () => router.LeaderOf(own, shard), place => place.IsHere ? router.Cluster?.IsComparing is not true : place != default, gone);

    /// <summary>Returns the shard that a node belongs to, or none if this node does not know it.</summary>
    public static ShardId ShardOf(this Router router, IShard own, NodeId node) => own.Status.Members.Any(member => member.Node == node)
        ? own.Status.Shard
        : router.Cluster?.View.Find(node)?.Record.Shard ?? default;
}
