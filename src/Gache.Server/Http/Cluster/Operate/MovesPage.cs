using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Http.Parameters;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary>
/// <c>GET /cluster/moves</c>: lists the slots that are between two shards, as each shard's leader reports them. <c>?shard=</c> asks for one
/// shard only.
/// </summary>
internal sealed class MovesPage(OperatorForwarding forwarding, Router router)
{
    private const string Path = "/cluster/moves";

    /// <summary>Answers the request.</summary>
    public Task AnswerAsync(HttpContext context, Permit permit, IShard shard, ReadOnlySpan<char> query)
    {
        if (Page.RefuseUnlessRead(context) is { } refused) return refused;
        ShardId? one = null;
        var parameters = new QueryReader(query, HttpMethods.Get, Path, QueryParameters.OfMoves);
        while (parameters.Read())
        {
            if (ShardId.TryParse(parameters.Text.ToString(), out ShardId named)) one = named;
            else parameters.Refuse(
                ProblemTable.ParameterUnknown, "shard must be a shard's id, 32 hexadecimal digits; GET /cluster lists the shards");
        }

        if (parameters.Wrong is { } wrong) return ProblemAnswer.SendAsync(context, wrong, parameters.Detail);
        if (one is { } asked) return OfOneAsync(context, permit, shard, asked, isInner: true);
        return router.Cluster is null
            ? OfOneAsync(context, permit, shard, shard.Status.Shard, isInner: false)
            : OfAllAsync(context, permit, shard);
    }

    private async Task OfOneAsync(HttpContext context, Permit permit, IShard own, ShardId shard, bool isInner)
    {
        LeaderPlace place = router.LeaderOf(own, shard);
        if (!place.IsHere)
        {
            await forwarding.PassOnAsync(context, permit, place, shard, default).ConfigureAwait(false);
            return;
        }

        (MoveList? list, Declined? declined) = await ShardMoves.ListAsync(permit, own).ConfigureAwait(false);
        await (list is not null
            ? Page.SendAsync(
                context, Headers.Json,
                isInner ? MoveText.OfShard(list) : MoveText.List(list.Leaving.Concat(list.Importing), list.Left + list.Importing.Count, []))
            : declined!.SendAsync(context)).ConfigureAwait(false);
    }

    private async Task OfAllAsync(HttpContext context, Permit permit, IShard own)
    {
        AllMoves all = await new ClusterMoves(router).ListAsync(permit, own, AskAsync).ConfigureAwait(false);
        await Page.SendAsync(context, Headers.Json, MoveText.List(all.Moves, all.Count, all.Unreachable)).ConfigureAwait(false);

        async Task<MoveList?> AskAsync(LeaderPlace place, ShardId shard)
        {
            string target = $"{Path}?{QueryParameters.MovesOf.Name}={shard}";
            (ForwardedAnswer? answer, _) =
                await forwarding.AskAsync(context, permit, place, shard, HttpMethods.Get, target, default).ConfigureAwait(false);
            return answer?.Status == StatusCodes.Status200OK ? MoveText.ReadOfShard(answer.Body) : null;
        }
    }
}
