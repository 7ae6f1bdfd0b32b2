using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store.Commands;

namespace Gache.Node.Commands;

/// <summary>Both ends of <see cref="CallKind.Commands"/>. The called node runs the calls at its own shard, and never forwards.</summary>
/// <param name="shard">Returns the shard, or null while the node starts.</param>
/// <param name="router">Knows the cluster.</param>
/// <param name="budget">The budget of the replies.</param>
/// <param name="parts">Has the scripts and the subscribers.</param>
internal sealed class RequestHandler(Func<IShard?> shard, Router router, ByteBudget budget, CommandParts parts) : ICallHandler
{
    /// <summary>A larger request or answer is not read or written on a thread that has other connections or answers.</summary>
    private const int SmallBytes = 16 * 1024;

    /// <summary>The most bytes of a long request with its scripts. No node receives more.</summary>
    private const long MaxLongBytes = CallLimits.MaxBytesOfAllConnections / 4 * 3;

    private const int BytesOfCommand = 72; // after it was read, beside the request's bytes
    private const int BytesOfArgument = 8;

    private static readonly RespError ScriptsTooLarge =
        new(ErrorKind.TransactionTooLarge, "ERR a transaction and its scripts must not exceed 768 MiB in total");

    private static readonly Refusal Starting = new(RefusalCode.NotServing, "the node is starting");
    private static readonly Refusal Unreadable = new(RefusalCode.MemberTooOld, "the leader runs a version that does not know this command");

    /// <summary>The only result of a request whose scripts the leader cannot compile at the moment.</summary>
    private static readonly ShardResult NotCompiled = ShardResult.Refused(new(RefusalCode.Overloaded, ScriptCache.BusyDetail));

    /// <summary>Sends calls to a leader. If its answer does not come, the log of its shard tells their outcome.</summary>
    /// <remarks>
    /// Scripts go as their hashes. If the leader lacks one, the calls go again with the texts. A leader that does not answer is added
    /// to <paramref name="lost"/>. <see cref="CallKind.LongRead"/> goes to a follower, and needs no receipt.
    /// </remarks>
    public static async Task<ShardResult[]> CallAsync(
        Router router, IShard own, ClusterPeer peer, List<CommandCall> calls, CallKind kind, TimeSpan timeout, CancellationToken gone,
        List<LostLeader>? lost = null)
    {
        HashSet<Script> texts = [];
        (long began, TimeSpan left) = (router.Time.GetTimestamp(), timeout);
        (bool isLong, bool isForLeader) = (kind != CallKind.Commands, kind != CallKind.LongRead);
        bool isRead = !isForLeader || calls.TrueForAll(static call => call.IsReadOnly);
        bool sendsClient = !isRead && Math.Max(peer.FeatureLevel, LevelOfOwnMember(own.Status, peer.Node)) >= FeatureGates.ForwardedClients;
        if (isRead) return await SendAsync(null, gone).ConfigureAwait(false);
        (ShardResult[] ends, Receipt logged) =
            await router.WriteInTermAsync(own, peer, SendAsync, new(timeout), parts: 1, gone).ConfigureAwait(false);
        ends = logged.Kind switch
        {
            ReceiptKind.Executed => RequestWire.ReadEnds(logged.Content, calls) ?? ends,
            ReceiptKind.NotExecuted => [.. calls.Select(_ => ends is [{ IsUnknown: false } why] ? why : ShardResult.NoEffect)],
            _ => ends,
        };
        for (int i = 0; i < Math.Min(ends.Length, calls.Count); i++) calls[i].Options.Credit?.Note(ends[i].CreditChange);
        return ends;

        async Task<ShardResult[]> SendAsync(TermTicket? ticket, CancellationToken until)
        {
            var request = new ForwardedCalls(calls, ticket?.Term ?? 0, ticket?.Id)
            {
                IsLong = isLong, TellsLease = isRead && calls[0].Options.MayUseLease, SendsCredit = !isRead,
                SendsClient = sendsClient,
            };
            ReadOnlyMemory<byte> body = RequestWire.Encode(request, texts, isLong ? calls[0].Client : null);
            bool mayRepeat = isForLeader && (isRead || ticket is { IsForeign: true });
            CallResult result = await router.CallAsync(peer, calls[0].Slot, kind, body, mayRepeat, until, left).ConfigureAwait(false);
            if (result.IsTooLarge && !isForLeader) return [new ShardResult(ShardResultKind.MustRunLong)];
            if (result.IsTooLarge && calls.Count == 1) return [ShardResult.Error(RedisErrors.TooLargeForLeader(result.Detail))];
            if (result.Outcome == CallOutcome.Unknown) lost?.Add(new LostLeader(peer, began));
            if (result.Outcome == CallOutcome.Answered && result.Body.Span.SequenceEqual(RequestWire.ScriptsWanted.Span))
            {
                if (texts.Count > 0) return [NotCompiled];
                await router.Yield(); // the texts may be large
                left = timeout - router.Time.GetElapsedTime(began);
                if (left <= TimeSpan.Zero) return [new ShardResult(ShardResultKind.Deferred)];
                calls = TakeWithTexts(calls, texts, isLong ? MaxLongBytes : RequestWire.MaxCallBytes);
                if (calls.Count > 0) return await SendAsync(ticket, until).ConfigureAwait(false);
                return [isLong ? ShardResult.Error(ScriptsTooLarge) : new ShardResult(ShardResultKind.MustRunLong)];
            }

            return (result.Outcome == CallOutcome.Answered ? RequestWire.ReadEnds(result.Body, calls) : null)
                ?? [.. calls.Select(call => ShardResult.Refused(Router.RefusalOf(peer, result, isRead || call.IsReadOnly)))];
        }
    }

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned) =>
        _ = AnswerAsync(from, kind, body, answer, abandoned);

    /// <summary>Returns the first calls that fit into a request together with their scripts, and adds these scripts.</summary>
    private static List<CommandCall> TakeWithTexts(List<CommandCall> calls, HashSet<Script> texts, long maxBytes)
    {
        long bytes = 0;
        return [.. calls.TakeWhile(call =>
        {
            Script[] added = [.. call.Commands.Select(static one => one.Script).OfType<Script>().Except(texts)];
            if ((bytes += call.Bytes + added.Sum(static script => (long)script.Text.Length)) > maxBytes) return false;
            texts.UnionWith(added);
            return true;
        })];
    }

    /// <summary>Returns the level of this node's shard if a node is its member; else 0.</summary>
    private static uint LevelOfOwnMember(ReplicaStatus status, NodeId node)
    {
        for (int i = 0; i < status.Members.Count; i++)
            if (status.Members[i].Node == node) return status.FeatureLevel;

        return 0;
    }

    private static long BytesOf(CommandCall call) =>
        ((long)(call.Commands.Length + call.Watched.Length) * BytesOfCommand) + ((long)call.Arguments * BytesOfArgument);

    private async Task AnswerAsync(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (body.Length > SmallBytes) await router.Yield();
        IShard? own = shard();

        // The request counts for the budget, too. A reply that can never fit beside it must not be told to try again.
        long freeBytes = Math.Max(SmallBytes, Math.Min(budget.LimitBytes, MaxLongBytes) - body.Length);
        int maxReplyBytes = kind == CallKind.Commands ? RequestWire.MaxCallBytes : (int)freeBytes;
        ForwardedCalls? forwarded = RequestWire.ReadRequest(body, parts.Scripts, maxReplyBytes, parts.Pops);
        bool isLongRead = kind == CallKind.LongRead;
        if (isLongRead && !router.KnowsSlotsAsFollower)
        {
            answer(RequestWire.Encode(LongReadRouter.Unsure));
            return;
        }

        if (own is null || forwarded is null || (!isLongRead && router.Cluster is { IsComparing: true }))
        {
            answer(RequestWire.Encode(own is null ? Starting : forwarded is null ? Unreadable : ManyHandler.Comparing));
            return;
        }

        if (forwarded.LacksScripts)
        {
            answer(RequestWire.ScriptsWanted);
            return;
        }

        using BudgetShare? ofCalls = forwarded.IsLong ? new BudgetShare(budget.Whole ?? budget) : null;
        if (ofCalls?.TryGrow(forwarded.Calls.Sum(BytesOf)) is false)
        {
            answer(RequestWire.Encode(ShardWork.NoRoom));
            return;
        }

        using var share = new BudgetShare(budget);
        ReadLevel level = isLongRead ? ReadLevel.LinearizableAtAnyMember : ReadLevel.Linearizable;
        var request = new ShardRequest([.. forwarded.Calls], share, level, forwarded.Term, forwarded.IsLong, abandoned)
        {
            Outdated = router.Cluster?.Outdated, Receipt = forwarded.Receipt, NoMemory = ShardWork.NoRoom, Parts = parts,
            TellsCausesAsText = from.ReadsCausesAsText, IsForwarded = true, IsRetried = true,
        };
        await request.RunAsync(own, Grant.Forwarded).ConfigureAwait(false);
        ShardResult[] ends = request.End();
        if (request.IsLong && !isLongRead) parts.OnForwardedStop?.Invoke(forwarded.Calls[0]);
        if (share.Bytes > 0) await router.Yield();
        answer(RequestWire.Encode(from.ReadsCausesAsText ? CauseTexts.Write(ends) : ends, forwarded.Calls, from.KnowsLeaderOnly));
    }
}
