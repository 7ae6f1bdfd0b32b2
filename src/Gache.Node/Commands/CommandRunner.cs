using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.Compat;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Node.Commands;

/// <summary>Takes the commands of a Redis connection to the leaders of their shards, also through a failover.</summary>
internal sealed class CommandRunner
{
    private static readonly ShardResult TooOld = ShardResult.Refused(new(RefusalCode.MemberTooOld, "the shard is below feature level 3"));
    private static readonly ShardResult NoMemory = ShardResult.Refused(RedisErrors.NoReplyMemory);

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
        shared = new SharedRequests(router, timeout);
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

    /// <summary>Executes the open operations of one connection in their order (P14).</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operations">The operations.</param>
    /// <param name="mayGoOn">Returns false if no further operation may begin. Operations that have not begun then stay open.</param>
    /// <param name="gone">Cancelled when the client no longer waits. Running operations then end, perhaps with an unknown outcome.</param>
    public Task RunAsync(IShard own, IReadOnlyList<CommandOperation> operations, Func<bool>? mayGoOn, CancellationToken gone)
    {
        foreach (CommandOperation operation in operations)
            if (!operation.IsDone) operation.MakeCall();

        return batch.RunAsync(own, operations, mayGoOn, waitsForLeaders: true, gone);
    }

    /// <summary>Gives open operations straight to this node's replica, if its shard has all their slots. It uses no other thread.</summary>
    /// <remarks>If an operation stays open, all later ones do (P14). They need <see cref="RunAsync"/>.</remarks>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask TryOwnReplicaAsync(
        IShard own, List<CommandOperation> operations, ReadLevel level, CancellationToken gone = default)
    {
        var calls = new CommandCall[operations.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            if (router.RouteOf(operations[i].Slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return;
            if (level == ReadLevel.LinearizableAtAnyMember && operations[i].Command.Row is { UsesLeadersState: true }) return;
            operations[i].MakeCall();
            calls[i] = operations[i].Call!;
            if (RequestWire.IsLarge(calls[i])) return;
        }

        using var share = new BudgetShare(Replies);
        ShardRequest request = RequestOf(calls, share, level, isLong: false, gone);
        await request.RunAsync(own, operations[0].Permit).ConfigureAwait(false);
        ShardResult[] ends = request.End();
        int handedBack = DeferHandedBack(operations, ends, out _);
        for (int i = 0; i < handedBack; i++)
        {
            // A request goes on after a call only if that call has ended for good. So the first one that has not is the last to look at.
            if (ends[i].MayGoElsewhere && !ends.Skip(i).Any(static end => end.IsUnknown)) return;
            operations[i].End(ends[i]);
        }
    }

    /// <summary>Does <see cref="TryOwnReplicaAsync"/> for one small call if this node leads, with the checks of its rights (P13).</summary>
    /// <returns>A task that completes on a thread that must not block. An operation that stays open needs <see cref="RunAsync"/>.</returns>
    public async ValueTask TryAsLeaderAsync(IShard own, CommandOperation operation, CancellationToken gone)
    {
        operation.MakeCall();
        if (own.Status.Role != ReplicaRole.Leader || operation.Bytes > SharedRequests.MaxBytes) return;
        List<CommandOperation> alone = [operation];
        await ShardOperation.AuthorizeAsync(alone).ConfigureAwait(false);
        if (!operation.IsDone) await TryOwnReplicaAsync(own, alone, ReadLevel.Linearizable, gone).ConfigureAwait(false);
        await ShardOperation.AuthorizeAsync(alone).ConfigureAwait(false);
    }

    /// <summary>Sends a few open operations to this follower's leader, in one request with those of other connections.</summary>
    /// <remarks>It tries once. Operations that stay open need <see cref="RunAsync"/>.</remarks>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask TryOwnLeaderAsync(IShard own, List<CommandOperation> operations)
    {
        if (own.Status is not { Role: not ReplicaRole.Leader, FeatureLevel: >= FeatureLevels.Fifth }) return;
        if (operations.Count > ManyLimits.LinesAtOnce || Replies.Taken > Replies.LimitBytes) return;
        await ShardOperation.AuthorizeAsync(operations).ConfigureAwait(false);
        long bytes = 0;
        foreach (CommandOperation operation in operations)
        {
            if (operation.IsDone || operation.MustRunLong || router.RouteOf(operation.Slot).Kind != RouteKind.Here) return;
            operation.MakeCall();
            if ((bytes += operation.Bytes) > SharedRequests.MaxBytes) return;
            if (SplitCall.ByLeader(router, own, operation.Call!) is not null) return;
        }

        Memory<ShardResult> ends = await shared.SendAsync(own, operations, (int)bytes).ConfigureAwait(false);
        _ = DeferHandedBack(operations, ends.Span, out _);
        if (BatchRun.Settle(operations, ends.Span, mayGoElsewhere: true) is not Declined why) return;
        foreach (CommandOperation operation in operations) operation.WaitsBecause = why;
    }

    /// <summary>Runs calls at this node's replica. The task completes on a thread that must not block.</summary>
    public async ValueTask<ShardResult[]> RunHereAsync(
        IShard own, Permit permit, IReadOnlyList<CommandCall> calls, ReadLevel level, bool isLong, CancellationToken gone)
    {
        using var share = new BudgetShare(Replies);
        ShardRequest request = RequestOf([.. calls], share, level, isLong, gone);
        await request.RunAsync(own, permit).ConfigureAwait(false);
        return request.End();
    }

    private ShardRequest RequestOf(CommandCall[] calls, BudgetShare share, ReadLevel level, bool isLong, CancellationToken gone) =>
        new(calls, share, level, term: 0, isLong, gone) { Outdated = router.Cluster?.Outdated, Parts = parts };

    /// <summary>Defers the calls that a leader has handed back, and renews the time of those that a busy shard has refused.</summary>
    /// <returns>The index of the first call that was handed back, or the number of results if there is none.</returns>
    private static int DeferHandedBack(IReadOnlyList<ShardOperation> operations, Span<ShardResult> ends, out ShardResult reason)
    {
        (int first, reason) = (ends.Length, default);
        for (int i = ends.Length - 1; i >= 0; i--)
        {
            if (ends[i].Kind == ShardResultKind.Replied) continue;
            var operation = (CommandOperation)operations[i];
            operation.MustRunLong = ends[i].Kind == ShardResultKind.MustRunLong;
            if (ends[i].IsHandedBack || ends[i].NeedsCompat) (first, reason, ends[i]) = (i, ends[i], default);
            else if (operation.Deadline is { } deadline) ends[i] = deadline.RenewIfBusy(ends[i]);
        }

        return first;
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
        int at = DeferHandedBack(operations, first, out ShardResult reason);
        Array.Copy(first, ends, at);
        if (at == first.Length) return ends;
        ends[at] = reason;
        ((CommandOperation)operations[at]).MustRunLong = false; // another leader may be quicker

        // All ways from here may take long. A task that ended before it was awaited has left this method on the socket's thread.
        if (!isKnownOld) await router.Yield();
        if (ends[at].Kind == ShardResultKind.MustRunLong)
            ends[at] = await (head.Deadline?.RunLongAsync(AskLongAsync) ?? AskLongAsync()).ConfigureAwait(false);

        // Two leaders have died while they ran this call. It may have killed them, so a third one must not get it.
        if (ends[at].MayGoElsewhere && calls[at].LostLeaders > 1) ends[at] = ShardResult.Error(RedisErrors.EndedLeader);
        if (ends[at].Kind == ShardResultKind.MustSplit)
            ends[at] = await SplitCall.RunAsync(this, own, operations[at], SplitCall.BySlot(calls[at]), gone).ConfigureAwait(false);
        else if (ends[at].NeedsCompat)
            (await computed.RunAsync(own, [.. operations.Take(at..calls.Count)], ends[at].Kind, gone).ConfigureAwait(false))
                .CopyTo(ends, at);

        return ends;

        async Task<ShardResult> AskLongAsync()
        {
            calls[at].Client = head.Deadline?.Client;
            return (await AskAsync([calls[at]], isLong: true).ConfigureAwait(false))[0];
        }

        async Task<ShardResult[]> AskAsync(List<CommandCall> asked, bool isLong)
        {
            // The reply to a write cannot be refused when it has arrived, so it may exceed the budget. Then no further call is sent (P10).
            if (peer is not null && Replies.Taken > Replies.LimitBytes) return [.. asked.Select(static _ => NoMemory)];
            TimeSpan limit = isLong ? LongTimeout + timeout : timeout;
            if (peer is not null)
                return await RequestHandler.CallAsync(router, own, peer, asked, isLong, limit, gone).ConfigureAwait(false);

            ShardResult[] here = await RunHereAsync(own, head.Permit, asked, ReadLevel.Linearizable, isLong, gone).ConfigureAwait(false);
            await router.Yield(); // this thread has run the replica's step, and has other requests to answer
            return here;
        }
    }
}
