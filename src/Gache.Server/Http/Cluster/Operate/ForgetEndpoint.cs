using Gache.Cluster.Gossip;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>POST /cluster/forget</c>: makes every node forget a node that is gone for good.</summary>
internal sealed class ForgetEndpoint(Router router)
{
    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToForget).ConfigureAwait(false) is not { } body) return;
        if (!body.Fields.TryNode(OperatorForms.Node, out NodeId node) || node.IsNone)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, """the body must be {"node":"ID"}; an id has 32 hexadecimal digits""").ConfigureAwait(false);
            return;
        }

        if (router.Cluster is null)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.NodeUnknown, "this node has no cluster port, so it knows only the members of its shard. Remove a member with gache cluster remove").ConfigureAwait(false);
            return;
        }

        await (router.Cluster.Forget(node) switch
        {
            ForgetOutcome.Forgotten => Page.SendAsync(context, Headers.Json, OperatorText.One(OperatorForms.Forgotten, node.ToString())),
            ForgetOutcome.IsAlive => ProblemAnswer.SendAsync(context, ProblemTable.NodeAlive,
                $"node {node} is still running, so the cluster would rediscover it. "
                + "Stop the node, wait until GET /cluster shows it as unreachable, and retry"),
            _ => ProblemAnswer.SendAsync(context, ProblemTable.NodeUnknown, $"unknown node {node}; GET /cluster lists the nodes"),
        }).ConfigureAwait(false);
    }
}
