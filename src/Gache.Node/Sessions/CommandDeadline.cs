using System.IO.Pipelines;
using Gache.Commands;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Replication;

namespace Gache.Node.Sessions;

/// <summary>The deadline of a session's running commands. It answers them before their client gives up. See DESIGN.md.</summary>
#pragma warning disable CA1001 // The caller of LimitCalls disposes the token source.
internal sealed class CommandDeadline(SessionHost host, IClientConnection connection, RespWriter reply)
#pragma warning restore CA1001
{
    private readonly Lock gate = new();
    private long startedAt;
    private long progressAt; // the latest start that was no renewal
    private long longUntil; // counts in place of the start while long requests run
    private int longRequests;
    private CallLimit? calls;
    private int armedCommands;
    private bool hasAnswered;
    private Task<FlushResult>? sending; // null if nothing was sent since the deadline was armed

    /// <summary>True from <see cref="Arm"/> until it is disarmed. Only this object may write replies meanwhile.</summary>
    public bool IsArmed => armedCommands > 0;

    /// <summary>The time in which something may still start. It is a little more than the wait for a leader.</summary>
    public TimeSpan LeftToStart => Left(host.Settings.RedisTimeout * 13 / 16);

    /// <summary>True if a call that begins now ends in time by its own timeout, without <see cref="LimitCalls"/>.</summary>
    public bool IsFresh => Left(host.Settings.RedisTimeout / 32) > TimeSpan.Zero;

    /// <summary>True if <see cref="LimitCalls"/> has ended calls since the time was started.</summary>
    public bool HasEndedCalls { get; private set; }

    /// <summary>The address of the client, for the log.</summary>
    public string Client => connection.Address;

    private long CountsFrom => longRequests > 0 ? longUntil : Volatile.Read(ref startedAt);

    private TimeSpan LeftForCalls => Left(host.Settings.RedisTimeout * 29 / 32);

    /// <summary>True if the client has its error, or its calls were ended. No command may get more time then.</summary>
    private bool HasPassed => (IsArmed && hasAnswered) || calls is { IsCancellationRequested: true };

    /// <summary>A client that has left may write newer values meanwhile, so its commands do not wait for a stop.</summary>
    private bool MayRenew => !connection.IsGone && !connection.RequestAborted.IsCancellationRequested
        && host.NowMilliseconds - progressAt < host.Runner.LongTimeout.TotalMilliseconds;

    /// <summary>Returns how long a leader may take for one call. It outlasts <see cref="LimitCalls"/>, but not the deadline.</summary>
    public static TimeSpan CallTimeoutOf(TimeSpan timeout) => timeout * 15 / 16;

    /// <summary>Starts the time. A command that may take any time starts it again whenever it has made progress.</summary>
    public void Start()
    {
        HasEndedCalls = false;
        Volatile.Write(ref startedAt, progressAt = host.NowMilliseconds);
    }

    /// <summary>Returns true if a command may still be sent to a leader.</summary>
    public bool MayStart() => LeftToStart > TimeSpan.Zero;

    /// <summary>Ends calls shortly before the deadline. So a silent leader costs only its own commands their outcome.</summary>
    public CancellationTokenSource LimitCalls()
    {
        lock (gate) return calls = new CallLimit(this, host.Router.Time);
    }

    /// <summary>Starts the time again, because a large command has stopped the shard. Returns false if it is too late for that.</summary>
    public bool TryRenew()
    {
        lock (gate)
        {
            if (HasPassed || !MayRenew) return false;
            startedAt = host.NowMilliseconds;
            calls?.CancelAfter(LeftForCalls);
            return true;
        }
    }

    /// <summary>Lets a command that a stopped shard has refused try again, if it may. Returns any other result as it is.</summary>
    public ShardResult RenewIfBusy(in ShardResult end) =>
        end.Answer.Refusal is { Code: RefusalCode.Busy } && TryRenew() ? end with { HasNewTimeout = true } : end;

    /// <summary>Runs a long request with its own timeout. Later commands, or its try at the next leader, get their whole time.</summary>
    public async Task<ShardResult> RunLongAsync(Func<Task<ShardResult>> run)
    {
        long began = host.NowMilliseconds;
        lock (gate)
        {
            if (HasPassed) return ShardResult.Refused(new Refusal(RefusalCode.DeadlineInQueue, RedisErrors.LateDetail));
            (longRequests, longUntil) = (longRequests + 1, began + (long)host.Runner.LongTimeout.TotalMilliseconds);
            calls?.CancelAfter(LeftForCalls);
        }

        ShardResult end = await run().ConfigureAwait(false);
        lock (gate)
        {
            longRequests--;
            if (HasPassed) return end;

            // A quick refusal belongs to the wait for a leader, which must end.
            bool tookTime = host.NowMilliseconds - began >= host.Settings.RedisTimeout.TotalMilliseconds / 8;
            if (end.Kind == ShardResultKind.Replied) Start();
            else if (tookTime) startedAt = host.NowMilliseconds;
            calls?.CancelAfter(LeftForCalls);
            return tookTime && end.MayGoElsewhere && MayRenew ? end with { HasNewTimeout = true } : RenewIfBusy(end);
        }
    }

    /// <summary>Lets the host's timer answer so many of the next commands if they are late.</summary>
    public void Arm(int commands)
    {
        lock (gate) (armedCommands, hasAnswered) = (commands, false);
        host.StartPolling();
    }

    /// <summary>Disarms the deadline if it has sent nothing. Otherwise it only returns false.</summary>
    public bool TryDisarm()
    {
        lock (gate)
        {
            if (!hasAnswered && sending is null) armedCommands = 0;
            return !IsArmed;
        }
    }

    /// <summary>Disarms the deadline.</summary>
    public void Disarm()
    {
        lock (gate) armedCommands = 0;
    }

    /// <summary>Disarms the deadline, and waits until the client has read what it sent. Returns false if it has answered.</summary>
    public async ValueTask<bool> DisarmAsync()
    {
        Disarm();
        if (sending is not null) await connection.EndFlushAsync(new(sending)).ConfigureAwait(false);
        sending = null;
        return !hasAnswered;
    }

    /// <summary>Sends the replies that are ready, and errors for commands that started by the given time. Any thread may call it.</summary>
    /// <returns>True if commands are running.</returns>
    public bool Poll(RedisSession session, long lateIfStartedBy)
    {
        lock (gate)
        {
            if (!IsArmed) return false;
            if (host.Shard is { Status.IsStopped: true }) TryRenew(); // the outcome of a write may be behind that command in the log
            if (hasAnswered || sending is { IsCompleted: false }) return true; // the client has not read the earlier replies yet
            hasAnswered = CountsFrom <= lateIfStartedBy;
            for (int i = 0; hasAnswered && i < armedCommands; i++) reply.Error(session.LateOutcomeOf(session.Next + i).Error!);
            if (reply.Unflushed > 0) sending = connection.BeginFlushAsync().AsTask();
            return true;
        }
    }

    private TimeSpan Left(TimeSpan limit) =>
        TimeSpan.FromMilliseconds(Math.Max(0, CountsFrom + (long)limit.TotalMilliseconds - host.NowMilliseconds));

    /// <summary>A timer that follows the deadline until it is disposed.</summary>
    private sealed class CallLimit(CommandDeadline owner, TimeProvider time) : CancellationTokenSource(owner.LeftForCalls, time)
    {
        protected override void Dispose(bool disposing)
        {
            lock (owner.gate) (owner.calls, owner.HasEndedCalls) = (null, IsCancellationRequested);
            base.Dispose(disposing);
        }
    }
}
