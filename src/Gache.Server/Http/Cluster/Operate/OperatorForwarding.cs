using Gache.Cluster.Calls;
using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;
using Gache.Server.Http.Routing;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>Sends an operator's request to the leader of the shard that it concerns. So operators may ask any node.</summary>
internal sealed class OperatorForwarding(RequestRouter router)
{
    /// <summary>Waits for the leader of a shard, and passes the request on to it. Returns false if this node leads.</summary>
    public async Task<bool> TryPassOnAsync(HttpContext context, Permit permit, IShard own, ShardId shard, ReadOnlyMemory<byte> body)
    {
        LeaderPlace place = await router.Leaders.AwaitLeaderAsync(own, shard, context.RequestAborted).ConfigureAwait(false);
        if (!place.IsHere) await PassOnAsync(context, permit, place, shard, body).ConfigureAwait(false);
        return !place.IsHere;
    }

    /// <summary>Passes the client's request on to the leader at another node, or answers that there is no leader.</summary>
    /// <param name="context">The request.</param>
    /// <param name="permit">The right to operate the cluster.</param>
    /// <param name="place">Where the leader is. It must be another node.</param>
    /// <param name="shard">The shard of the leader, for the error text.</param>
    /// <param name="body">The body, which was read already.</param>
    public async Task PassOnAsync(HttpContext context, Permit permit, LeaderPlace place, ShardId shard, ReadOnlyMemory<byte> body)
    {
        if (place.Api is { } api)
        {
            await router.SendToLeaderAsync(context, permit, api, body).ConfigureAwait(false);
            return;
        }

        string target = Target.OriginForm(RawTarget.Of(context)).ToString();
        (ForwardedAnswer? answer, Declined? declined) =
            await AskAsync(context, permit, place, shard, context.Request.Method, target, body).ConfigureAwait(false);
        await (answer is not null ? router.Forwarding!.PassBackAsync(context, answer) : declined!.SendAsync(context)).ConfigureAwait(false);
    }

    /// <summary>Sends a request of this node's own to the leader of a shard at another node.</summary>
    public async Task<(ForwardedAnswer? Answer, Declined? Declined)> AskAsync(
        HttpContext context, Permit permit, LeaderPlace place, ShardId shard, string method, string target, ReadOnlyMemory<byte> body)
    {
        if (place.Peer is not { } peer || router.Forwarding is not { } forwarding)
        {
            return (null, new Declined(
                ProblemTable.NoLeader,
                $"shard {shard} has no known leader. Either an election is in progress, or the shard's nodes are unreachable"));
        }

        int hops = ForwardedHop.CountOf(context) + 1;
        if (hops > ForwardedHop.Most)
        {
            return (null, new Declined(
                ProblemTable.RoutingLoop,
                $"the nodes that forwarded this request do not yet agree on the leader of shard {shard}. Try again"));
        }

        if (!await permit.HoldsAsync().ConfigureAwait(false)) return (null, EndedRights.Of(permit));
        (ForwardedAnswer? answer, CallResult result) =
            await forwarding.AskAsync(permit, peer, new ForwardedRequest(hops, method, target, [], body)).ConfigureAwait(false);
        if (answer is not null) return (answer, null);
        bool mayHaveArrived = result.Outcome is CallOutcome.Unknown or CallOutcome.Answered && method != HttpMethods.Get;
        return (null, mayHaveArrived
            ? new Declined(
                ProblemTable.PartlyDone,
                $"the request was forwarded to the leader of shard {shard} at {peer.ApiAddress}, but the leader did not answer "
                + $"({result.Detail}). Check GET /cluster and GET /cluster/moves to see whether the request took effect")
            : new Declined(
                result.IsOverBound ? ProblemTable.Overloaded : ProblemTable.NoLeader,
                $"could not forward the request to the leader of shard {shard} at {peer.ApiAddress}: {result.Detail}"));
    }
}
