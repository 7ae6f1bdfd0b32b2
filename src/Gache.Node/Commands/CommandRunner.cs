using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.Compat;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store.Effects;

namespace Gache.Node.Commands;

/// <summary>A caller's limits for one run of the <see cref="CommandRunner"/>.</summary>
/// <param name="MayGoOn">Returns false if no further operation may be sent to a leader, for lack of time or memory.</param>
internal readonly record struct RunOptions(Func<bool> MayGoOn)
{
    /// <summary>The promise of reads. Null if the caller has tried this node's replica already.</summary>
    public ReadLevel? Level { get; init; } = ReadLevel.Linearizable;

    /// <summary>True if this node's replica answers reads when it loses its leader while they are forwarded.</summary>
    public bool IsStaleWithoutLeader { get; init; }

    /// <summary>Ends running operations, perhaps with an unknown outcome. If it is null, their session's deadline does that.</summary>
    public CancellationToken? Until { get; init; }
}

/// <summary>Decides for every Redis command whether it runs here or at a leader, and takes it there, also through a failover.</summary>
internal sealed class CommandRunner
{
    private static readonly ShardResult TooOld = ShardResult.Refused(new(RefusalCode.MemberTooOld, "the shard is below feature level 3"));
    private static readonly ShardResult NoMemory = ShardResult.Refused(RedisErrors.NoReplyMemory);
    private static readonly TimeSpan LeaderCheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly Router router;
    private readonly TimeSpan timeout;
    private readonly BatchRun batch;
    private readonly ComputedRun computed;
    private readonly SharedRequests shared;
    private readonly CommandParts parts;

    /// <summary>Creates the runner.</summary>
    /// <param name="router">Finds and calls the leaders.</param>
    /// <param name="timeout">How long a leader may take.</param>
    /// <param name="replies">Limits the memory of replies while they are made.</param>
    /// <param name="parts">Has the subscribers, and logs faults.</param>
    public CommandRunner(Router router, TimeSpan timeout, ByteBudget replies, CommandParts parts)
    {
        (this.router, this.timeout, Replies, this.parts) = (router, timeout, replies, parts);
        batch = new BatchRun(RunAtLeaderAsync, router, followsLeader: true);
        computed = new ComputedRun(router, timeout, this);
        shared = new SharedRequests(router, timeout, replies);
        Blocking = new BlockedCalls(this, router, parts);
    }

    /// <summary>Finds and calls the leaders.</summary>
    public Router Router => router;

    /// <summary>Limits the memory of replies while they are made.</summary>
    public ByteBudget Replies { get; }

    /// <summary>How much longer than others a long request may take. It also limits the wait for a shard that such a one stops.</summary>
    public TimeSpan LongTimeout => parts.Limits?.LongTimeout ?? CommandLimits.TimeoutFor(TimeSpan.Zero);

    /// <summary>Runs the tries and waits of blocked commands.</summary>
    public BlockedCalls Blocking { get; }

    /// <summary>Executes the open operations of one connection in their order (P14), here or at their leaders.</summary>
    /// <remarks>Operations that have not begun stay open. If the first one does, <see cref="RunOptions.MayGoOn"/> has stopped it.</remarks>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask RunAsync(IShard own, List<CommandOperation> open, RunOptions options)
    {
        foreach (CommandOperation operation in open) operation.MakeCall();
        await ShardOperation.AuthorizeAsync(open).ConfigureAwait(false);
        if (open.Exists(static one => one.IsDone)) open = open.FindAll(static one => !one.IsDone);
        if (open.Count == 0) return;

        bool onlyReads = open.TrueForAll(static one => one.IsRead);
        ReadLevel? level = options.Level is { } wanted ? router.LevelHere(own, onlyReads, wanted) : null;
        if (level is not null) await TryOwnReplicaAsync(own, open, level.Value, options.Until ?? default).ConfigureAwait(false);
        else if (!onlyReads && options.MayGoOn()) await shared.TryAsync(own, open).ConfigureAwait(false);

        // This node's replica stops when the replies are many. The caller sends them, and comes back with the other operations.
        bool needsLeaders = level is null ? open.Exists(static one => !one.IsDone) : !open[0].IsDone;
        if (needsLeaders && options.MayGoOn())
        {
            using CancellationTokenSource? limit = options.Until is null ? open[0].Deadline!.LimitCalls() : null;
            CancellationToken until = options.Until ?? limit!.Token;
            bool mayTurnStale = onlyReads && options.IsStaleWithoutLeader && !open.Exists(one => router.IsOfOtherShard(one.Slot));
            if (mayTurnStale) await ReadAtLeaderOrStaleAsync(own, open, options.MayGoOn, until).ConfigureAwait(false);
            else await RunAtLeadersAsync(own, open, options.MayGoOn, until).ConfigureAwait(false);
        }

        await ShardOperation.AuthorizeAsync(open).ConfigureAwait(false);
    }

    /// <summary>Executes an operation that has no session. No try begins after <paramref name="within"/>.</summary>
    public async Task RunAloneAsync(IShard own, CommandOperation operation, ReadLevel level, TimeSpan within, CancellationToken gone)
    {
        long began = router.Time.GetTimestamp();
        await RunAsync(own, [operation], new(MayGoOn) { Level = level, Until = gone }).ConfigureAwait(false);
        await router.Yield(); // this thread may have run the replica's step

        // A running call has its own timeout, which is longer for a long request.
        bool MayGoOn() => !gone.IsCancellationRequested && router.Time.GetElapsedTime(began) < within;
    }

    /// <summary>Runs the last stage of <see cref="RunAsync"/>: rounds at the leaders. The parts of a split call begin here.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operations">The operations, with their calls.</param>
    /// <param name="mayGoOn">Returns false if no further round may begin.</param>
    /// <param name="until">Ends the running operations, perhaps with an unknown outcome.</param>
    public Task RunAtLeadersAsync(IShard own, IReadOnlyList<CommandOperation> operations, Func<bool>? mayGoOn, CancellationToken until) =>
        batch.RunAsync(own, operations, mayGoOn, waitsForLeaders: true, until);

    /// <summary>Runs calls at this node's replica. The task completes on a thread that must not block.</summary>
    public async ValueTask<ShardResult[]> RunHereAsync(
        IShard own, Permit permit, CommandCall[] calls, ReadLevel level, bool isLong, CommandDeadline? deadline, CancellationToken gone)
    {
        using var share = new BudgetShare(Replies);
        var request = new ShardRequest(calls, share, level, term: 0, isLong, gone)
        {
            Outdated = router.Cluster?.Outdated,
            Parts = parts,
            Deadline = deadline,
        };
        await request.RunAsync(own, permit).ConfigureAwait(false);
        return request.End();
    }

    /// <summary>Gives operations straight to this node's replica, if its shard has all their slots. It uses no other thread.</summary>
    /// <remarks>If an operation stays open, all later ones do (P14).</remarks>
    private async ValueTask TryOwnReplicaAsync(IShard own, List<CommandOperation> operations, ReadLevel level, CancellationToken until)
    {
        var calls = new CommandCall[operations.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            calls[i] = operations[i].Call!;
            if (router.RouteOf(operations[i].Slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return;
            if (level == ReadLevel.LinearizableAtAnyMember && UsesLeadersState(calls[i])) return;
            if (level == ReadLevel.LinearizableAtAnyMember && operations[i].MayBeHeld) return; // the try of an XREAD must end its turn
            if (RequestWire.IsLarge(calls[i])) return;
        }

        ShardResult[] ends = await RunHereAsync(own, operations[0].Permit, calls, level, isLong: false, operations[0].Deadline, until)
            .ConfigureAwait(false);
        int handedBack = CommandOperation.DeferHandedBack(operations, ends, out _);
        for (int i = 0; i < handedBack; i++)
        {
            // A request goes on after a call only if that call has ended for good. So the first one that has not is the last to look at.
            if (ends[i].MayGoElsewhere && !ends.Skip(i).Any(static end => end.IsUnknown)) return;
            operations[i].End(ends[i]);
        }
    }

    private static bool UsesLeadersState(CommandCall call)
    {
        for (int i = 0; i < call.Commands.Count; i++)
            if (call.Commands[i].Row.UsesLeadersState) return true;

        return false;
    }

    /// <summary>Forwards reads. If this node becomes leaderless meanwhile, its own replica answers them.</summary>
    private async Task ReadAtLeaderOrStaleAsync(IShard own, List<CommandOperation> open, Func<bool> mayGoOn, CancellationToken until)
    {
        using var calls = CancellationTokenSource.CreateLinkedTokenSource(until);
        Task forwarding = MayForward() ? RunAtLeadersAsync(own, open, MayForward, calls.Token) : Task.CompletedTask;
        while (!forwarding.IsCompleted && !own.Status.IsLeaderless)
        {
            await forwarding.WaitAsync(LeaderCheckInterval, router.Time, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!forwarding.IsCompleted) calls.Cancel(); // a silent leader would hold its call until the deadline
        await forwarding.ConfigureAwait(false);
        if (own.Status.IsLeaderless && open.FindAll(static one => !one.IsDone) is [_, ..] left)
            await TryOwnReplicaAsync(own, left, ReadLevel.Stale, default).ConfigureAwait(false);

        bool MayForward() => !calls.IsCancellationRequested && !own.Status.IsLeaderless && mayGoOn();
    }

    /// <summary>Runs the first operations, as many as make one request. The others are deferred.</summary>
    private async Task<ShardResult[]> RunAtLeaderAsync(
        IShard own, ClusterPeer? peer, IReadOnlyList<ShardOperation> operations, CancellationToken gone)
    {
        var ends = new ShardResult[operations.Count];
        var head = (CommandOperation)operations[0]; // all are of one session
        if (SplitCall.ByLeader(router, own, operations[0].Call!) is { } split)
        {
            ends[0] = await SplitCall.RunAsync(this, own, operations[0], split, gone).ConfigureAwait(false);
            return ends;
        }

        List<CommandCall> calls = [operations[0].Call!];
        for (long bytes = calls[0].Bytes; calls.Count < Math.Min(operations.Count, ManyLimits.LinesAtOnce);)
        {
            CommandCall next = operations[calls.Count].Call!;
            if ((bytes += next.Bytes) > ManyLimits.BytesAtOnce || SplitCall.ByLeader(router, own, next) is not null) break;
            if (RequestWire.IsLarge(next)) break;
            calls.Add(next);
        }

        bool isKnownOld = computed.IsQuicker(own, peer, calls);
        ShardResult[] first = head.MustRunLong || RequestWire.IsLarge(calls[0]) ? [new ShardResult(ShardResultKind.MustRunLong)]
            : isKnownOld ? [TooOld]
            : await AskAsync(calls, isLong: false).ConfigureAwait(false);
        int at = CommandOperation.DeferHandedBack(operations, first, out ShardResult reason);
        Array.Copy(first, ends, at);
        if (at == first.Length) return ends;
        ends[at] = reason;
        var handedBack = (CommandOperation)operations[at];
        handedBack.MustRunLong = false; // another leader may be quicker

        // All ways from here may take long. A task that ended before it was awaited has left this method on the socket's thread.
        if (!isKnownOld) await router.Yield();
        if (ends[at].Kind == ShardResultKind.MustYield)
            ends[at] = await Blocking.YieldAsync(calls[at], ends[at].Answer.Number, AskAgainAsync, gone).ConfigureAwait(false);

        if (ends[at].Kind == ShardResultKind.MustRunLong)
            ends[at] = await (head.Deadline?.RunLongAsync(AskLongAsync) ?? AskLongAsync()).ConfigureAwait(false);

        // Two leaders have died while they ran this call. It may have killed them, so a third one must not get it.
        if (ends[at].MayGoElsewhere && handedBack.LostLeaders?.Count > 1) ends[at] = ShardResult.Error(RedisErrors.EndedLeader);
        if (ends[at].Kind == ShardResultKind.MustSplit)
            ends[at] = await SplitCall.RunAsync(this, own, operations[at], SplitCall.BySlot(calls[at]), gone).ConfigureAwait(false);
        else if (ends[at].NeedsCompat)
            (await computed.RunAsync(own, [.. operations.Take(at..calls.Count)], ends[at].Kind, gone).ConfigureAwait(false))
                .CopyTo(ends, at);

        return ends;

        async Task<ShardResult> AskAgainAsync(CommandCall call)
        {
            if (head.Deadline?.MayStart() is false) return new ShardResult(ShardResultKind.Deferred);
            ShardResult end = (await AskAsync([call], isLong: false).ConfigureAwait(false))[0];
            return head.Deadline?.RenewIfBusy(end) ?? end;
        }

        async Task<ShardResult> AskLongAsync()
        {
            calls[at].Client = head.Deadline?.Client;
            List<LostLeader> lost = handedBack.LostLeaders ??= [];
            ShardResult end = (await AskAsync([calls[at]], isLong: true, lost).ConfigureAwait(false))[0];
            if (end.MayGoElsewhere && lost.Count > 1 && parts.Survival is { } survival)
                await survival.RemoveSurvivorAsync(lost).ConfigureAwait(false);

            return end;
        }

        async Task<ShardResult[]> AskAsync(List<CommandCall> asked, bool isLong, List<LostLeader>? lost = null)
        {
            // The reply to a write cannot be refused when it has arrived, so it may exceed the budget. Then no further call is sent (P10).
            if (peer is not null && Replies.Taken > Replies.LimitBytes) return [.. asked.Select(static _ => NoMemory)];
            TimeSpan limit = isLong ? LongTimeout + timeout : timeout;
            if (peer is not null)
                return await RequestHandler.CallAsync(router, own, peer, asked, isLong, limit, gone, lost).ConfigureAwait(false);

            ShardResult[] here =
                await RunHereAsync(own, head.Permit, [.. asked], ReadLevel.Linearizable, isLong, head.Deadline, gone).ConfigureAwait(false);
            await router.Yield(); // this thread has run the replica's step, and has other requests to answer
            return here;
        }
    }
}
