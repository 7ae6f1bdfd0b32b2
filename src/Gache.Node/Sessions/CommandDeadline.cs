using System.IO.Pipelines;
using Gache.Commands;

namespace Gache.Node.Sessions;

/// <summary>The deadline of a session's running commands. It answers them before their client gives up. See DESIGN.md.</summary>
internal sealed class CommandDeadline(SessionHost host, IClientConnection connection, RespWriter reply)
{
    private readonly Lock gate = new();
    private long startedAt;
    private int armedCommands;
    private bool hasAnswered;
    private Task<FlushResult>? sending; // null if nothing was sent since the deadline was armed

    /// <summary>True from <see cref="Arm"/> until it is disarmed. Only this object may write replies meanwhile.</summary>
    public bool IsArmed => armedCommands > 0;

    /// <summary>The time in which something may still start. It is a little more than the wait for a leader.</summary>
    public TimeSpan LeftToStart => Left(host.Settings.RedisTimeout * 13 / 16);

    /// <summary>Returns how long a leader may take for one call. It outlasts <see cref="LimitCalls"/>, but not the deadline.</summary>
    public static TimeSpan CallTimeoutOf(TimeSpan timeout) => timeout * 15 / 16;

    /// <summary>Starts the time. A command that may take any time starts it again whenever it has made progress.</summary>
    public void Start() => Volatile.Write(ref startedAt, host.NowMilliseconds);

    /// <summary>Returns true if a command may still be sent to a leader.</summary>
    public bool MayStart() => LeftToStart > TimeSpan.Zero;

    /// <summary>Ends calls shortly before the deadline. So a silent leader costs only its own commands their outcome.</summary>
    public CancellationTokenSource LimitCalls() => new(Left(host.Settings.RedisTimeout * 29 / 32), host.Router.Time);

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
            if (hasAnswered || sending is { IsCompleted: false }) return true; // the client has not read the earlier replies yet
            hasAnswered = Volatile.Read(ref startedAt) <= lateIfStartedBy;
            for (int i = 0; hasAnswered && i < armedCommands; i++) reply.Error(session.LateOutcomeOf(session.Next + i).Error!);
            if (reply.Unflushed > 0) sending = connection.BeginFlushAsync().AsTask();
            return true;
        }
    }

    private TimeSpan Left(TimeSpan limit) =>
        TimeSpan.FromMilliseconds(Math.Max(0, startedAt + (long)limit.TotalMilliseconds - host.NowMilliseconds));
}
