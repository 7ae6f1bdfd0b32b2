using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Redis.Metrics;
using Gache.Store;

namespace Gache.Redis.Admin;

/// <summary>The counters of INFO since the last CONFIG RESETSTAT. The counters themselves go on, because metrics must not fall.</summary>
/// <param name="counters">Counts the commands and errors of a node, or those of one application at that node.</param>
/// <param name="readTotals">Returns the counters of the section Stats.</param>
internal sealed class InfoStatistics(RedisCounters counters, Func<IEnumerable<(string Name, long Count)>> readTotals)
{
    private static readonly Baseline Start = new([], [], []);

    private volatile Baseline zero = Start;

    /// <summary>The counters since the start.</summary>
    public RedisCounters Counters => counters;

    /// <summary>The counters of the section Stats, by their names. Those of the shard begin again if the node joins anew.</summary>
    public IEnumerable<(string Name, long Count)> Totals => Since(zero.Totals, readTotals());

    /// <summary>The number of error replies by their first word.</summary>
    public IEnumerable<(string Code, long Count)> Errors => Since(zero.Errors, counters.Errors).Where(static one => one.Count > 0);

    /// <summary>The counters of each command that clients have sent.</summary>
    public IEnumerable<(string Name, CommandCounts Counts)> Commands =>
        RedisCommands.All.Select(command => (command.Name, Counts: Of(command))).Where(static one => one.Counts.IsUsed);

    /// <summary>Returns the statistics of a whole node, and lets other nodes reset them.</summary>
    public static InfoStatistics OfNode(RedisHost server)
    {
        var statistics = new InfoStatistics(server.Counters, () => TotalsOf(server));
        server.AllNodes.ReplyTo(NodeQuestion.ResetStatistics, _ =>
        {
            statistics.Reset();
            return default;
        });
        return statistics;
    }

    /// <summary>Answers CONFIG RESETSTAT. It covers the same nodes as SLOWLOG RESET.</summary>
    public static async Task ResetAsync(RedisSession session, RespWriter reply)
    {
        if (session.Login.ErrorOfRoleOrOwner(Rights.Operate) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        session.LogOperation("CONFIG", "RESETSTAT");
        Scope scope = session.Login.Scope;
        NodeQuestion question = scope.IsApplication ? NodeQuestion.ResetApplicationStatistics : NodeQuestion.ResetStatistics;
        await session.Host.AllNodes.AskAsync(question, ScopeWire.Encode(scope), session.TimeForOtherNodes()).ConfigureAwait(false);
        reply.Ok();
    }

    /// <summary>Lets all counters begin at zero.</summary>
    public void Reset() => zero = new Baseline(
        readTotals().ToDictionary(),
        counters.Errors.ToDictionary(),
        RedisCommands.All.Where(command => counters.Of(command).IsUsed).ToDictionary(static command => command.Index, counters.Of));

    private CommandCounts Of(RedisCommand command)
    {
        (CommandCounts before, CommandCounts now) = (zero.Commands.GetValueOrDefault(command.Index), counters.Of(command));
        return new CommandCounts
        {
            Done = now.Done - before.Done,
            Failed = now.Failed - before.Failed,
            Rejected = now.Rejected - before.Rejected,
            Microseconds = now.Microseconds - before.Microseconds,
        };
    }

    private static IEnumerable<(string Name, long Count)> Since(
        Dictionary<string, long> before, IEnumerable<(string Name, long Count)> now) =>
        now.Select(one => (one.Name, Math.Max(0, one.Count - before.GetValueOrDefault(one.Name))));

    private static (string Name, string Reason)[] DeniedKinds =>
        [("auth", "auth"), ("cmd", "command"), ("key", "key"), ("channel", "channel")];

    private static IEnumerable<(string Name, long Count)> TotalsOf(RedisHost server)
    {
        RedisCounters counters = server.Counters;
        yield return ("total_connections_received", server.ServedConnections);
        yield return ("total_commands_processed", counters.Calls);
        yield return ("total_net_input_bytes", counters.BytesIn);
        yield return ("total_net_output_bytes", counters.BytesOut);
        yield return ("expired_keys", server.Shard?.Status.ExpiredKeys ?? 0);
        yield return ("rejected_connections", counters.RefusedConnections);
        yield return ("evicted_keys", server.Shard?.Counters.EvictedKeys ?? 0);
        yield return ("keyspace_hits", server.Lookups.Hits);
        yield return ("keyspace_misses", server.Lookups.Misses);
        foreach ((string name, string reason) in DeniedKinds)
            yield return ($"acl_access_denied_{name}", server.AccessLog?.History.TotalOf(reason) ?? 0);
    }

    private sealed record Baseline(
        Dictionary<string, long> Totals, Dictionary<string, long> Errors, Dictionary<int, CommandCounts> Commands);
}
