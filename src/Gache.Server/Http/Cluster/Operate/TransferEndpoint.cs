using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>POST /cluster/transfer</c>: transfers the leadership of a shard to another voter.</summary>
internal sealed class TransferEndpoint(OperatorForwarding forwarding, Router router)
{
    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToTransfer).ConfigureAwait(false) is not { } body) return;
        if (!body.Fields.TryShard(OperatorForms.Shard, out ShardId named) || !body.Fields.TryNode(OperatorForms.Successor, out NodeId to))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, """the body must be {"shard":"SHARD","to":"NODE"}; both fields are optional, and ids have 32 hexadecimal digits""").ConfigureAwait(false);
            return;
        }

        ShardId concerned = !named.IsNone ? named : to.IsNone ? shard.Status.Shard : router.ShardOf(shard, to);
        if (concerned.IsNone)
        {
            await (to.IsNone
                ? ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown,
                    "this node does not belong to a shard. Specify the shard in the field \"shard\"")
                : ProblemAnswer.SendAsync(context, ProblemTable.NodeUnknown,
                    $"unknown node {to}; GET /cluster lists the nodes")).ConfigureAwait(false);
            return;
        }

        if (await forwarding.TryPassOnAsync(context, permit, shard, concerned, body.Bytes).ConfigureAwait(false)) return;
        MemberAnswer answer = await shard.TransferLeadershipAsync(to).ConfigureAwait(false);
        if (Declined.Of(answer) is { } declined)
        {
            await declined.SendAsync(context).ConfigureAwait(false);
            return;
        }

        context.Response.StatusCode = StatusCodes.Status202Accepted;
        await Page.SendAsync(context, Headers.Json, OperatorText.Of((OperatorForms.LedShard, concerned.ToString()), (OperatorForms.Leader, shard.Status.LeaderApi ?? ""))).ConfigureAwait(false);
    }
}
