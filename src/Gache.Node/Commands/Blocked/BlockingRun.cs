using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Routing;
using Gache.Node.Steps;
using Gache.Replication.Node;

namespace Gache.Node.Commands.Blocked;

/// <summary>Runs blocking commands at their client's node: a try, a wait at the leader, and the next try.</summary>
/// <param name="runner">Runs the tries.</param>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="parts">Logs faults.</param>
internal sealed class BlockingRun(CommandRunner runner, Router router, CommandParts parts)
{
    /// <summary>A wait ends with a try after this time, whatever has happened to its leader.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(30);

    /// <summary>The time between two tries if the command cannot wait at a leader.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>A try goes on for this time after its client has stopped sending. The client may still read the item.</summary>
    private static readonly TimeSpan LastTry = TimeSpan.FromSeconds(1);

    private long lastArrival;

    /// <summary>The leader's reply to a first try if older commands wait for the items. No client gets it.</summary>
    public static ReadOnlySpan<byte> InLine => "+INLINE\r\n"u8;

    /// <summary>Tries a command until it finds something, fails, or its time is over. Its step has the result then.</summary>
    /// <param name="own">This node's shard.</param>
    /// <param name="step">The open step of a single command whose row has <see cref="CommandRow.Blocking"/>.</param>
    /// <param name="timeout">How long it may wait, in milliseconds; 0 for ever.</param>
    /// <param name="beginWaiting">Called before a wait. Its token ends the waiting as the timeout does.</param>
    /// <param name="gone">Cancelled when the client has gone. No try begins then.</param>
    /// <param name="isAway">Returns true while the client's machine does not answer. No try follows a wait meanwhile.</param>
    public async Task RunAsync(
        IShard own, CommandStep step, long timeout, Func<CancellationToken> beginWaiting, CancellationToken gone, Func<bool>? isAway = null)
    {
        long began = router.Time.GetTimestamp(), arrival = NextArrival();
        using var late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, router.Time);
        using CancellationTokenRegistration leaving = gone.Register(() => late.CancelAfter(LastTry));
        CancellationToken unblocked = default;
        bool Stays() => !gone.IsCancellationRequested;
        TimeSpan Left() => timeout == 0 ? LongestWait
            : Milliseconds(Math.Min(timeout - router.Time.GetElapsedTime(began).TotalMilliseconds, LongestWait.TotalMilliseconds));
        bool MayGoOn() => Stays() && !unblocked.IsCancellationRequested && Left() > TimeSpan.Zero;

        for (Invocation command = step.Command; !await TryPinAsync(own, step, command, Stays, gone).ConfigureAwait(false);)
        {
            unblocked = beginWaiting();
            if ((step.IsDone && !HasFoundNothing(step)) || !MayGoOn()) return;
            await Task.Delay(Pause, router.Time, CancellationToken.None).ConfigureAwait(false);
        }

        if (!Stays()) return;
        await runner.RunAsync(own, [step], Stays, late.Token).ConfigureAwait(false);
        if (step is { IsDone: true, Error: null } && step.Result.Value.Span.SequenceEqual(InLine))
        {
            // The older commands get one turn. This try has not looked at the keys, so another one follows even after the timeout.
            CommandCall call = NextTry();
            await WaitAsync(own, step, call, Left() < Pause ? Left() : Pause, [gone]).ConfigureAwait(false);
            step.Retry(call);
            if (Stays()) await runner.RunAsync(own, [step], Stays, late.Token).ConfigureAwait(false);
        }

        if (step.IsDone && !HasFoundNothing(step)) return;

        // The end of the time stops only a wait, never a try. A try that commits after the client got a null would lose its item.
        unblocked = beginWaiting();
        var nothing = new StepEnd(StepEndKind.Replied, Value: Replies.NullArray(step.Options.IsVersion3));
        for (bool wasEmpty = false; !step.IsDone || HasFoundNothing(step);)
        {
            wasEmpty |= step is { IsDone: true, Error: null };
            CommandCall call = NextTry();
            bool isWoken = MayGoOn()
                && await WaitAsync(own, step, call, Left(), [gone, unblocked, step.Permit.Ended]).ConfigureAwait(false);

            while (MayGoOn() && isAway?.Invoke() is true)
                await Task.Delay(Pause, router.Time, CancellationToken.None).ConfigureAwait(false);

            if (!MayGoOn())
            {
                // Without a try that has found the keys empty, a null would be a wrong answer.
                if (wasEmpty || !step.IsDone) step.EndWith(nothing);
                return;
            }

            step.Retry(call);
            await runner.RunAsync(own, [step], MayGoOn, late.Token).ConfigureAwait(false);

            // As in Redis, a value of another type that comes during the wait does not end it.
            if (wasEmpty && !isWoken && step is { IsDone: true, Error: CommandErrors.WrongType }) step.EndWith(nothing);
        }

        CommandCall NextTry() => new([step.Command], [.. step.Call!.Watched]) { Options = step.Options with { Arrival = arrival } };
    }

    private static TimeSpan Milliseconds(double left) => TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(left)));

    /// <summary>Returns true if a try has replied with a null, or surely had no effect and may succeed later.</summary>
    private static bool HasFoundNothing(CommandStep step) => step.Error is { } error
        ? CommandErrors.IsTemporary(error) && !step.HasLostRight
        : Replies.IsNull(step.Result.Value.Span);

    /// <summary>Replaces arguments that mean "from now on" by their present values. So no entry is missed between two tries.</summary>
    /// <returns>False if that has failed.</returns>
    private async ValueTask<bool> TryPinAsync(IShard own, CommandStep step, Invocation command, Func<bool> stays, CancellationToken gone)
    {
        if (command.Row.Blocking!.PinnedBy?.Invoke(command.Args) is not { } args) return true;
        var reading = new CommandCall([command with { Row = CommandTable.Find(args.Span(0))!, Args = args }]) { Options = step.Options };
        step.Retry(reading);
        await runner.RunAsync(own, [step], stays, gone).ConfigureAwait(false);
        if (!step.IsDone || step.Error is not null) return false;
        step.Retry(new CommandCall([command with { Args = Replies.ToArgs(step.Result.Value) }]) { Options = step.Options });
        return true;
    }

    /// <summary>Waits at the leader until the command is woken. If it cannot wait there, pauses and returns false.</summary>
    private async Task<bool> WaitAsync(IShard own, CommandStep step, CommandCall call, TimeSpan most, CancellationToken[] ends)
    {
        using var timer = new CancellationTokenSource(most, router.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource([timer.Token, .. ends]);
        long began = router.Time.GetTimestamp();
        SlotLeader leader = router.Find(own, call.Slot);
        bool isWoken = false;
        if (step is { IsDone: true, Error: null } && leader.Nowhere is null)
        {
            isWoken = leader.Peer is { } peer ? await WaitAtAsync(peer, call, ended.Token).ConfigureAwait(false)
                : own.ItemWaits is { } waits && CommandWait.Of(call, parts) is { } wait
                    && await waits.WaitAsync(step.Permit, wait, ended.Token).ConfigureAwait(false);
        }

        // A cancelled delay would continue on the thread pool, which the simulation cannot repeat.
        TimeSpan rest = (most < Pause ? most : Pause) - router.Time.GetElapsedTime(began);
        if (!isWoken && !ended.IsCancellationRequested && rest > TimeSpan.Zero)
            await Task.Delay(Milliseconds(rest.TotalMilliseconds), router.Time, CancellationToken.None).ConfigureAwait(false);

        if (!isWoken || leader.Peer is null) await router.Yield(); // this thread may have run the replica's step
        return isWoken;
    }

    private async Task<bool> WaitAtAsync(ClusterPeer peer, CommandCall call, CancellationToken ended)
    {
        ReadOnlyMemory<byte> body = RequestWire.Encode(new ForwardedCalls([call], Term: 0, Receipt: null));
        CallResult result = await router
            .CallAsync(peer, call.Slot, CallKind.AwaitItems, body, isRead: true, ended, LongestWait + Pause).ConfigureAwait(false);
        return result is { Outcome: CallOutcome.Answered, Body.IsEmpty: false };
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
