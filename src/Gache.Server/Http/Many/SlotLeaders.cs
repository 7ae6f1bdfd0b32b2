using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;
using Gache.Store.Slots;

namespace Gache.Server.Http.Many;

/// <summary>Where the leader of a slot's shard is: on this node, at a peer, or unknown at the moment.</summary>
/// <param name="Peer">The peer to ask.</param>
/// <param name="Nowhere">Why no node can be asked.</param>
/// <remarks>If both are null, ask this node.</remarks>
internal readonly record struct SlotLeader(ClusterPeer? Peer = null, Declined? Nowhere = null);

/// <summary>Finds the leaders of slots. The result is a hint, as all routing is: the asked node decides by its own log.</summary>
internal sealed class SlotLeaders(RequestRouter router)
{
    private int waiting;

    /// <summary>Finds the leader of a slot. If a node without a cluster port knows no leader, returns this node, whose replica then gives the reason.</summary>
    public SlotLeader Find(IShard own, int slot)
    {
        SlotRoute route = router.Find(slot);
        ReplicaStatus status = own.Status;
        bool isOwn = GoesToOwnLeader(route, status);
        if (!isOwn && route.Kind == RouteKind.Elsewhere) return new SlotLeader(route.Peer);
        if (!isOwn) return new SlotLeader(Nowhere: router.WhyNowhere(slot, route));
        if (RequestRouter.OtherLeaderOf(own) is { } api && router.NodeAt(api) is { } leader) return new SlotLeader(leader);
        return router.Cluster is null || status.Role == ReplicaRole.Leader ? default : new SlotLeader(Nowhere: new Declined(
            ProblemTable.NoLeader, $"slot {slot} belongs to this node's shard, which has no leader: an election is running, or a majority of its nodes cannot be reached"));
    }

    /// <summary>Returns true if a slot goes to the leader that this node's replica knows, whichever leader gossip names.</summary>
    /// <remarks>
    /// Gossip may give the shard a slot that a follower's log lacks yet. All slots of the shard must go one way, to keep their order (P14).
    /// A leader that has not compared its slots must still wait. A node outside the shard knows its leader only by gossip.
    /// </remarks>
    public static bool GoesToOwnLeader(SlotRoute route, ReplicaStatus status) => route.Kind == RouteKind.Here
        || (status.Role is not (ReplicaRole.Leader or ReplicaRole.Outside) && route.Shard == status.Shard.ToString());

    /// <summary>
    /// Returns the facts from which <see cref="Find"/> takes the leaders of shards. While they are equal, no leader has changed.
    /// </summary>
    public (ReplicaRole Role, string? OtherLeader, SlotMap? Map, bool? IsComparing) Basis(IShard own) =>
        (own.Status.Role, RequestRouter.OtherLeaderOf(own), router.Cluster?.Map, router.Cluster?.IsComparing);

    /// <summary>Returns the last of the slots from this one on that have the same owner, as far as is known.</summary>
    public int LastLike(int slot) => router.Cluster?.Map.LastLike(slot) ?? Slot.Count - 1;

    /// <summary>Finds the leaders of all shards that are said to own some of these slots, in the order of their first slots. Leaves out shards without a known leader.</summary>
    public IEnumerable<SlotLeader> FindAll(IShard own, int first, int last)
    {
        if (router.Cluster?.Map is not { } map) yield break;
        ReplicaStatus status = own.Status;
        foreach (ShardId shard in map.OwnersOf(first, last))
        {
            if (shard == status.Shard && status.Role == ReplicaRole.Leader && router.Cluster.HasCompared) yield return default;
            else if (map.LeaderOf(shard) is { } leader && leader.Node != status.Node) yield return new SlotLeader(leader);
        }
    }

    /// <summary>Waits a moment before the next look for an owner or leader.</summary>
    /// <returns>False if the request has waited as long as it may, or if too many are waiting already.</returns>
    public async ValueTask<bool> WaitAsync(Patience patience)
    {
        if (!patience.MayLook()) return false;
        try
        {
            if (Interlocked.Increment(ref waiting) > ManyLimits.MaxWaiting) return false;
            await Task.Delay(ManyLimits.LookAgain).ConfigureAwait(false);
            return true;
        }
        finally
        {
            Interlocked.Decrement(ref waiting);
        }
    }
}
