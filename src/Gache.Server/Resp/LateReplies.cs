using System.IO.Pipelines;
using Gache.Commands;
using Gache.Node.Commands;

namespace Gache.Server.Resp;

/// <summary>
/// Looks after the client while its commands are running: sends it the replies that are ready, and answers the commands with an error before the
/// client's own timeout ends. A client that gives up first would repeat them, or not know which of them had no answer.
/// </summary>
/// <remarks>
/// The commands continue, and the connection waits for their end before it begins the next ones. So the commands keep their order. Only the
/// late replies are dropped.
/// </remarks>
/// <param name="reply">Writes the errors.</param>
/// <param name="output">Sends them.</param>
/// <param name="wait">Waits until the client has read what was sent, and disconnects a client that reads nothing.</param>
internal sealed class LateReplies(RespWriter reply, PipeWriter output, Func<ValueTask<FlushResult>, ValueTask> wait)
{
    private const string Unknown = $"{RedisErrors.Unknown} (the node did not answer in time)";
    private const string UnknownCondition = RedisErrors.BeforeUnknownCondition + Unknown;
    private const string NothingDone = "TRYAGAIN the node did not answer in time; nothing was changed";

    private readonly Lock gate = new();
    private readonly List<string> errors = [];
    private long since; // 0 while no command is running
    private bool isGiven;
    private Task<FlushResult>? sending; // null if nothing was sent since the commands began

    /// <summary>Adds a command that is about to be carried out.</summary>
    /// <param name="command">The command.</param>
    /// <param name="args">Its words.</param>
    /// <param name="mayChange">True if it may change keys, so that its outcome is unknown when it takes too long.</param>
    public void Add(RedisCommand command, in RespArgs args, bool mayChange) =>
        errors.Add(!mayChange ? NothingDone : command.HasCondition?.Invoke(args) is true ? UnknownCondition : Unknown);

    /// <summary>Adds a command that gets this error anyway.</summary>
    public void Add(string error) => errors.Add(error);

    /// <summary>Records that the added commands are running. Until <see cref="EndAsync"/>, only this object may write replies.</summary>
    public void Begin()
    {
        lock (gate) (since, isGiven) = (Environment.TickCount64, false);
    }

    /// <summary>Starts the time of the running command again, because it has made progress and may take any time.</summary>
    public void Renew()
    {
        lock (gate) since = Environment.TickCount64;
    }

    /// <summary>Does <see cref="EndAsync"/> if nothing was sent while the commands ran. Otherwise it only returns false.</summary>
    public bool TryEnd()
    {
        lock (gate)
        {
            if (isGiven || sending is not null) return false;
            since = 0;
            errors.Clear();
            return true;
        }
    }

    /// <summary>Records that they have ended.</summary>
    /// <returns>False if the client has already got its replies.</returns>
    public ValueTask<bool> EndAsync()
    {
        Task<FlushResult>? sent;
        lock (gate)
        {
            since = 0;
            errors.Clear();
            (sent, sending) = (sending, null);
        }

        return sent is null ? new(!isGiven) : WaitAsync(sent);

        async ValueTask<bool> WaitAsync(Task<FlushResult> flush)
        {
            await wait(new ValueTask<FlushResult>(flush)).ConfigureAwait(false);
            return !isGiven;
        }
    }

    /// <summary>Sends the replies that are ready, and the errors if the commands began before the given time.</summary>
    /// <returns>True if commands are running.</returns>
    public bool Look(long latest)
    {
        lock (gate)
        {
            if (since == 0) return false;
            if (isGiven || sending is { IsCompleted: false }) return true; // the client has not read the earlier replies yet
            if (since <= latest)
            {
                isGiven = true;
                foreach (string error in errors) reply.Error(error);
            }

            if (reply.Unflushed == 0) return true;
            reply.Flushed();
            sending = output.FlushAsync().AsTask();
            return true;
        }
    }
}
