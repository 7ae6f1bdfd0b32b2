using Gache.Node.Operate;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Membership;
using Gache.Replication.Node;
using Gache.Server.Http.Problems;

namespace Gache.Server.Http.Cluster.Operate;

/// <summary><c>POST /cluster/members</c>: adds a member to a shard, as <c>/join</c> does, or removes one.</summary>
/// <remarks>To replace a member, add another, and then remove the first <c>with</c> it. So there is never one voter less.</remarks>
internal sealed class MembersEndpoint(OperatorForwarding forwarding, Router router)
{
    private const string Form = """the body must be {"add":"HOST:RAFTPORT"} or {"remove":"NODE"}, optionally with "shard":"SHARD"; ids have 32 hexadecimal digits""";

    /// <summary>Answers the request.</summary>
    public async Task AnswerAsync(HttpContext context, Permit permit, IShard shard)
    {
        if (await OperatorBody.TakeAsync(context, OperatorForms.ToChangeMembers).ConfigureAwait(false) is not { } body) return;
        string? add = body.Fields.Text(OperatorForms.Add);
        if ((add is null) == (body.Fields.Text(OperatorForms.Remove) is null) || !body.Fields.TryNode(OperatorForms.Remove, out NodeId node) || !body.Fields.TryShard(OperatorForms.Shard, out ShardId named))
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Form).ConfigureAwait(false);
            return;
        }

        if (!body.Fields.TryNode(OperatorForms.With, out NodeId successor) || (add is not null && !successor.IsNone))
        {
            const string Words = "the field 'with' must be a node id of 32 hexadecimal digits, and can be used only together with 'remove'";
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, Words).ConfigureAwait(false);
            return;
        }

        var join = new JoinRequest(add ?? "", default, null, default, default);
        if (add is not null && JoinText.AddressWords(join) is not null)
        {
            await ProblemAnswer.SendAsync(context, ProblemTable.BodyMalformed, $"'{add}' is not a raft address: {Form}").ConfigureAwait(false);
            return;
        }

        ShardId concerned = !named.IsNone ? named : add is not null ? shard.Status.Shard : router.ShardOf(shard, node);
        if (concerned.IsNone)
        {
            await (add is not null
                ? ProblemAnswer.SendAsync(context, ProblemTable.ShardUnknown,
                    "this node does not belong to a shard. Specify the new node's shard in the field \"shard\"")
                : ProblemAnswer.SendAsync(context, ProblemTable.NodeUnknown,
                    $"unknown node {node}. If that node has been down for a long time, also specify its shard in the field \"shard\""))
                        .ConfigureAwait(false);
            return;
        }

        if (await forwarding.TryPassOnAsync(context, permit, shard, concerned, body.Bytes).ConfigureAwait(false)) return;
        if (add is not null) await JoinEndpoint.SendAsync(context, await shard.JoinAsync(join).ConfigureAwait(false)).ConfigureAwait(false);
        else await RemoveAsync(context, permit, shard, concerned, node, successor, body.Bytes).ConfigureAwait(false);
    }

    private async Task RemoveAsync(
        HttpContext context, Permit permit, IShard shard, ShardId concerned, NodeId node, NodeId successor, ReadOnlyMemory<byte> body)
    {
        // A leader that is to be removed first transfers leadership. The next leader then answers new requests, and removes it. If no other member can take over,
        // the leader removes itself (thesis §4.2.2), or says why it cannot.
        if (node == shard.Status.Node && (await shard.TransferLeadershipAsync(default).ConfigureAwait(false)).IsDone)
        {
            if (await forwarding.TryPassOnAsync(context, permit, shard, concerned, body).ConfigureAwait(false)) return;
        }

        MemberAnswer answer = await shard.RemoveMemberAsync(node, successor).ConfigureAwait(false);
        await (Declined.Of(answer) is { } declined
            ? declined.SendAsync(context)
            : Page.SendAsync(context, Headers.Json, OperatorText.One(OperatorForms.Removed, node.ToString()))).ConfigureAwait(false);
    }
}
