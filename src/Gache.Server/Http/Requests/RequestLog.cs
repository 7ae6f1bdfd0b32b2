using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Replication.Node;
using Gache.Server.Http.Access;
using Gache.Server.Metrics;

namespace Gache.Server.Http.Requests;

/// <summary>Counts answers, and writes log lines about requests: about all of them if that is configured, and about slow ones.</summary>
/// <remarks>For a request that is not logged this costs only two readings of a coarse clock.</remarks>
/// <param name="timer">Decides which requests are logged.</param>
/// <param name="counters">Counts the answers.</param>
/// <param name="shard">Returns the shard, or null while there is none.</param>
/// <param name="log">Takes the lines.</param>
/// <param name="access">Returns the log of refusals and changes of rights; null while everybody may do everything.</param>
internal sealed partial class RequestLog(
    RequestTimer timer, HttpCounters counters, Func<IShard?> shard, ILogger log, Func<AccessLog?> access)
{
    /// <summary>Counts an answered request, and logs it if that is due.</summary>
    /// <param name="context">The request.</param>
    /// <param name="began">The value of <see cref="RequestTimer.Now"/> when it arrived.</param>
    public void Ended(HttpContext context, long began)
    {
        bool isOfKeeper = access() is not null && RawTarget.Of(context).StartsWith(AccessKeeper.Target, StringComparison.Ordinal);
        if (isOfKeeper && ForwardedHop.CountOf(context) > 0) return; // other nodes' keepers ask several times a second
        counters.Count(context.Request.Method, context.Response.StatusCode);
        long took = timer.Now - began;
        if (access() is { } lines) Audit(context, lines);
        if (timer.LogsAll) LogAccess(context, took);
        if (timer.IsSlow(took)) LogIfSlow(context, took);
    }

    /// <summary>Returns the microseconds of a request without those that its client spent itself, or asked to wait.</summary>
    public static long WithoutWaits(HttpContext context, long took)
    {
        took -= RequestTime.Of(context, RequestTime.Spent.ByClient) * 1_000;
        if (context.Features.Get<WaitTime>() is { } wait) took -= (long)wait.Asked.TotalMicroseconds;
        return Math.Max(0, took);
    }

    /// <summary>Finds the stage that a slow request most likely waited for.</summary>
    /// <param name="context">The answered request.</param>
    /// <param name="shard">The shard of this node, or null.</param>
    /// <param name="elapsed">How long the request took.</param>
    /// <param name="time">The clock of the stages' timestamps.</param>
    public static SlowStage StageOf(HttpContext context, IShard? shard, TimeSpan elapsed, TimeProvider time)
    {
        TimeSpan forwarded = TimeSpan.FromMilliseconds(RequestTime.Of(context, RequestTime.Spent.Forwarded));
        TimeSpan finding = TimeSpan.FromMilliseconds(RequestTime.Of(context, RequestTime.Spent.FindingOwner));
        if (forwarded >= elapsed / 2) return new("forward", forwarded);
        if (finding >= elapsed / 2) return new("owner", finding);
        if (!IsOfReplica(Target.Parse(RawTarget.Of(context)).Path)) return new("other", elapsed);
        if (SlowStage.InReplica(shard, elapsed, time) is { } stage) return stage;

        bool isRead = context.Request.Method == HttpMethods.Get || context.Request.Method == HttpMethods.Head;
        return new(
            context.Response.StatusCode == StatusCodes.Status503ServiceUnavailable ? "leader" : isRead ? "confirm" : "other", elapsed);
    }

    private static bool IsOfReplica(ReadOnlySpan<char> path) =>
        path.StartsWith("/key", StringComparison.Ordinal) || path is "/batch" or "/txn";

    /// <summary>Records refusals and audited requests. Only the node that the client asked does this.</summary>
    private void Audit(HttpContext context, AccessLog lines)
    {
        if (ForwardedHop.CountOf(context) > 0) return;
        int status = context.Response.StatusCode;
        bool isRefused = status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden;
        ConnectionLogin login = ConnectionLogin.Of(context);
        if (!(isRefused ? lines.CountRefusal(status) : login.IsAudited)) return;
        string address = context.Connection.RemoteIpAddress?.ToString() ?? "unknown";
        string target = RequestName.Of(RawTarget.Of(context), timer.Keys);
        lines.Write(login.Grant, address, context.Request.Method, target, status, isRefused, login.Tried);
    }

    private void LogAccess(HttpContext context, long took)
    {
        if (!log.IsEnabled(LogLevel.Information)) return;
        string name = RequestName.Of(RawTarget.Of(context), timer.Keys);
        if (access() is null) LogRequest(log, context.Request.Method, name, context.Response.StatusCode, took / 1_000.0);
        else
        {
            string user = ConnectionLogin.UserOf(context);
            LogRequestOf(log, context.Request.Method, name, context.Response.StatusCode, took / 1_000.0, user);
        }
    }

    private void LogIfSlow(HttpContext context, long took)
    {
        took = WithoutWaits(context, took);

        // A join waits for a new shard and for other joins, and no client waits for it. The joining node warns if that lasts.
        ReadOnlySpan<char> path = Target.Parse(RawTarget.Of(context)).Path;
        if (!timer.IsSlow(took) || path is "/join" or "/join/folder") return;

        // The first probes of a starting node wait for its code to load.
        if (path is "/readyz" && context.Response.StatusCode == StatusCodes.Status503ServiceUnavailable) return;
        if (!timer.CountSlow(out string others) || !log.IsEnabled(LogLevel.Warning)) return;

        SlowStage stage = StageOf(context, shard(), TimeSpan.FromMicroseconds(took), TimeProvider.System);
        string name = RequestName.Of(RawTarget.Of(context), timer.Keys);
        long stageTook = (long)stage.Took.TotalMilliseconds;
        LogSlow(log, context.Request.Method, name, took / 1_000, context.Response.StatusCode, stage.Name, stageTook, others);
    }

    [LoggerMessage(EventId = 403, Level = LogLevel.Information, Message = "{Method} {Target} {Status} {Milliseconds:0.###} ms")]
    private static partial void LogRequest(ILogger log, string method, string target, int status, double milliseconds);

    [LoggerMessage(EventId = 407, Level = LogLevel.Information, Message = "{Method} {Target} {Status} {Milliseconds:0.###} ms, for {User}")]
    private static partial void LogRequestOf(ILogger log, string method, string target, int status, double milliseconds, string user);

    [LoggerMessage(EventId = 404, Level = LogLevel.Warning,
        Message = "slow: {Method} {Target} took {Milliseconds} ms and was answered {Status}; slowest stage: {Stage}, "
            + "{StageMilliseconds} ms{Others}")]
    private static partial void LogSlow(
        ILogger log, string method, string target, long milliseconds, int status, string stage, long stageMilliseconds, string others);
}

/// <summary>
/// Names a request in log lines. The name is the path, short and printable, without the query. It shows only as much of a key as is
/// allowed.
/// </summary>
internal static class RequestName
{
    /// <summary>Returns the name for a raw target.</summary>
    public static string Of(string rawTarget, LoggedKeys keys)
    {
        ReadOnlySpan<char> path = Target.Parse(rawTarget).Path;
        if (RedisPath.Of(path) is { } route) return route; // the path may hold keys and values
        if (!path.StartsWith(Dispatcher.KeyPrefix, StringComparison.Ordinal)) return KeyNames.Printable(path);
        ReadOnlySpan<char> key = path[Dispatcher.KeyPrefix.Length..];
        return string.Concat(Dispatcher.KeyPrefix, keys switch
        {
            LoggedKeys.Prefix => KeyNames.Printable(key),
            LoggedKeys.Hash => HashOf(key),
            _ => "*",
        });
    }

    private static string HashOf(ReadOnlySpan<char> rawKey) =>
        KeyPath.Check(rawKey, out KeyPath key) is null ? KeyNames.Of(key.ToArray(), LoggedKeys.Hash) : "malformed";
}
