using Gache.Commands;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Replication.Requests;
using Gache.Replication.Waiting;

namespace Gache.Node.Commands.Blocked;

/// <summary>The states of a <see cref="BlockedCommand"/>.</summary>
internal enum BlockedState
{
    /// <summary>No try has looked at the keys yet. So this one runs even if the timeout has passed.</summary>
    FirstTry,

    /// <summary>The keys have items, but they are due to older commands. Those get one wake-up, and the first try is repeated.</summary>
    InLine,

    /// <summary>The last try has found nothing, or was refused. No try is under way, so the command can end without an effect.</summary>
    Waiting,

    /// <summary>The wait has ended, and the command tries again.</summary>
    NextTry,

    /// <summary>The operation has its result, unless the client had left before the first try.</summary>
    Done,
}

/// <summary>The timeout of a blocking command, and its place in line. Both count from before its first try.</summary>
/// <param name="TimeoutMilliseconds">How long it may wait; 0 for ever.</param>
/// <param name="Began">The timestamp from which the timeout counts.</param>
/// <param name="Arrival">See <see cref="CallOptions.Arrival"/>.</param>
internal readonly record struct BlockingStart(long TimeoutMilliseconds, long Began, long Arrival);

/// <summary>A blocking command at its client's node. It tries, waits at the leader, and tries again. See ../DESIGN.md.</summary>
/// <remarks>The timeout ends only a wait, never a try. A try that commits after the client got a null would lose its item.</remarks>
/// <param name="calls">Takes tries and waits to the leader.</param>
/// <param name="own">This node's shard.</param>
/// <param name="operation">A single command whose row has <see cref="CommandRow.Blocking"/>. It may have had its first try.</param>
/// <param name="start">The command's timeout and its place in line.</param>
internal sealed class BlockedCommand(BlockedCalls calls, IShard own, CommandOperation operation, BlockingStart start)
{
    private readonly int slot = operation.Slot;
    private readonly bool isRead = operation.IsRead;
    private readonly CallerThread? caller = CallerThread.Current;
    private Invocation command = operation.Command;
    private RespArgs? pinning = operation.Command.Row.Blocking!.PinnedBy?.Invoke(operation.Command.Args);
    private bool wasEmpty; // a try has found the keys empty
    private ItemWaitEnd lastWait;

    /// <summary>Cancelled when the client has gone. No try begins then.</summary>
    public CancellationToken Gone { get; init; }

    /// <summary>Returns true as soon as the client was unblocked. That ends the waiting as the timeout does.</summary>
    public Func<bool>? IsUnblocked { get; init; }

    /// <summary>Cancelled a moment after the client was unblocked.</summary>
    public CancellationToken Unblocking { get; init; }

    /// <summary>Returns true while the client's machine does not answer. No try follows a wait meanwhile.</summary>
    public Func<bool>? IsAway { get; init; }

    /// <summary>Called with each state that follows the first one.</summary>
    public Action<BlockedState>? Entered { get; init; }

    /// <summary>The present state.</summary>
    public BlockedState State { get; private set; }

    private bool IsCalledOff => Gone.IsCancellationRequested || IsUnblocked?.Invoke() is true;

    private ShardResult Nothing => new(ShardResultKind.Replied, Value: Replies.NullArray(operation.Options.IsVersion3));

    /// <summary>Tries the command until it finds something, fails, or its time is over.</summary>
    public async Task RunAsync()
    {
        using var late = new LateTries(calls.Time, Gone);
        bool hasTried = operation.IsDone; // on the shortcut
        if (Gone.IsCancellationRequested && !hasTried) State = BlockedState.Done;
        while (State != BlockedState.Done)
        {
            State = State is BlockedState.FirstTry or BlockedState.NextTry
                ? await TryAsync(late.Token).ConfigureAwait(false)
                : await WaitAsync().ConfigureAwait(false);
            Entered?.Invoke(State);
        }

        // An earlier report could arrive late, and end a later wake-up of this command.
        if (lastWait == ItemWaitEnd.WokenInAnyOrder && isRead) calls.Reports.Add(own, slot, start.Arrival);
    }

    private bool Stays() => !Gone.IsCancellationRequested;

    private bool MayGoOn() => !IsCalledOff && LeftUpTo(BlockedCalls.LongestWait) > TimeSpan.Zero;

    private TimeSpan LeftUpTo(TimeSpan most)
    {
        if (start.TimeoutMilliseconds == 0) return most;
        double left = Math.Ceiling(start.TimeoutMilliseconds - calls.Time.GetElapsedTime(start.Began).TotalMilliseconds);
        return TimeSpan.FromMilliseconds(Math.Clamp(left, 0, most.TotalMilliseconds));
    }

    private async ValueTask<BlockedState> TryAsync(CancellationToken late)
    {
        if (pinning is { } args) await PinAsync(args).ConfigureAwait(false);
        if (pinning is null && !operation.IsDone) await SendAsync(late).ConfigureAwait(false); // unless the shortcut has tried
        if (!operation.IsDone || operation.IsRefusedForNow) return BlockedState.Waiting;
        if (operation.Error is { } error)
        {
            // As in Redis, a value of another type that comes during the wait does not end it.
            if (!wasEmpty || lastWait != ItemWaitEnd.NotWoken || error.Code is not "WRONGTYPE") return BlockedState.Done;
            operation.End(Nothing);
        }

        if (operation.Result.Kind == ShardResultKind.MustQueue) return BlockedState.InLine;
        if (!Replies.IsNull(operation.Result.Value.Span)) return BlockedState.Done;
        wasEmpty = true;
        return BlockedState.Waiting;
    }

    /// <summary>Replaces arguments that mean "from now on" by their present values. So no entry is missed between two tries.</summary>
    private async Task PinAsync(RespArgs args)
    {
        operation.Retry(new([command with { Row = CommandTable.Find(args.Span(0))!, Args = args }]) { Options = operation.Options });
        await SendAsync(Gone).ConfigureAwait(false);
        if (!operation.IsDone || operation.Error is not null) return;
        (command, pinning) = (command with { Args = Replies.ToArgs(operation.Result.Value) }, null);
        operation.Retry(new([command]) { Options = operation.Options });
    }

    private Task SendAsync(CancellationToken late) => State == BlockedState.FirstTry
        ? calls.TryAsync(own, operation, Stays, calls.LeaderTimeout, [Gone], late)
        : calls.TryAsync(own, operation, MayGoOn, LeftUpTo(BlockedCalls.LongestWait), [Gone, Unblocking], late);

    private async ValueTask<BlockedState> WaitAsync()
    {
        bool isInLine = State == BlockedState.InLine;
        var nextTry = new CommandCall([command], operation.Call is { Watched: [_, ..] watched } ? [.. watched] : null)
        {
            Options = operation.Options with { Arrival = start.Arrival },
        };
        TimeSpan most = LeftUpTo(isInLine ? BlockedCalls.Pause : PollInterval());
        CancellationToken[] ends = [Gone, Unblocking, operation.Permit.Ended];
        lastWait = MayGoOn()
            ? await calls.WaitAsync(own, operation, nextTry, most, caller, ends).ConfigureAwait(false)
            : ItemWaitEnd.NotWoken;
        while (MayGoOn() && IsAway?.Invoke() is true)
            await Task.Delay(BlockedCalls.Pause, calls.Time, CancellationToken.None).ConfigureAwait(false);

        if (isInLine ? !IsCalledOff : MayGoOn())
        {
            operation.Retry(nextTry);
            operation.MayBeHeld = lastWait != ItemWaitEnd.WokenInAnyOrder;
            return isInLine ? BlockedState.FirstTry : BlockedState.NextTry;
        }

        // If every try was refused, the client gets the last refusal. A null would say that the keys were empty.
        if (isInLine || wasEmpty || !operation.IsDone) operation.End(Nothing);
        return BlockedState.Done;
    }

    private TimeSpan PollInterval() => command.Row.Blocking!.PollIntervalOf?.Invoke(command.Args) is { } milliseconds
        ? TimeSpan.FromMilliseconds(Math.Min(milliseconds, BlockedCalls.LongestWait.TotalMilliseconds))
        : BlockedCalls.LongestWait;
}
