using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Slots;

namespace Gache.Cluster.Routing;

/// <summary>Where a request for a slot belongs.</summary>
public enum RouteKind
{
    /// <summary>This node's shard serves the slot.</summary>
    Here,

    /// <summary>Another node serves the slot, as the leader of the shard that owns it: <see cref="SlotRoute.Peer"/>. This is never this node.</summary>
    Elsewhere,

    /// <summary>The slot is between two shards. Nobody serves it for a moment.</summary>
    Moving,

    /// <summary>No shard is known to own the slot.</summary>
    Unassigned,

    /// <summary>No live leader of the owner is known, or the owner is not known yet. This node's own shard may own the slot, but its log is not applied
    /// that far. Or another shard may own it, but no other node has reported anything since this one started.</summary>
    NoLeader,
}

/// <summary>Where a request belongs. This is a hint. The node that gets the request decides by its own log.</summary>
/// <param name="Kind">The result in short.</param>
/// <param name="Peer">The owner's leader, if that is another node.</param>
/// <param name="Shard">The id of the owner as text, if one is known.</param>
public readonly record struct SlotRoute(RouteKind Kind, ClusterPeer? Peer = null, string? Shard = null);

/// <summary>Decides where a request for a slot belongs. The state that this node has applied counts first, then gossip.</summary>
internal static class SlotRouting
{
    /// <summary>Returns where a request for a slot belongs.</summary>
    /// <param name="slot">0 to 16,383.</param>
    /// <param name="own">The state of this node.</param>
    /// <param name="phase">The slot's phase in the state that is applied here. Null while that state says nothing of this node's shard.</param>
    /// <param name="known">The nodes that gossip knows.</param>
    /// <param name="former">See <see cref="ClusterNode.Former"/>.</param>
    /// <param name="awaitsOthers">True if there are other nodes, but gossip has told nothing yet.</param>
    public static SlotRoute Decide(int slot, ReplicaStatus own, SlotPhase? phase, SlotMap known, SlotMap? former = null, bool awaitsOthers = false)
    {
        if (phase?.IsServed() is true) return new SlotRoute(RouteKind.Here);

        (ShardId owner, _) = known.OwnerOf(slot);
        if (phase == SlotPhase.Handed && owner == own.Shard) return new SlotRoute(RouteKind.Moving); // the new owner has not announced the slot yet
        if (owner.IsNone && phase is not (null or SlotPhase.None or SlotPhase.Dropped)) return new SlotRoute(RouteKind.Moving);
        (owner, _) = known.OwnerOf(slot, former);
        if (owner.IsNone)
        {
            bool mayBeOurs = phase is null && !own.Shard.IsNone; // the shard's log will tell in a moment
            return new SlotRoute(mayBeOurs || awaitsOthers ? RouteKind.NoLeader : RouteKind.Unassigned);
        }

        // A leader's own log is newer than what gossip knows of its shard. Another member's log may be older. Then the leader knows.
        if (owner == own.Shard && own.Role == ReplicaRole.Leader && phase is not null) return new SlotRoute(RouteKind.Moving);
        return known.LeaderOf(owner) is { } leader && leader.Node != own.Node
            ? new SlotRoute(RouteKind.Elsewhere, leader, owner.ToString())
            : new SlotRoute(RouteKind.NoLeader, null, owner.ToString());
    }
}
