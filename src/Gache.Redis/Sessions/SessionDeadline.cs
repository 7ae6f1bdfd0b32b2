using System.IO.Pipelines;
using Gache.Commands;
using Gache.Node.Commands;
using Gache.Node.Commands.FlowControl;
using Gache.Redis.Transactions;

namespace Gache.Redis.Sessions;

/// <summary>Answers a session's late commands before their client gives up. See DESIGN.md.</summary>
internal sealed class SessionDeadline(RedisSession session, RedisHost host, IClientConnection connection, RespWriter reply)
    : CommandDeadline(host.Settings, host.Runner, host.Router.Time, host.Node.Runtime.NowMilliseconds)
{
    private int armedCommands;
    private bool hasAnswered;
    private Task<FlushResult>? sending; // null if nothing was sent since the deadline was armed

    /// <summary>True from <see cref="Arm"/> until it is disarmed. Only this object may write replies meanwhile.</summary>
    public bool IsArmed => armedCommands > 0;

    /// <inheritdoc/>
    public override string Client => session.Details.Address;

    /// <inheritdoc/>
    public override ClientTurns Turns => session.Turns;

    /// <inheritdoc/>
    public override long HeldReplyBytes => session.ReplyMemory.Bytes;

    /// <inheritdoc/>
    public override bool HasClientLeft => connection.HasLeft;

    /// <inheritdoc/>
    protected override bool HasAnswered => IsArmed && hasAnswered;

    /// <inheritdoc/>
    public override bool FreeReplyMemory()
    {
        host.FreeReplyMemory();
        return host.Answers.Taken - Turns.Gates.HeldByRetries > host.Answers.LimitBytes / 4; // the largest reply fits into the rest
    }

    /// <summary>Lets the host's timer answer so many of the next commands if they are late.</summary>
    public void Arm(int commands)
    {
        lock (Gate) (armedCommands, hasAnswered) = (commands, false);
        host.StartPolling();
    }

    /// <summary>Disarms the deadline if it has sent nothing. Otherwise it only returns false.</summary>
    public bool TryDisarm()
    {
        lock (Gate)
        {
            if (!hasAnswered && sending is null) armedCommands = 0;
            return !IsArmed;
        }
    }

    /// <summary>Disarms the deadline.</summary>
    public void Disarm()
    {
        lock (Gate) armedCommands = 0;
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
    /// <returns>True if commands are running, or wait for their turn.</returns>
    public bool Poll(long lateIfStartedBy)
    {
        bool waitsForTurn = Turns.Poll(RedisHost.PollInterval, session.IsEnding);
        lock (Gate)
        {
            if (!IsArmed) return waitsForTurn;
            if (host.Shard is { Status.IsStopped: true }) TryRenew(); // the outcome of a write may be behind that command in the log
            if (IsSearching) TryRenew();
            if (hasAnswered || sending is { IsCompleted: false }) return true; // the client has not read the earlier replies yet
            hasAnswered = CountsFrom <= lateIfStartedBy;
            for (int at = session.Next; hasAnswered && at < session.Next + armedCommands; at++)
            {
                if (session.LateOutcomeOf(at).Error is { } error) reply.Error(error);
                else WholeTransaction.WriteConfirmation(session, at);
            }

            if (reply.Unflushed > 0) sending = connection.BeginFlushAsync().AsTask();
            return true;
        }
    }
}
