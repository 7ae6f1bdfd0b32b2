using System.Text;
using Gache.Commands;
using Gache.Node.Top;

namespace Gache.Redis.Metrics;

/// <summary>Tells <see cref="NodeTop"/> about the connections and commands of Redis clients.</summary>
internal static class RedisSampling
{
    private const int MaxSlowEntries = 1_024; // that all nodes together send (P10)

    /// <summary>Lets reports see the connections and the slow log of a server.</summary>
    public static void Attach(NodeTop top, RedisHost server)
    {
        top.Connections.Add(scope => server.Sessions.Where(one => scope.Includes(one.Value.Scope))
            .Select(static one => new TopRow(LabelOf(one.Value), new TopFigures(Count: 1, Blocked: one.Value.Blocked is null ? 0 : 1))));
        top.ReadSlowLog = async scope =>
        {
            int count = Math.Clamp(MaxSlowEntries / (server.AllNodes.Others().Count() + 1), 1, MaxSlowEntries / 8);
            return Condense(await SlowLog.NewestAsync(server.AllNodes, scope, count).ConfigureAwait(false));
        };
    }

    /// <summary>Keeps the slowest call of each command and minute. Otherwise one frequent command would hide the others.</summary>
    public static TopSlowCall[] Condense(IEnumerable<SlowCommand> entries) =>
    [
        .. entries.Select(Shorten).OrderByDescending(static call => (call.UnixSeconds / 60, call.Microseconds))
            .DistinctBy(static call => (call.UnixSeconds / 60, call.Command)),
    ];

    /// <summary>Counts a command that was answered. The keys of a queued one count when its transaction runs.</summary>
    public static void Count(
        RequestSample sample, RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long took)
    {
        RespError? error = outcome.Error;
        string name = command?.Name ?? MissingCommands.FindInRedis(error?.Command?.ToUpperInvariant() ?? "") ?? "other";
        sample.CountRequest(name, LabelOf(session), took, session.RunMicroseconds);
        sample.CountApplication(session.Scope, session.RunMicroseconds);
        if (error is { Code: not ("MOVED" or "ASK") }) sample.CountError(ErrorLabel.Of(name, error), session.Scope);
        bool isTurnedAway = error is { Code: "MOVED" or "NOAUTH" or "NOPERM" }, isQueued = session.Queue is not null || outcome.IsQueued;
        if (command is not null && !isQueued && !isTurnedAway) sample.CountKeys(session.Database, command, args);
    }

    private static byte[] LabelOf(RedisSession session) =>
        session.Details.Label.With(session.Login.User, session.Details.Name, session.Details.Library);

    private static TopSlowCall Shorten(SlowCommand entry) => new(
        entry.UnixSeconds, entry.Microseconds, Encoding.ASCII.GetString(entry.Words[0]).ToUpperInvariant(),
        [.. entry.Words.Skip(1).SelectMany(static word => word.Prepend((byte)' ')).Skip(1).Take(TopSlowCall.MaxArgumentBytes)],
        $"{entry.Address} {entry.ClientName}".TrimEnd());
}
