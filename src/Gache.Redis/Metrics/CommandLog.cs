using System.Net;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Wiring;
using Gache.Redis.Acl;
using Microsoft.Extensions.Logging;

namespace Gache.Redis.Metrics;

/// <summary>Writes log lines about commands: about all of them if that is configured, and about slow ones.</summary>
internal sealed partial class CommandLog(NodeParts node)
{
    private readonly RequestTimer timer = node.Timer;
    private readonly ILogger log = node.Log;

    /// <summary>Logs a command that took so many microseconds, if the options say so or if its client lacked a right.</summary>
    public void Ended(RedisSession session, RedisCommand? command, in RespArgs args, RespError? error, long took)
    {
        (AccessLog? access, string name) = (node.AccessLog, command?.Name ?? "other");
        session.Login.Identify(out Grant grant);
        if (grant.IsAnonymous) access?.CountAnonymous();
        if (timer.LogsAll || timer.IsSlow(took))
            Write(name, KeyOf(command, args), error, took, user: access is null ? null : AccessLog.NameOf(grant));

        if (error is not { Code: "NOAUTH" or "WRONGPASS" or "NOPERM" }) return;
        int status = (int)(error.Code is "NOPERM" ? HttpStatusCode.Forbidden : HttpStatusCode.Unauthorized);
        string? tried = error.Code is "WRONGPASS" ? node.Logins.NameInLog(command?.LoginOf?.Invoke(args)?.Name) : null;
        if (command is not null && error.Code is not "NOAUTH") AclLog.Add(session, command, error, tried);
        access?.Refused(grant, tried, session.Details.Address, name, KeyOf(command, args), status);
    }

    private static ReadOnlySpan<byte> KeyOf(RedisCommand? command, in RespArgs args) =>
        command is not null && command.Takes(args.Count) && command.Keys.In(args) is { Count: > 0 } keys ? args.Span(keys.First) : [];

    private void Write(string command, ReadOnlySpan<byte> key, RespError? error, long took, string? user)
    {
        string name = key.IsEmpty ? "-" : KeyNames.Of(key, timer.Keys);
        string result = error is null ? "ok" : RespError.CodeOf(error.Text).ToString();
        if (timer.LogsAll && log.IsEnabled(LogLevel.Information))
        {
            if (user is null) LogCommand(log, command, name, result, took / 1_000.0);
            else LogCommandOf(log, command, name, result, took / 1_000.0, user);
        }

        if (!timer.IsSlow(took) || !timer.CountSlow(out string others) || !log.IsEnabled(LogLevel.Warning)) return;
        SlowStage stage = SlowStage.OfKeys(node.Shard, TimeSpan.FromMicroseconds(took), node.Router.Time);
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
