using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Commands.Admission;
using Gache.Node.Commands.Compat;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;

namespace Gache.Node.Commands;

/// <summary>Runs a connection's first open operations at one leader, as one request. It also runs a call that is handed back.</summary>
/// <param name="runner">Has the limits, and runs requests at this node.</param>
/// <param name="own">This node's shard.</param>
/// <param name="peer">The leader; null for this node.</param>
/// <param name="operations">The operations, with their calls. All are of one session.</param>
/// <param name="gone">Ends the request, perhaps with an unknown outcome.</param>
internal sealed class LeaderAttempt(
    CommandRunner runner, IShard own, ClusterPeer? peer, IReadOnlyList<ShardOperation> operations, CancellationToken gone)
{
    private static readonly ShardResult TooOld = ShardResult.Refused(new(RefusalCode.MemberTooOld, "the shard is below feature level 3"));
    private static readonly ShardResult NoMemory = ShardResult.Refused(RedisErrors.NoReplyMemory);

    private readonly Router router = runner.Router;
    private readonly CommandOperation head = (CommandOperation)operations[0];
    private readonly List<CommandCall> calls = [operations[0].Call!];

    /// <summary>Returns a result for each operation. Those that the request has left out are deferred.</summary>
    public async Task<ShardResult[]> RunAsync(ComputedRun computed)
    {
        var ends = new ShardResult[operations.Count];
        if (SplitCall.ByLeader(router, own, calls[0]) is { } split)
        {
            ends[0] = head.RetryIfBusy(await SplitCall.RunAsync(runner, own, head, split, gone).ConfigureAwait(false));
            return ends;
        }

        TakeCalls();
        bool isKnownOld = computed.IsQuicker(own, peer, calls);
        ShardResult[] first = head.MustRunLong || RequestWire.IsLarge(calls[0]) ? [new ShardResult(ShardResultKind.MustRunLong)]
            : isKnownOld ? [TooOld]
            : await (head.Turns is { } turns ? AskInTurnAsync(turns) : AskAsync(calls)).ConfigureAwait(false);
        int at = CommandOperation.DeferHandedBack(operations, first, out ShardResult end);
        Array.Copy(first, ends, at);
        if (at == first.Length) return ends;
        var handedBack = (CommandOperation)operations[at];
        handedBack.MustRunLong = false; // another leader may be quicker

        // All ways from here may take long. A task that ended before it was awaited has left this method on the socket's thread.
        if (!isKnownOld) await router.Yield();
        if (head.Turns is { } held && held.Gates.Of(head.Slot) == held.Gates.Own) held.End(held.Own);
        if (end.Kind == ShardResultKind.MustYield)
            end = await runner.Blocking.YieldAsync(calls[at], end.Answer.Number, AskAgainAsync, gone).ConfigureAwait(false);

        if (end.Kind == ShardResultKind.MustRunLong) end = await RunLongAsync(handedBack).ConfigureAwait(false);

        // Two leaders have died while they ran this call. It may have killed them, so a third one must not get it.
        if (end.MayGoElsewhere && handedBack.LostLeaders?.Count > 1) end = ShardResult.Error(RedisErrors.EndedLeader);
        if (end.Kind == ShardResultKind.MustSplit)
            end = await SplitCall.RunAsync(runner, own, handedBack, SplitCall.BySlot(calls[at]), gone).ConfigureAwait(false);

        if (!end.NeedsCompat) ends[at] = end.IsOverloaded ? handedBack.RetryIfBusy(end) : end;
        else (await computed.RunAsync(own, [.. operations.Take(at..calls.Count)], end.Kind, gone).ConfigureAwait(false)).CopyTo(ends, at);
        return ends;
    }

    private void TakeCalls()
    {
        for (long bytes = calls[0].Bytes; calls.Count < Math.Min(operations.Count, ManyLimits.LinesAtOnce);)
        {
            CommandCall next = operations[calls.Count].Call!;
            if ((bytes += next.Bytes) > ManyLimits.BytesAtOnce || SplitCall.ByLeader(router, own, next) is not null) break;
            if (RequestWire.IsLarge(next)) break;
            calls.Add(next);
        }
    }

    /// <summary>Sends as many calls as fit into a turn. The session may hold one already for this node's shard.</summary>
    private async Task<ShardResult[]> AskInTurnAsync(ClientTurns turns)
    {
        ShardGate gate = turns.Gates.Of(head.Slot);
        bool hasTurn = gate == turns.Gates.Own && turns.Own.Lane is not null, hasWaited = false;
        Turn turn = hasTurn ? turns.Own : turns.NewTurn();
        ShardResult[] ends = [default];
        try
        {
            if (!hasTurn)
            {
                int count = calls.Count;
                TurnSize size = turns.SizeOf(gate, operations, ref count);
                calls.RemoveRange(count, calls.Count - count);
                hasWaited = !turns.TryBegin(turn, size);
                if (hasWaited && !await turns.BeginAsync(turn, size).ConfigureAwait(false)) return ends;
            }

            if (!hasWaited || await MayStillAskAsync().ConfigureAwait(false)) ends = await AskAsync(calls).ConfigureAwait(false);

            // The turn is kept for a moment. Otherwise all waiting clients would try the full queue at once.
            if (ends[0].FoundQueueFull) await router.Loop.PauseAsync();

            // The wait for the turn does not count as a wait for a leader.
            if (hasWaited && ends[0].MayGoElsewhere) ends[0] = ends[0] with { HasNewTimeout = true };
            return ends;
        }
        finally
        {
            turns.End(turn, ends[0].ShowsProgress);
        }
    }

    /// <summary>During a wait for a turn, the leader may have changed, a right may have ended (P13), or a worker may have left.</summary>
    private async ValueTask<bool> MayStillAskAsync()
    {
        await ShardOperation.AuthorizeAsync(operations).ConfigureAwait(false);
        if (gone.IsCancellationRequested || operations.Any(static one => one.IsDone)) return false;
        if (head.Command.Row is { Blocking: not null, IsWrite: true } && head.Deadline!.HasClientLeft) return false;
        return router.Find(own, head.Slot) is { Nowhere: null } leader && leader.Peer?.Node == peer?.Node;
    }

    private async Task<ShardResult> AskAgainAsync(CommandCall call)
    {
        if (head.Deadline?.MayStart() is false) return new ShardResult(ShardResultKind.Deferred);
        ShardResult end = (await AskAsync([call]).ConfigureAwait(false))[0];
        return head.Deadline?.RetryIfBusy(end) ?? end;
    }

    private Task<ShardResult> RunLongAsync(CommandOperation operation)
    {
        if (head.Deadline is not { } deadline) return AskLongAsync(operation);
        return deadline.RunLongAsync(() => head.Turns is { } turns
            ? turns.RunLongAsync(turns.Gates.Of(head.Slot), AskAfterWaitAsync)
            : AskLongAsync(operation));

        async Task<ShardResult> AskAfterWaitAsync() =>
            await MayStillAskAsync().ConfigureAwait(false) ? await AskLongAsync(operation).ConfigureAwait(false) : default;
    }

    private async Task<ShardResult> AskLongAsync(CommandOperation operation)
    {
        operation.Call!.Client = head.Deadline?.Client;
        List<LostLeader> lost = operation.LostLeaders ??= [];
        ShardResult end = (await AskAsync([operation.Call], isLong: true, lost).ConfigureAwait(false))[0];
        if (end.MayGoElsewhere && lost.Count > 1 && runner.Parts.Survival is { } survival)
            await survival.RemoveSurvivorAsync(lost).ConfigureAwait(false);

        return end;
    }

    private async Task<ShardResult[]> AskAsync(List<CommandCall> asked, bool isLong = false, List<LostLeader>? lost = null)
    {
        // The reply to a write cannot be refused when it has arrived, so it may exceed the budget. Then no further call is sent (P10).
        if (peer is not null && runner.Replies.Taken > runner.Replies.LimitBytes) return [.. asked.Select(static _ => NoMemory)];
        for (int i = 0; i < calls.Count; i++) ((CommandOperation)operations[i]).WasForwarded = peer is not null;
        TimeSpan limit = isLong ? runner.LongTimeout + runner.Timeout : runner.Timeout;
        if (peer is not null)
            return await RequestHandler.CallAsync(router, own, peer, asked, isLong, limit, gone, lost).ConfigureAwait(false);

        ShardResult[] here = await runner
            .RunHereAsync(own, head.Permit, [.. asked], ReadLevel.Linearizable, isLong, head.Deadline, gone).ConfigureAwait(false);
        await router.Yield(); // this thread has run the replica's step, and has other requests to answer
        return here;
    }
}
