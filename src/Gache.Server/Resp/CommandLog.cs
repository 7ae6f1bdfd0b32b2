using Gache.Node.Clients;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Resp;

/// <summary>Writes log lines about commands: about all of them if that is configured, and about slow ones.</summary>
internal sealed partial class CommandLog(NodeParts node)
{
    private readonly RequestTimer timer = node.Timer;
    private readonly ILogger log = node.Log;

    /// <summary>Returns the start time of a command.</summary>
    public long Begin() => timer.Now;

    /// <summary>Returns the microseconds since a start time.</summary>
    public long Since(long began) => timer.Now - began;

    /// <summary>Returns true if a command that took so many microseconds is slow.</summary>
    public bool IsSlow(long took) => timer.IsSlow(took);

    /// <summary>Returns true if a command that took so many microseconds must be logged, because all are, or because it was slow.</summary>
    public bool IsDue(long took) => timer.LogsAll || IsSlow(took);

    /// <summary>Logs a command. Call it if <see cref="IsDue"/> says so.</summary>
    /// <param name="command">The name of the command.</param>
    /// <param name="key">Its first key; empty if it has none.</param>
    /// <param name="error">The error that was the reply; null if it was none.</param>
    /// <param name="took">How long it took, in microseconds.</param>
    /// <param name="user">The user who sent it; null on a node without the cluster's key.</param>
    public void CommandEnded(string command, ReadOnlySpan<byte> key, string? error, long took, string? user)
    {
        string name = key.IsEmpty ? "-" : KeyNames.Of(key, timer.Keys);
        string result = error is null ? "ok" : error.Split(' ', 2)[0];
        if (timer.LogsAll && log.IsEnabled(LogLevel.Information))
        {
            if (user is null) LogCommand(log, command, name, result, took / 1_000.0);
            else LogCommandOf(log, command, name, result, took / 1_000.0, user);
        }

        if (!timer.IsSlow(took) || !timer.CountSlow(out string others) || !log.IsEnabled(LogLevel.Warning)) return;
        SlowStage stage = SlowStage.OfKeys(node.Shard, TimeSpan.FromMicroseconds(took), TimeProvider.System);
        LogSlowCommand(log, command, name, took / 1_000, result, stage.Name, (long)stage.Took.TotalMilliseconds, others);
    }

    [LoggerMessage(EventId = 408, Level = LogLevel.Information, Message = "redis {Command} {Key} {Result} {Milliseconds:0.###} ms")]
    private static partial void LogCommand(ILogger log, string command, string key, string result, double milliseconds);

    [LoggerMessage(EventId = 409, Level = LogLevel.Information,
        Message = "redis {Command} {Key} {Result} {Milliseconds:0.###} ms, for {User}")]
    private static partial void LogCommandOf(ILogger log, string command, string key, string result, double milliseconds, string user);

    [LoggerMessage(EventId = 416, Level = LogLevel.Warning,
        Message = "slow: redis {Command} {Key} took {Milliseconds} ms and was answered {Result}; "
            + "slowest stage: {Stage}, {StageMilliseconds} ms{Others}")]
    private static partial void LogSlowCommand(
        ILogger log, string command, string key, long milliseconds, string result, string stage, long stageMilliseconds, string others);
}
