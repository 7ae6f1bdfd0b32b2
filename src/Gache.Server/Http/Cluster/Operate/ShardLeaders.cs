using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http.Many;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Where the leader of a shard is, as far as this node knows.</summary>
/// <param name="IsHere">True if this node leads the shard.</param>
/// <param name="Peer">The node that leads the shard, if it is another one.</param>
/// <param name="Api">The leader's API address, if nothing else is known of it because there is no cluster port.</param>
internal readonly record struct LeaderPlace(bool IsHere, ClusterPeer? Peer = null, string? Api = null);

/// <summary>Sends an operator's request to the leader of the shard that it concerns. So operators may ask any node.</summary>
internal sealed class ShardLeaders(RequestRouter router)
{
    /// <summary>Finds the leader of a shard.</summary>
    public LeaderPlace Find(IShard own, ShardId shard)
    {
        ReplicaStatus status = own.Status;
        if (!status.Shard.IsNone && status.Shard == shard)
        {
            if (status.Role == ReplicaRole.Leader) return new LeaderPlace(IsHere: true);
            if (status is { IsLeaderHeard: true, LeaderApi: { } api }) return router.PeerAt(api) is { } known ? new LeaderPlace(false, known) : new LeaderPlace(false, null, api);
        }

        return router.Cluster?.Map.LeaderOf(shard) is { } peer && peer.Node != status.Node ? new LeaderPlace(false, peer) : default;
    }

    /// <summary>Finds the leader of a shard. If none is known, or if this node leads and is still comparing its slots, waits as long as a request on a key does.</summary>
    public async ValueTask<LeaderPlace> FindSoonAsync(IShard own, ShardId shard, CancellationToken gone)
    {
        LeaderPlace place = Find(own, shard);
        var patience = new Patience(TimeProvider.System);
        while ((place == default || (place.IsHere && router.Cluster is { IsComparing: true })) && patience.MayLook())
        {
            await Task.Delay(ManyLimits.LookAgain, CancellationToken.None).ConfigureAwait(false);
            if (gone.IsCancellationRequested) break; // so that nothing begins any more
            place = Find(own, shard);
        }

        return place;
    }

    /// <summary>Returns the shard that a node belongs to, or none if this node does not know it.</summary>
    public ShardId ShardOf(IShard own, NodeId node) => own.Status.Members.Any(member => member.Node == node)
        ? own.Status.Shard
        : router.Cluster?.View.Find(node)?.Record.Shard ?? default;

    /// <summary>Passes the client's request on to the leader at another node, or answers that there is no leader.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The right to operate the cluster.</param>
    /// <param name="place">Where the leader is. It must be another node.</param>
    /// <param name="shard">The shard of the leader, for the error text.</param>
    /// <param name="body">The body, which was read already.</param>
    public async Task PassOnAsync(HttpContext context, Permit permit, LeaderPlace place, ShardId shard, ReadOnlyMemory<byte> body)
    {
        if (place.Peer is { } peer && router.Forwarding is { } forwarding)
        {
            string target = Target.OriginForm(RawTarget.Of(context)).ToString();
            (ForwardedAnswer? answer, Declined? declined) = await AskAsync(context, permit, forwarding, peer, shard, context.Request.Method, target, body).ConfigureAwait(false);
            await (answer is not null ? forwarding.PassBackAsync(context, answer) : declined!.SendAsync(context)).ConfigureAwait(false);
        }
        else if (place.Api is { } api)
        {
            await router.SendToLeaderAsync(context, permit, api, body).ConfigureAwait(false);
        }
        else
        {
            await NoLeader(shard).SendAsync(context).ConfigureAwait(false);
        }
    }

    /// <summary>Sends a request of this node's own to the leader of a shard at another node.</summary>
    public async Task<(ForwardedAnswer? Answer, Declined? Declined)> AskAsync(
        HttpContext context, Permit permit, LeaderPlace place, ShardId shard, string method, string target, ReadOnlyMemory<byte> body) =>
        place.Peer is { } peer && router.Forwarding is { } forwarding
            ? await AskAsync(context, permit, forwarding, peer, shard, method, target, body).ConfigureAwait(false)
            : (null, NoLeader(shard));

    private static Declined NoLeader(ShardId shard) =>
        new(ProblemTable.NoLeader, $"no live leader of shard {shard} is known: an election is running, or its nodes cannot be reached");

    private static async Task<(ForwardedAnswer? Answer, Declined? Declined)> AskAsync(
        HttpContext context, Permit permit, ForwardClient forwarding, ClusterPeer peer, ShardId shard, string method, string target, ReadOnlyMemory<byte> body)
    {
        int hops = ForwardedHop.CountOf(context) + 1;
        if (hops > ForwardedHop.Most) return (null, new Declined(ProblemTable.RoutingLoop, $"the nodes that forwarded this request do not agree yet who leads shard {shard}; try again"));
        if (!await permit.HoldsAsync().ConfigureAwait(false)) return (null, Refused.OfEnded(permit));
        (ForwardedAnswer? answer, CallResult result) = await forwarding.AskAsync(permit, peer, new ForwardedRequest(hops, method, target, [], body)).ConfigureAwait(false);
        if (answer is not null) return (answer, null);
        bool mayHaveArrived = result.Outcome is CallOutcome.Unknown or CallOutcome.Answered && method != HttpMethods.Get;
        return (null, mayHaveArrived
            ? new Declined(ProblemTable.PartlyDone, $"the request was forwarded to {peer.ApiAddress}, the leader of shard {shard}, which did not answer ({result.Detail}). GET /cluster and GET /cluster/moves show what was done")
            : new Declined(result.IsOverBound ? ProblemTable.Overloaded : ProblemTable.NoLeader, $"could not ask {peer.ApiAddress}, the leader of shard {shard}: {result.Detail}"));
    }
}
