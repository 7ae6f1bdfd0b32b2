using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Requests;
using Gache.Replication.Waiting;

namespace Gache.Node.Commands.Blocked;

/// <summary>Takes the tries and waits of a node's <see cref="BlockedCommand"/>s to their leaders, within the node's limits.</summary>
/// <param name="runner">Runs the tries.</param>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="parts">Logs faults.</param>
internal sealed class BlockedCalls(CommandRunner runner, Router router, CommandParts parts)
{
    /// <summary>The most tries that are under way for one shard. All waits at a leader may end together.</summary>
    public const int MaxTriesOfShard = 256;

    /// <summary>A wait ends with a try after this time, whatever has happened to its leader.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    /// <summary>The time between two tries if the command cannot wait at a leader.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The commands that leaders have no memory for try this many arguments a second, all together.</summary>
    private const int ArgumentsPerSecond = 20_000;

    /// <summary>A try costs as much as this many arguments, beside its own.</summary>
    private const int ArgumentsOfTry = 20;

    /// <summary>The most that this time grows to, if many commands cannot wait.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    /// <summary>A long pause looks for a new leader this often. A leader that stops refuses waits, too.</summary>
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(500);

    /// <summary>A wait that a leader ends later than this was not refused. That leader has resigned.</summary>
    private static readonly TimeSpan LatestRefusal = TimeSpan.FromSeconds(1);

    private static readonly Declined NoPlace =
        new(ProblemTable.Overloaded, "too many blocking commands are queued at this node for the same shard; nothing was changed");

    private readonly KeyedSemaphore<ShardId> tries = new(router, MaxTriesOfShard);
    private long lastArrival;
    private long refusedArguments; // of the commands that pause because a leader has refused their wait

    /// <summary>The clock of the commands.</summary>
    public TimeProvider Time => router.Time;

    /// <summary>Tells the leader of the tries that it has not seen.</summary>
    public WakeupReports Reports { get; } = new(router);

    /// <summary>How long a first try may wait for its place.</summary>
    public TimeSpan LeaderTimeout => router.LeaderTimeout;

    /// <summary>Notes that a command arrives now. No two commands of this node have the same arrival.</summary>
    public BlockingStart Arrive(long timeoutMilliseconds)
    {
        long now = router.Time.GetUtcNow().UtcTicks, last;
        do last = Volatile.Read(ref lastArrival);
        while (Interlocked.CompareExchange(ref lastArrival, Math.Max(now, last + 1), last) != last);
        return new(timeoutMilliseconds, router.Time.GetTimestamp(), Arrival: Math.Max(now, last + 1));
    }

    /// <summary>Runs a try when the node has a place for it. If its shard makes no progress, it ends with a temporary error.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="operation">The open operation.</param>
    /// <param name="mayGoOn">Returns false if the try must not be sent again.</param>
    /// <param name="most">How long it may wait for a place.</param>
    /// <param name="ends">End that wait, and keep the try from beginning after it.</param>
    /// <param name="late">Ends the try itself.</param>
    public async Task TryAsync(
        IShard own, CommandOperation operation, Func<bool> mayGoOn, TimeSpan most, CancellationToken[] ends, CancellationToken late)
    {
        ShardId shard = router.Cluster?.Map.OwnerOf(operation.Slot).Shard ?? default;
        bool hasPlace = await tries.EnterAsync(shard, most, ends).ConfigureAwait(false);
        while (!hasPlace && !IsCalledOff() && mayGoOn() && HasProgress())
            hasPlace = await tries.EnterAsync(shard, most, ends).ConfigureAwait(false);

        try
        {
            operation.Deadline?.Start(); // it is not armed, but limits the wait for a stopped or loaded shard
            if (!hasPlace || IsCalledOff()) operation.Fail(NoPlace);
            else await runner.RunAsync(own, [operation], new(mayGoOn) { Until = late }).ConfigureAwait(false);
            if (!operation.IsDone && operation.Deadline?.MayStart() is false) operation.FailAsLate(); // a null would say "no items"
        }
        finally
        {
            if (hasPlace) tries.Leave(shard);
        }

        bool IsCalledOff() => Array.Exists(ends, static end => end.IsCancellationRequested);

        bool HasProgress() => operation.Turns?.Gates.HasProgressed(operation.Slot, operation.Command.Row.IsWrite, most / 2) is true;
    }

    /// <summary>Waits at the leader, and returns whether the command is woken. If it cannot wait there, it only pauses.</summary>
    public async Task<ItemWaitEnd> WaitAsync(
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
                : own.ItemWaits is { } waits && CommandWait.Of(call, parts, isQueued: true) is { } wait
                    ? await waits.WaitAsync(operation.Permit, wait, ended.Token).ConfigureAwait(false)
                    : null;
        }

        bool isWoken = answer is not (null or ItemWaitEnd.NotWoken);
        TimeSpan waited = router.Time.GetElapsedTime(began);
        bool isRefused = answer is ItemWaitEnd.NotWoken && waited < LatestRefusal;
        if (isRefused) await BackOffAsync(own, call, leader, ended.Token).ConfigureAwait(false);
        else if (!isWoken) await PauseAsync(Pause - waited, ended.Token).ConfigureAwait(false);

        // This thread may have run the replica's step. On their socket loop, woken commands share a batch with its other writes.
        if (!isWoken || leader.Peer is null) await router.ReturnTo(isWoken ? caller : null);
        return answer ?? ItemWaitEnd.NotWoken;
    }

    /// <summary>Repeats a call that must yield to blocked commands, until they have their items or <see cref="Pause"/> is over.</summary>
    /// <param name="call">The call.</param>
    /// <param name="lastWakeup">The call yields only to the wake-ups up to this one. A busy queue always has later ones.</param>
    /// <param name="ask">Sends a call to the leader.</param>
    /// <param name="gone">Ends the wait. The call is then deferred.</param>
    public async Task<ShardResult> YieldAsync(
        CommandCall call, long lastWakeup, Func<CommandCall, Task<ShardResult>> ask, CancellationToken gone)
    {
        const long BeforeAllWakeups = -1;
        long began = Time.GetTimestamp();
        for (var pause = TimeSpan.FromMilliseconds(1); ; pause *= 2)
        {
            TimeSpan left = Pause - Time.GetElapsedTime(began);
            await PauseAsync(pause < left ? pause : left, gone).ConfigureAwait(false);
            if (gone.IsCancellationRequested) return new ShardResult(ShardResultKind.Deferred);
            ShardResult end = await ask(call.WithArrival(pause < left ? lastWakeup : BeforeAllWakeups)).ConfigureAwait(false);
            if (end.Kind != ShardResultKind.MustYield) return end;
        }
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
        using var timer = new CancellationTokenSource(TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds)), router.Time);
        timer.Token.UnsafeRegister(_ => over.TrySetResult(), null);
        CancellationTokenRegistration ending = ended.UnsafeRegister(_ => over.TrySetResult(), null);
        await over.Task.ConfigureAwait(false);
        ending.Unregister();
    }
}
