using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Requests;
using Gache.Replication.Waiting;

namespace Gache.Node.Commands.Blocked;

/// <summary>Runs blocking commands at their client's node: a try, a wait at the leader, and the next try.</summary>
/// <param name="runner">Runs the tries.</param>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="parts">Logs faults.</param>
internal sealed class BlockingRun(CommandRunner runner, Router router, CommandParts parts)
{
    /// <summary>The most tries that are under way for one shard. All waits at a leader may end together.</summary>
    public const int MaxTriesOfShard = 256;

    /// <summary>The commands that leaders have no memory for try this many arguments a second, all together.</summary>
    private const int ArgumentsPerSecond = 20_000;

    /// <summary>A try costs as much as this many arguments, beside its own.</summary>
    private const int ArgumentsOfTry = 20;

    /// <summary>A wait ends with a try after this time, whatever has happened to its leader.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    /// <summary>The time between two tries if the command cannot wait at a leader.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The most that this time grows to, if many commands cannot wait.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>A long pause looks for a new leader this often. A leader that stops refuses waits, too.</summary>
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(500);

    /// <summary>A wait that a leader ends later than this was not refused. That leader has resigned.</summary>
    private static readonly TimeSpan LatestRefusal = TimeSpan.FromSeconds(1);

    /// <summary>A try goes on for this time after its client has stopped sending. The client may still read the item.</summary>
    private static readonly TimeSpan LastTry = TimeSpan.FromSeconds(1);

    private static readonly Declined NoTurn =
        new(ProblemTable.Overloaded, "too many blocking commands of this node wait for their shard; nothing was changed");

    private readonly KeyedSemaphore<ShardId> tries = new(router, MaxTriesOfShard);
    private long lastArrival;
    private long refusedArguments; // of the commands that pause because a leader has refused their wait

    /// <summary>Tries a command until it finds something, fails, or its time is over. Its operation has the result then.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operation">The open operation of a single command whose row has <see cref="CommandRow.Blocking"/>.</param>
    /// <param name="timeout">How long it may wait, in milliseconds; 0 for ever.</param>
    /// <param name="beginWaiting">Called when the client begins to count as blocked.</param>
    /// <param name="unblocked">Ends the waiting as the timeout does.</param>
    /// <param name="gone">Cancelled when the client has gone. No try begins then.</param>
    /// <param name="isAway">Returns true while the client's machine does not answer. No try follows a long wait meanwhile.</param>
    /// <param name="setTrying">Called with false before a wait that may find the keys empty, and with true before the next try.</param>
    /// <param name="queuesFirst">True to begin with a short wait. If it is not woken there, it only begins later.</param>
    /// <returns>True if the command was woken soon, and others still waited. The same command would probably have to queue again.</returns>
    public async Task<bool> RunAsync(
        IShard own, CommandOperation operation, long timeout, Action beginWaiting, CancellationToken unblocked, CancellationToken gone,
        Func<bool>? isAway = null, Action<bool>? setTrying = null, bool queuesFirst = false)
    {
        long began = router.Time.GetTimestamp(), arrival = NextArrival();
        using var late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, router.Time);
        using CancellationTokenRegistration leaving = gone.Register(() => late.CancelAfter(LastTry));
        CallerThread? caller = CallerThread.Current;
        bool Stays() => !gone.IsCancellationRequested;
        TimeSpan Left() => timeout == 0 ? LongestWait
            : Milliseconds(Math.Min(timeout - router.Time.GetElapsedTime(began).TotalMilliseconds, LongestWait.TotalMilliseconds));
        TimeSpan LeftUpTo(TimeSpan most) => Left() is var left && left < most ? left : most;
        bool MayGoOn() => Stays() && !unblocked.IsCancellationRequested && Left() > TimeSpan.Zero;

        Invocation command = operation.Command;
        RespArgs? pinning = command.Row.Blocking!.PinnedBy?.Invoke(command.Args);
        ItemWaitEnd lastWait = ItemWaitEnd.NotWoken;
        if (!Stays()) return false;
        if (queuesFirst)
        {
            // Nothing has looked at the keys, so the client does not count as blocked. Only a woken try may pass the line.
            CommandCall call = NextTry();
            operation.End(new ShardResult(ShardResultKind.MustQueue));
            setTrying?.Invoke(false);
            lastWait = await WaitAsync(own, operation, call, LeftUpTo(Pause), caller, [gone, unblocked]).ConfigureAwait(false);
            if (!Stays() || unblocked.IsCancellationRequested)
            {
                operation.End(Nothing());
                return false;
            }

            if (lastWait == ItemWaitEnd.NotWoken) operation.Reopen();
            else operation.Retry(call);
            setTrying?.Invoke(true);
        }

        await PinAndTryAsync(Stays, router.LeaderTimeout, [gone]).ConfigureAwait(false);
        if (operation is { IsDone: true, Error: null, Result.Kind: ShardResultKind.MustQueue })
        {
            // The older commands get one turn. This try has not looked at the keys, so another one follows even after the timeout.
            CommandCall call = NextTry();
            beginWaiting();
            lastWait = await WaitAsync(own, operation, call, LeftUpTo(Pause), caller, [gone, unblocked]).ConfigureAwait(false);
            if (unblocked.IsCancellationRequested)
            {
                operation.End(Nothing());
                return false;
            }

            operation.Retry(call);
            if (Stays()) await PinAndTryAsync(Stays, router.LeaderTimeout, [gone]).ConfigureAwait(false);
        }

        if (operation.IsDone && !HasFoundNothing(operation)) return IsQueueBusy();

        // The end of the time stops only a wait, never a try. A try that commits after the client got a null would lose its item.
        beginWaiting();
        TimeSpan poll = command.Row.Blocking!.PollIntervalOf?.Invoke(command.Args) is { } interval ? Milliseconds(interval) : LongestWait;
        for (bool wasEmpty = false; !operation.IsDone || HasFoundNothing(operation);)
        {
            wasEmpty |= operation is { IsDone: true, Error: null };
            CommandCall call = NextTry();
            setTrying?.Invoke(false);
            lastWait = !MayGoOn() ? ItemWaitEnd.NotWoken
                : await WaitAsync(own, operation, call, LeftUpTo(poll), caller, [gone, unblocked, operation.Permit.Ended])
                    .ConfigureAwait(false);

            while (MayGoOn() && isAway?.Invoke() is true)
                await Task.Delay(Pause, router.Time, CancellationToken.None).ConfigureAwait(false);

            if (!MayGoOn())
            {
                // Without a try that has found the keys empty, a null would be a wrong answer.
                if (wasEmpty || !operation.IsDone) operation.End(Nothing());
                return false;
            }

            operation.Retry(call);
            setTrying?.Invoke(true);
            await PinAndTryAsync(MayGoOn, Left(), [gone, unblocked]).ConfigureAwait(false);

            // As in Redis, a value of another type that comes during the wait does not end it.
            bool isWoken = lastWait != ItemWaitEnd.NotWoken;
            if (wasEmpty && !isWoken && operation is { IsDone: true, Error.Code: "WRONGTYPE" }) operation.End(Nothing());
        }

        return IsQueueBusy();

        bool IsQueueBusy() => lastWait == ItemWaitEnd.WokenAheadOfOthers && router.Time.GetElapsedTime(began) < Pause;

        ShardResult Nothing() => new(ShardResultKind.Replied, Value: Replies.NullArray(operation.Options.IsVersion3));

        CommandCall NextTry() => new([command], operation.Call is { Watched: [_, ..] watched } ? [.. watched] : null)
        {
            Options = operation.Options with { Arrival = arrival },
        };

        Task PinAndTryAsync(Func<bool> mayGoOn, TimeSpan most, CancellationToken[] ends) =>
            pinning is { } args ? PinFirstAsync(args, mayGoOn, most, ends) : TryAsync(own, operation, mayGoOn, most, ends, late.Token);

        // Arguments that mean "from now on" are replaced by their present values once. So no entry is missed between two tries.
        async Task PinFirstAsync(RespArgs args, Func<bool> mayGoOn, TimeSpan most, CancellationToken[] ends)
        {
            Invocation reading = command with { Row = CommandTable.Find(args.Span(0))!, Args = args };
            operation.Retry(new([reading]) { Options = operation.Options });
            await TryAsync(own, operation, mayGoOn, most, ends, gone).ConfigureAwait(false);
            if (!operation.IsDone || operation.Error is not null) return;
            (command, pinning) = (command with { Args = Replies.ToArgs(operation.Result.Value) }, null);
            operation.Retry(new([command]) { Options = operation.Options });
            await TryAsync(own, operation, mayGoOn, most, ends, late.Token).ConfigureAwait(false);
        }
    }

    private static TimeSpan Milliseconds(double left) => TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(left)));

    /// <summary>Returns true if a try has replied with a null, or surely had no effect and may succeed later.</summary>
    private static bool HasFoundNothing(CommandOperation operation) =>
        operation.IsRefusedForNow || (operation.Error is null && Replies.IsNull(operation.Result.Value.Span));

    /// <summary>Runs a try when the node has a place for it. If none is free in time, the try ends with a temporary error.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operation">The open operation.</param>
    /// <param name="mayGoOn">Returns false if the try must not be sent again.</param>
    /// <param name="most">How long it may wait for a place.</param>
    /// <param name="ends">End that wait, and keep the try from beginning after it.</param>
    /// <param name="late">Ends the try itself.</param>
    private async Task TryAsync(
        IShard own, CommandOperation operation, Func<bool> mayGoOn, TimeSpan most, CancellationToken[] ends, CancellationToken late)
    {
        ShardId shard = router.Cluster?.Map.OwnerOf(operation.Slot).Shard ?? default;
        bool hasPlace = await tries.EnterAsync(shard, most, ends).ConfigureAwait(false);
        try
        {
            if (!hasPlace || Array.Exists(ends, static end => end.IsCancellationRequested)) operation.Fail(NoTurn);
            else await runner.TryAsLeaderAsync(own, operation, late).ConfigureAwait(false);
            if (!operation.IsDone) await runner.RunAsync(own, [operation], mayGoOn, late).ConfigureAwait(false);
        }
        finally
        {
            if (hasPlace) tries.Leave(shard);
        }
    }

    /// <summary>Waits at the leader until the command is woken. If it cannot wait there, it only pauses.</summary>
    private async Task<ItemWaitEnd> WaitAsync(
        IShard own, CommandOperation operation, CommandCall call, TimeSpan most, CallerThread? caller, CancellationToken[] ends)
    {
        using var timer = new CancellationTokenSource(most, router.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource([timer.Token, .. ends]);
        long began = router.Time.GetTimestamp();
        SlotLeader leader = router.Find(own, call.Slot);
        ItemWaitEnd? answer = null; // of the leader
        if (operation is { IsDone: true, Error: null } && leader.Nowhere is null)
        {
            answer = leader.Peer is { } peer ? await WaitAtAsync(peer, call, ended.Token).ConfigureAwait(false)
                : own.ItemWaits is { } waits && CommandWait.Of(call, parts) is { } wait
                    ? await waits.WaitAsync(operation.Permit, wait, ended.Token).ConfigureAwait(false)
                    : null;
        }

        bool isWoken = answer is ItemWaitEnd.Woken or ItemWaitEnd.WokenAheadOfOthers;
        TimeSpan waited = router.Time.GetElapsedTime(began);
        bool isRefused = answer is ItemWaitEnd.NotWoken && waited < LatestRefusal;
        if (isRefused) await BackOffAsync(own, call, leader, ended.Token).ConfigureAwait(false);
        else if (!isWoken) await PauseAsync(Pause - waited, ended.Token).ConfigureAwait(false);

        // This thread may have run the replica's step. On their socket loop, woken commands share a batch with its other writes.
        if (!isWoken || leader.Peer is null) await router.ReturnTo(isWoken ? caller : null);
        return answer ?? ItemWaitEnd.NotWoken;
    }

    /// <summary>Waits at a leader on another node. Returns null if that has not answered.</summary>
    private async Task<ItemWaitEnd?> WaitAtAsync(ClusterPeer peer, CommandCall call, CancellationToken ended)
    {
        if (RequestWire.IsLarge(call)) return ItemWaitEnd.NotWoken;
        ReadOnlyMemory<byte> body = RequestWire.Encode(new ForwardedCalls([call], Term: 0, Receipt: null));
        CallResult result = await router
            .CallAsync(peer, call.Slot, CallKind.AwaitItems, body, isRead: true, ended, LongestWait + Pause).ConfigureAwait(false);
        return result.Outcome == CallOutcome.Answered ? WaitHandler.ReadAnswer(result.Body.Span) : null;
    }

    /// <summary>Pauses after a refused wait. If that node still leads, it lacks memory, and many tries would overload it.</summary>
    private async Task BackOffAsync(IShard own, CommandCall call, SlotLeader refusing, CancellationToken ended)
    {
        long arguments = ArgumentsOfTry + call.Commands[0].Args.Count;
        Interlocked.Add(ref refusedArguments, arguments);
        await PauseAsync(Pause, ended).ConfigureAwait(false);
        var share = TimeSpan.FromSeconds((double)Volatile.Read(ref refusedArguments) / ArgumentsPerSecond);
        for (TimeSpan left = (share < LongestPause ? share : LongestPause) - Pause; left > TimeSpan.Zero && StillLeads(); left -= Slice)
            await PauseAsync(left < Slice ? left : Slice, ended).ConfigureAwait(false);

        Interlocked.Add(ref refusedArguments, -arguments);

        bool StillLeads() => router.Find(own, call.Slot) is { Nowhere: null } leader && leader.Peer?.Node == refusing.Peer?.Node;
    }

    /// <summary>Pauses until the time is over or the wait ends.</summary>
    /// <remarks>A cancelled delay would continue on the thread pool, which the simulation cannot repeat.</remarks>
    private async Task PauseAsync(TimeSpan time, CancellationToken ended)
    {
        if (time <= TimeSpan.Zero || ended.IsCancellationRequested) return;
        var over = new TaskCompletionSource();
        using var timer = new CancellationTokenSource(Milliseconds(time.TotalMilliseconds), router.Time);
        timer.Token.UnsafeRegister(_ => over.TrySetResult(), null);
        CancellationTokenRegistration ending = ended.UnsafeRegister(_ => over.TrySetResult(), null);
        await over.Task.ConfigureAwait(false);
        ending.Unregister();
    }

    /// <summary>Returns the date in ticks, or a little more, so that no two commands of this node have the same.</summary>
    private long NextArrival()
    {
        long now = router.Time.GetUtcNow().UtcTicks, last;
        do last = Volatile.Read(ref lastArrival);
        while (Interlocked.CompareExchange(ref lastArrival, Math.Max(now, last + 1), last) != last);
        return Math.Max(now, last + 1);
    }
}
