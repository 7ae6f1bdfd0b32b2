using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Requests;
using Gache.Primitives;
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

    /// <summary>The client's memory for replies, which counts them as they arrive. Null if the caller counts them.</summary>
    public BudgetShare? ReplyMemory { get; init; }

    /// <summary>True if the first operation has found no memory before, and its caller waits for that.</summary>
    public bool IsRetry { get; init; }

    /// <summary>The turn at this node's shard that the caller holds for the operations. The runner ends it, or takes its own.</summary>
    public Turn Turn { get; init; }
}

/// <summary>Decides for every Redis command whether it runs here or at a leader, and takes it there, also through a failover.</summary>
internal sealed class CommandRunner
{
    private static readonly TimeSpan LeaderCheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly Router router;
    private readonly BatchRun batch;
    private readonly SharedRequests shared;

    /// <summary>Creates the runner.</summary>
    /// <param name="router">Finds and calls the leaders.</param>
    /// <param name="timeout">How long a leader may take.</param>
    /// <param name="replies">Limits the memory of replies while they are made.</param>
    /// <param name="parts">Has the subscribers, and logs faults.</param>
    public CommandRunner(Router router, TimeSpan timeout, ByteBudget replies, CommandParts parts)
    {
        (this.router, Timeout, Replies, Parts) = (router, timeout, replies, parts);
        batch = new BatchRun(RunAtLeaderAsync, router, followsLeader: true);
        shared = new SharedRequests(router, timeout, replies);
        Blocking = new BlockedCalls(this, router, parts);
    }

    /// <summary>Finds and calls the leaders.</summary>
    public Router Router => router;

    /// <summary>Limits the memory of replies while they are made.</summary>
    public ByteBudget Replies { get; }

    /// <summary>Has the subscribers, and logs faults.</summary>
    public CommandParts Parts { get; }

    /// <summary>How long a leader may take.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>How much longer than others a long request may take. It also limits the wait for a shard that such a one stops.</summary>
    public TimeSpan LongTimeout => Parts.Limits?.LongTimeout ?? CommandLimits.TimeoutFor(TimeSpan.Zero);

    /// <summary>Runs the tries and waits of blocked commands.</summary>
    public BlockedCalls Blocking { get; }

    /// <summary>Executes the open operations of one connection in their order (P14), here or at their leaders.</summary>
    /// <remarks>Operations that have not begun stay open. If the first one does, it lacks time or memory.</remarks>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask RunAsync(IShard own, List<CommandOperation> open, RunOptions options)
    {
        foreach (CommandOperation operation in open) operation.LacksMemory = false;
        (CommandOperation head, ClientTurns? turns) = (open[0], open[0].Turns);
        using (Turn turn = await TakeTurnAsync(turns, ref open, options, out bool mustWait).ConfigureAwait(false))
        {
            if (mustWait && !(turn.IsHeld && options.MayGoOn())) return;
            await ShardOperation.AuthorizeAsync(open).ConfigureAwait(false);
            if (open.Exists(static one => one.IsDone)) open = open.FindAll(static one => !one.IsDone);
            if (open.Count == 0) return;

            bool onlyReads = open.TrueForAll(static one => one.IsRead);
            ReadLevel? level = options.Level is { } wanted ? router.LevelHere(own, onlyReads, wanted) : null;
            if (level is { } here && CallsForOwnReplica(open, here) is { } calls)
            {
                // This is RunHereAsync. As a method of its own, it would cost each request one more allocation and continuation.
                using var share = new BudgetShare(Replies);
                ShardRequest request = RequestOf(calls, share, here, isLong: false, open[0].Deadline, options.Until ?? default);
                await request.RunAsync(own, open[0].Permit).ConfigureAwait(false);
                EndAtOwnReplica(open, request.End());
            }

            if (level is null && !onlyReads && options.MayGoOn()) await shared.TryAsync(own, open).ConfigureAwait(false);

            // This node's replica stops when the replies are many. The caller sends them, and comes back with the other operations.
            bool needsLeaders = level is null ? open.Exists(static one => !one.IsDone) : !open[0].IsDone;
            if (needsLeaders && !open.Exists(static one => one.LacksMemory) && options.MayGoOn())
            {
                foreach (CommandOperation operation in open) operation.Turn = turn;
                await RunInRoundsAsync(own, open, onlyReads, options).ConfigureAwait(false);
            }

            turn.End(head.Result.ShowsProgress);
        }

        turns?.Costs.Learn(open);

        // A caller that holds replies must send or drop them first. Otherwise clients would wait for each other's memory.
        if (open[0].LacksMemory && !options.IsRetry && options.ReplyMemory is not { Bytes: > 0 } && !open.Exists(static one => one.IsDone))
            await RetryForMemoryAsync(own, open[0], options).ConfigureAwait(false);

        await ShardOperation.AuthorizeAsync(open).ConfigureAwait(false);
    }

    /// <summary>Executes an operation that has no session. No try begins after <paramref name="within"/>.</summary>
    public async Task RunAloneAsync(IShard own, CommandOperation operation, ReadLevel level, TimeSpan within, CancellationToken gone)
    {
        long began = router.Time.GetTimestamp();
        await RunAsync(own, [operation], new(MayGoOn) { Level = level, Until = gone }).ConfigureAwait(false);
        while (operation is { WasForwarded: true, Result.FoundQueueFull: true } or { Result.MustSlowDown: true } && MayGoOn())
        {
            // A leader takes every forwarded command for one of a Redis client, which gets only a part of its queue.
            await router.Loop.PauseAsync();
            operation.Reopen();
            await RunAsync(own, [operation], new(MayGoOn) { Level = level, Until = gone }).ConfigureAwait(false);
        }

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
        ShardRequest request = RequestOf(calls, share, level, isLong, deadline, gone);
        await request.RunAsync(own, permit).ConfigureAwait(false);
        return request.End();
    }

    /// <summary>Returns true if a call may go straight to this node's replica, at a level of <see cref="Router.LevelHere"/>.</summary>
    public bool IsForOwnReplica(CommandCall call, ReadLevel level) =>
        router.RouteOf(call.Slot, isStaleRead: level == ReadLevel.Stale).Kind == RouteKind.Here
        && !(level == ReadLevel.LinearizableAtAnyMember && UsesLeadersState(call)) && !RequestWire.IsLarge(call);

    /// <summary>Makes a request for this node's replica. The parameters are those of its constructor, and the client's deadline.</summary>
    public ShardRequest RequestOf(
        CommandCall[] calls, BudgetShare share, ReadLevel level, bool isLong, CommandDeadline? deadline, CancellationToken gone,
        ShardResult[]? ends = null) =>
        new(calls, share, level, term: 0, isLong, gone, ends)
        {
            Outdated = router.Cluster?.Outdated,
            Parts = Parts,
            Deadline = deadline,
            IsRetried = deadline is not null,
        };

    /// <summary>Gives operations the results of this node's replica. If an operation stays open, all later ones do (P14).</summary>
    public static void EndAtOwnReplica(List<CommandOperation> operations, ShardResult[] ends)
    {
        int handedBack = CommandOperation.DeferHandedBack(operations, ends, out _);
        for (int i = 0; i < handedBack; i++)
        {
            // A request goes on after a call only if that call has ended for good. So the first one that has not is the last to look at.
            if (ends[i].MayGoElsewhere && !ends.Skip(i).Any(static end => end.IsUnknown)) return;
            operations[i].End(ends[i]);
        }
    }

    /// <summary>Returns the turn at this node's shard, and leaves as many operations as fit. None is held for another shard.</summary>
    private static ValueTask<Turn> TakeTurnAsync(
        ClientTurns? turns, ref List<CommandOperation> open, in RunOptions options, out bool mustWait)
    {
        mustWait = false;
        if (turns is null || turns.Gates.Of(open[0].Slot) != turns.Gates.Own)
        {
            options.Turn.Dispose(); // each request to another shard takes a turn there
            return default;
        }

        if (options.Turn.IsHeld) return new(options.Turn);
        int count = open.Count;
        ShardGate gate = options.Level == ReadLevel.Stale ? turns.Gates.OfStaleReads : turns.Gates.Own;
        TurnSize size = turns.SizeOf(gate, open, ref count);
        if (count < open.Count) open = open.GetRange(0, count);
        return turns.BeginAsync(size, out mustWait);
    }

    private async Task RunInRoundsAsync(IShard own, List<CommandOperation> open, bool onlyReads, RunOptions options)
    {
        using CancellationTokenSource? limit = options.Until is null ? open[0].Deadline!.LimitCalls() : null;
        CancellationToken until = options.Until ?? limit!.Token;
        bool mayTurnStale = onlyReads && options.IsStaleWithoutLeader && !open.Exists(one => router.IsOfOtherShard(one.Slot));
        if (mayTurnStale) await ReadAtLeaderOrStaleAsync(own, open, options.MayGoOn, until).ConfigureAwait(false);
        else await BatchOf(open, options).RunAsync(own, open, options.MayGoOn, waitsForLeaders: true, until).ConfigureAwait(false);
    }

    /// <summary>A single operation waits for no other, so its caller counts its reply at once.</summary>
    private BatchRun BatchOf(List<CommandOperation> open, RunOptions options) => open.Count > 1 && options.ReplyMemory is { } memory
        ? new BatchRun(new HeldReplies(memory, RunAtLeaderAsync).RunAsync, router, followsLeader: true)
        : batch;

    private Task<bool> RetryForMemoryAsync(IShard own, CommandOperation operation, RunOptions options) =>
        operation.Turns!.RetryAsync(operation.Turns.Gates.Of(operation.Slot), async () =>
        {
            if (!options.MayGoOn()) return true;
            await RunAsync(own, [operation], options with { IsRetry = true }).ConfigureAwait(false);
            return operation.IsDone || !operation.LacksMemory;
        });

    /// <summary>Returns the calls of operations if all may go straight to this node's replica; else null.</summary>
    private CommandCall[]? CallsForOwnReplica(List<CommandOperation> operations, ReadLevel level)
    {
        var calls = new CommandCall[operations.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            calls[i] = operations[i].Call!;
            if (!IsForOwnReplica(calls[i], level)) return null;

            // The try of an XREAD must end its wake-up.
            if (level == ReadLevel.LinearizableAtAnyMember && operations[i].MayBeHeld) return null;
        }

        return calls;
    }

    private static bool UsesLeadersState(CommandCall call)
    {
        for (int i = 0; i < call.Commands.Length; i++)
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
        if (!own.Status.IsLeaderless || open.FindAll(static one => !one.IsDone) is not [var head, ..] left) return;
        if (CallsForOwnReplica(left, ReadLevel.Stale) is not { } stale) return;
        ShardResult[] ends = await RunHereAsync(own, head.Permit, stale, ReadLevel.Stale, isLong: false, head.Deadline, default)
            .ConfigureAwait(false);
        EndAtOwnReplica(left, ends);

        bool MayForward() => !calls.IsCancellationRequested && !own.Status.IsLeaderless && mayGoOn();
    }

    private Task<ShardResult[]> RunAtLeaderAsync(
        IShard own, ClusterPeer? peer, IReadOnlyList<ShardOperation> operations, CancellationToken gone) =>
        new LeaderAttempt(this, own, peer, operations, gone).RunAsync();
}
