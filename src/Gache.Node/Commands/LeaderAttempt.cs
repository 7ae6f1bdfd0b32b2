using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Requests;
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
    private static readonly ShardResult NoMemory = ShardResult.Refused(RedisErrors.NoReplyMemory);
    private static readonly ShardResult NeedsLeader = new(ShardResultKind.MustRunLong);

    private readonly Router router = runner.Router;
    private readonly CommandOperation head = (CommandOperation)operations[0];
    private readonly List<CommandCall> calls = [operations[0].Call!];

    /// <summary>The runner's turn. It counts only at this node's shard.</summary>
    private Turn RunnersTurn => head.Turns?.Gates is { } gates && gates.Of(head.Slot) == gates.Own ? head.Turn : default;

    /// <summary>Returns a result for each operation. Those that the request has left out are deferred.</summary>
    public async Task<ShardResult[]> RunAsync()
    {
        var ends = new ShardResult[operations.Count];
        if (SplitCall.ByLeader(router, own, calls[0]) is { } split)
        {
            ends[0] = head.RetryIfBusy(await SplitCall.RunAsync(runner, own, head, split, gone).ConfigureAwait(false));
            return ends;
        }

        TakeCalls();
        ShardResult[] first = head.MustRunLong || RequestWire.IsLarge(calls[0]) ? [new ShardResult(ShardResultKind.MustRunLong)]
            : await (head.Turns is { } turns ? AskInTurnAsync(turns) : AskAsync(calls)).ConfigureAwait(false);
        int at = CommandOperation.DeferHandedBack(operations, first, out ShardResult end);
        Array.Copy(first, ends, at);
        if (at == first.Length) return ends;
        var handedBack = (CommandOperation)operations[at];
        handedBack.MustRunLong = false; // another leader may be quicker

        // All ways from here may take long. A task that ended before it was awaited has left this method on the socket's thread.
        await router.Yield();
        RunnersTurn.Dispose();
        if (end.Kind == ShardResultKind.MustYield)
            end = await runner.Blocking.YieldAsync(calls[at], end.Answer.Number, AskAgainAsync, gone).ConfigureAwait(false);

        if (end.Kind == ShardResultKind.MustRunLong) end = await RunLongAsync(handedBack).ConfigureAwait(false);

        // Two leaders have died while they ran this call. It may have killed them, so a third one must not get it.
        if (end.MayGoElsewhere && handedBack.LostLeaders?.Count > 1) end = ShardResult.Error(RedisErrors.EndedLeader);
        if (end.Kind == ShardResultKind.MustSplit)
            end = await SplitCall.RunAsync(runner, own, handedBack, SplitCall.BySlot(calls[at]), gone).ConfigureAwait(false);

        ends[at] = end.IsOverloaded ? handedBack.RetryIfBusy(end) : end;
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

    /// <summary>Sends as many calls as fit into a turn.</summary>
    private async Task<ShardResult[]> AskInTurnAsync(ClientTurns turns)
    {
        using Turn turn = await TakeTurnAsync(turns, out bool hasWaited).ConfigureAwait(false);
        ShardResult[] ends = [default];
        if (hasWaited && !turn.IsHeld) return ends;
        if (!hasWaited || await MayStillAskAsync().ConfigureAwait(false)) ends = await AskAsync(calls).ConfigureAwait(false);

        // The turn is kept for a moment. Otherwise all waiting clients would try the full queue at once.
        if (ends[0].FoundQueueFull) await router.Loop.PauseAsync();

        // The wait for the turn does not count as a wait for a leader.
        if (hasWaited && ends[0].MayGoElsewhere) ends[0] = ends[0] with { HasNewTimeout = true };
        turn.End(ends[0].ShowsProgress);
        return ends;
    }

    /// <summary>Returns the runner's turn if that is still held. Otherwise begins one, and drops the calls that do not fit.</summary>
    private ValueTask<Turn> TakeTurnAsync(ClientTurns turns, out bool mustWait)
    {
        mustWait = false;
        if (RunnersTurn is { IsHeld: true } held) return new(held);
        int count = calls.Count;
        TurnSize size = turns.SizeOf(turns.Gates.Of(head.Slot), operations, ref count);
        calls.RemoveRange(count, calls.Count - count);
        return turns.BeginAsync(size, out mustWait);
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

    /// <summary>Runs a long request: at a follower as long as it only reads (P20), and else at the leader.</summary>
    private async Task<ShardResult> RunLongAsync(CommandOperation operation)
    {
        (CommandCall call, LongReadRouter? reads) = (operation.Call!, runner.Parts.LongReads);
        (call.Client, operation.LostLeaders) = (head.Deadline?.Client, operation.LostLeaders ?? []);
        ShardResult end = NeedsLeader;
        if (reads is not null && reads.MayTake(call))
        {
            bool namesWrite = LongReadRouter.NamesWrite(call);
            end = await InLongTurnAsync(gate => namesWrite ? gate.LongScripts : gate.LongReads, async () =>
                await reads.TryAsync(own, peer, head.Slot, namesWrite, (reader, until) => AskReaderAsync(operation, reader, until), gone)
                    .ConfigureAwait(false) ?? NeedsLeader).ConfigureAwait(false);
        }

        call.HasRunAtFollower = end.Kind != ShardResultKind.MustRunLong;
        if (call.HasRunAtFollower) return end;
        end = await InLongTurnAsync(static gate => gate.LongRequests, () => AskLongAsync(operation, peer, CallKind.LongCommands, gone))
            .ConfigureAwait(false);
        if (end.Kind == ShardResultKind.Replied) reads?.Note(call, end.HasChanged);
        return end;
    }

    private Task<ShardResult> InLongTurnAsync(Func<ShardGate, TurnLane> laneOf, Func<Task<ShardResult>> askAsync)
    {
        if (head.Deadline is not { } deadline) return askAsync();
        return deadline.RunLongAsync(() => head.Turns is { } turns
            ? turns.RunLongAsync(turns.Gates.Of(head.Slot), laneOf, AskAfterWaitAsync)
            : askAsync());

        async Task<ShardResult> AskAfterWaitAsync() =>
            await MayStillAskAsync().ConfigureAwait(false) ? await askAsync().ConfigureAwait(false) : default;
    }

    private async Task<ShardResult> AskReaderAsync(CommandOperation operation, ClusterPeer? reader, CancellationToken until)
    {
        if (reader is null && !router.KnowsSlotsAsFollower) return ShardResult.Refused(LongReadRouter.Unsure);
        ShardResult end = await AskLongAsync(operation, reader, CallKind.LongRead, until).ConfigureAwait(false);
        return end.MayGoElsewhere && operation.LostLeaders!.Count > 1 ? ShardResult.Error(RedisErrors.EndedLeader) : end;
    }

    private async Task<ShardResult> AskLongAsync(CommandOperation operation, ClusterPeer? member, CallKind kind, CancellationToken until)
    {
        List<LostLeader> lost = operation.LostLeaders!;
        operation.WasForwarded = member is not null;
        ShardResult end = (await AskAsync([operation.Call!], member, kind, lost, until).ConfigureAwait(false))[0];
        if (end.MayGoElsewhere && lost.Count > 1 && runner.Parts.Survival is { } survival)
            await survival.RemoveSurvivorAsync(lost).ConfigureAwait(false);

        return end;
    }

    private Task<ShardResult[]> AskAsync(List<CommandCall> asked)
    {
        for (int i = 0; i < calls.Count; i++) ((CommandOperation)operations[i]).WasForwarded = peer is not null;
        return AskAsync(asked, peer, CallKind.Commands, lost: null, gone);
    }

    private async Task<ShardResult[]> AskAsync(
        List<CommandCall> asked, ClusterPeer? member, CallKind kind, List<LostLeader>? lost, CancellationToken until)
    {
        // The reply to a write cannot be refused when it has arrived, so it may exceed the budget. Then no further call is sent (P10).
        if (member is not null && runner.Replies.Taken > runner.Replies.LimitBytes) return [.. asked.Select(static _ => NoMemory)];
        bool isLong = kind != CallKind.Commands;
        TimeSpan limit = isLong ? runner.LongTimeout + runner.Timeout : runner.Timeout;
        if (member is not null)
            return await RequestHandler.CallAsync(router, own, member, asked, kind, limit, until, lost).ConfigureAwait(false);

        ReadLevel level = kind == CallKind.LongRead ? ReadLevel.LinearizableAtAnyMember : ReadLevel.Linearizable;
        ShardResult[] here =
            await runner.RunHereAsync(own, head.Permit, [.. asked], level, isLong, head.Deadline, until).ConfigureAwait(false);
        await router.Yield(); // this thread has run the replica's step, and has other requests to answer
        return here;
    }
}
