using Gache.Cluster.Calls;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Node.Commands;

/// <summary>Runs the requests that other nodes forward, at this node's shard. It never forwards them again.</summary>
/// <param name="shard">Returns the shard, or null while the node starts.</param>
/// <param name="router">Knows the cluster.</param>
/// <param name="budget">The budget of the replies.</param>
/// <param name="parts">Has the scripts and the subscribers.</param>
internal sealed class RequestHandler(Func<IShard?> shard, Router router, ByteBudget budget, CommandParts parts) : ICallHandler
{
    /// <summary>A larger request or answer is not read or written on a thread that has other connections or answers.</summary>
    private const int SmallBytes = 16 * 1024;

    private static readonly Refusal Starting = new(RefusalCode.NotServing, "the node is starting");
    private static readonly Refusal Unreadable = new(RefusalCode.MemberTooOld, "the leader runs a version that does not know this command");

    /// <inheritdoc/>
    public void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer) =>
        Handle(from, kind, body, answer, CancellationToken.None);

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned) =>
        _ = AnswerAsync(body, answer, abandoned);

    private async Task AnswerAsync(ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (body.Length > SmallBytes) await router.Yield();
        IShard? own = shard();
        ForwardedCalls? forwarded = RequestWire.ReadRequest(body, parts.Scripts);
        if (own is null || forwarded is null || router.Cluster is { IsComparing: true })
        {
            answer(RequestWire.Encode(own is null ? Starting : forwarded is null ? Unreadable : ManyHandler.Comparing));
            return;
        }

        if (forwarded.LacksScripts)
        {
            answer(RequestWire.ScriptsWanted);
            return;
        }

        using var share = new BudgetShare(budget);
        var request = new ShardRequest(forwarded.Calls, share, ReadLevel.Linearizable, forwarded.Term, forwarded.IsLong, abandoned)
        {
            Outdated = router.Cluster?.Outdated, Receipt = forwarded.Receipt, NoMemory = ShardWork.NoRoom, Parts = parts,
        };
        await request.RunAsync(own, Grant.Forwarded).ConfigureAwait(false);
        StepEnd[] ends = request.End();
        if (share.Bytes > 0) await router.Yield();
        answer(RequestWire.Encode(ends));
    }
}
