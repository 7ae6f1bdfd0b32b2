using Gache.Cluster.Calls;
using Gache.Cluster.Routing;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Commands.Blocked;
using Gache.Node.Commands.Compat;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;

namespace Gache.Node.Commands;

/// <summary>Takes the commands of a Redis connection to the leaders of their shards, also through a failover.</summary>
internal sealed class CommandRunner
{
    private static readonly StepEnd TooOld = StepEnd.Refused(new Refusal(RefusalCode.MemberTooOld, "the shard is below feature level 3"));

    private readonly Router router;
    private readonly TimeSpan timeout;
    private readonly BatchRun batch;
    private readonly ComputedRun computed;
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
        Blocking = new BlockingRun(this, router, parts);
    }

    /// <summary>Limits the memory of replies while they are made.</summary>
    public ByteBudget Replies { get; }

    /// <summary>Runs commands that wait for items.</summary>
    public BlockingRun Blocking { get; }

    /// <summary>Executes the open steps of one connection in their order (P14).</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="steps">The steps.</param>
    /// <param name="mayGoOn">Returns false if no further step may begin. Steps that have not begun then stay open.</param>
    /// <param name="gone">Cancelled when the client no longer waits. Running steps then end, perhaps with an unknown outcome.</param>
    public Task RunAsync(IShard own, IReadOnlyList<CommandStep> steps, Func<bool>? mayGoOn, CancellationToken gone)
    {
        foreach (CommandStep step in steps)
            if (!step.IsDone) step.MakeCall();

        return batch.RunAsync(own, steps, mayGoOn, waitsForLeaders: true, gone);
    }

    /// <summary>Gives open steps straight to this node's replica, if its shard has all their slots. It uses no other thread.</summary>
    /// <remarks>If a step stays open, all later ones do (P14). They need <see cref="RunAsync"/>.</remarks>
    /// <returns>A task that completes on a thread that must not block.</returns>
    public async ValueTask TryOwnReplicaAsync(IShard own, List<CommandStep> steps, ReadLevel level)
    {
        var calls = new CommandCall[steps.Count];
        for (int i = 0; i < calls.Length; i++)
        {
            if (router.RouteOf(steps[i].Slot, isStaleRead: level == ReadLevel.Stale).Kind != RouteKind.Here) return;
            if (level == ReadLevel.LinearizableAtAnyMember && steps[i].Command.Row is { UsesLeadersState: true }) return;
            steps[i].MakeCall();
            calls[i] = steps[i].Call!;
        }

        using var share = new BudgetShare(Replies);
        ShardRequest request = RequestOf(calls, share, level, isLong: false, default);
        await request.RunAsync(own, steps[0].Permit).ConfigureAwait(false);
        StepEnd[] ends = request.End();
        for (int i = 0; i < ends.Length; i++)
        {
            // A request goes on after a call only if that call has ended for good. So the first one that has not is the last to look at.
            bool needsRunner = ends[i].IsHandedBack || ends[i].NeedsCompat;
            if (needsRunner || (ends[i].MayGoElsewhere && !ends.Skip(i).Any(static end => end.IsUnknown))) return;
            steps[i].End(ends[i]);
        }
    }

    /// <summary>Makes a request for this node's own replica.</summary>
    public ShardRequest RequestOf(
        IReadOnlyList<CommandCall> calls, BudgetShare share, ReadLevel level, bool isLong, CancellationToken gone) =>
        new(calls, share, level, term: 0, isLong, gone) { Outdated = router.Cluster?.Outdated, Parts = parts };

    /// <summary>Runs the first steps, as many as make one request. The others are deferred.</summary>
    private async Task<StepEnd[]> RunAtLeaderAsync(IShard own, ClusterPeer? peer, IReadOnlyList<Step> steps, CancellationToken gone)
    {
        var ends = new StepEnd[steps.Count];
        if (SplitCall.ByLeader(router, own, steps[0].Call!) is { } split)
        {
            ends[0] = await SplitCall.RunAsync(this, own, steps[0], split, gone).ConfigureAwait(false);
            return ends;
        }

        List<CommandCall> calls = [steps[0].Call!];
        for (long bytes = calls[0].Bytes; calls.Count < Math.Min(steps.Count, ManyLimits.LinesAtOnce);)
        {
            CommandCall next = steps[calls.Count].Call!;
            if ((bytes += next.Bytes) > ManyLimits.BytesAtOnce || SplitCall.ByLeader(router, own, next) is not null) break;
            calls.Add(next);
        }

        bool isKnownOld = computed.IsQuicker(own, peer, calls);
        StepEnd[] first = calls[0].Bytes > RequestWire.MaxCallBytes ? [StepEnd.Error(RedisErrors.JoinedTooLarge)]
            : isKnownOld ? [TooOld]
            : await AskAsync(calls, isLong: false).ConfigureAwait(false);
        int at = Array.FindIndex(first, static end => end.IsHandedBack || end.NeedsCompat);
        Array.Copy(first, ends, at < 0 ? first.Length : at + 1);
        if (at < 0) return ends;

        // All ways from here may take long. A task that ended before it was awaited has left this method on the socket's thread.
        if (!isKnownOld) await router.Yield();
        if (ends[at].Kind == StepEndKind.MustRunLong) ends[at] = (await AskAsync([calls[at]], isLong: true).ConfigureAwait(false))[0];
        if (ends[at].MayGoElsewhere && calls[at].LostLeaders > 1) ends[at] = StepEnd.Error(RedisErrors.EndedLeader); // it may be why
        if (ends[at].Kind == StepEndKind.MustSplit)
            ends[at] = await SplitCall.RunAsync(this, own, steps[at], SplitCall.BySlot(calls[at]), gone).ConfigureAwait(false);
        else if (ends[at].NeedsCompat)
            (await computed.RunAsync(own, [.. steps.Take(at..calls.Count)], ends[at].Kind, gone).ConfigureAwait(false)).CopyTo(ends, at);

        return ends;

        Task<StepEnd[]> AskAsync(List<CommandCall> asked, bool isLong) => peer is null
            ? RunHereAsync(own, steps[0].Permit, asked, isLong, gone)
            : ForwardAsync(own, peer, asked, isLong, texts: [], gone);
    }

    private async Task<StepEnd[]> RunHereAsync(IShard own, Permit permit, List<CommandCall> calls, bool isLong, CancellationToken gone)
    {
        using var share = new BudgetShare(Replies);
        ShardRequest request = RequestOf(calls, share, ReadLevel.Linearizable, isLong, gone);
        await request.RunAsync(own, permit).ConfigureAwait(false);
        StepEnd[] ends = request.End();
        await router.Yield(); // this thread has run the replica's step, and has other requests to answer
        return ends;
    }

    /// <summary>Sends calls to a leader. If its answer does not come, a member of the same shard finds their outcome in its log.</summary>
    /// <remarks>Scripts go as their hashes. If the leader lacks one, the calls go again with the texts.</remarks>
    private async Task<StepEnd[]> ForwardAsync(
        IShard own, ClusterPeer peer, List<CommandCall> calls, bool isLong, HashSet<Script> texts, CancellationToken gone)
    {
        // The reply to a write cannot be refused when it has arrived, so it may exceed the budget. Then no further call is sent (P10).
        if (Replies.Taken > Replies.LimitBytes) return ForAll(calls, static _ => StepEnd.Error(RedisErrors.TooManyValues));

        bool isRead = calls.TrueForAll(static call => call.IsReadOnly);
        using TermFence? fence = isRead ? null : TermFence.Begin(own, peer, gone);
        if (fence is { IsTermOver: true }) return ForAll(calls, _ => RequestWire.NoEffect);

        long began = router.Time.GetTimestamp();
        var request = new ForwardedCalls(calls, fence?.Wait.Term ?? 0, fence?.Wait.Id) { IsLong = isLong };
        ReadOnlyMemory<byte> body = RequestWire.Encode(request, texts);
        CallResult result = await router
            .CallAsync(peer, calls[0].Slot, CallKind.Commands, body, isRead, fence?.Ending.Token ?? gone, timeout).ConfigureAwait(false);
        if (isLong && result.Outcome == CallOutcome.Unknown) calls[0].LostLeaders++;
        if (result.Outcome == CallOutcome.Answered && result.Body.Span.SequenceEqual(RequestWire.ScriptsWanted.Span))
        {
            if (texts.Count > 0) return [StepEnd.Error(ScriptCache.Busy)];
            List<CommandCall> fitting = TakeWithTexts(calls, texts);
            if (fitting.Count == 0) return [StepEnd.Error(RedisErrors.JoinedTooLarge)];
            return await ForwardAsync(own, peer, fitting, isLong, texts, gone).ConfigureAwait(false);
        }

        StepEnd[] ends = (result.Outcome == CallOutcome.Answered ? RequestWire.ReadEnds(result.Body, calls) : null)
            ?? ForAll(calls, call => StepEnd.Refused(LeaderCall.RefusalOf(peer, result, call.IsReadOnly)));
        if (fence is null || !Array.Exists(ends, static end => end.IsUnknown)) return ends;

        TimeSpan left = timeout - router.Time.GetElapsedTime(began);
        Receipt found = await fence.Value.OutcomeAsync(router, left > TimeSpan.Zero ? left : TimeSpan.Zero, gone).ConfigureAwait(false);
        return found.Kind switch
        {
            ReceiptKind.Executed => RequestWire.ReadEnds(found.Content, calls) ?? ends,
            ReceiptKind.NotExecuted => ForAll(calls, _ => RequestWire.NoEffect),
            _ => ends,
        };
    }

    /// <summary>Returns the first calls that fit into a request together with their scripts, and adds these scripts.</summary>
    private static List<CommandCall> TakeWithTexts(List<CommandCall> calls, HashSet<Script> texts)
    {
        long bytes = 0;
        return [.. calls.TakeWhile(call =>
        {
            Script[] added = [.. call.Commands.Select(static one => one.Script).OfType<Script>().Except(texts)];
            if ((bytes += call.Bytes + added.Sum(static script => (long)script.Text.Length)) > RequestWire.MaxCallBytes) return false;
            texts.UnionWith(added);
            return true;
        })];
    }

    private static StepEnd[] ForAll(List<CommandCall> calls, Func<CommandCall, StepEnd> end) => [.. calls.Select(end)];
}
