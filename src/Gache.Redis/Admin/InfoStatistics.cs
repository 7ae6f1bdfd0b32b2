using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Redis.Metrics;

namespace Gache.Redis.Admin;

/// <summary>The counters of INFO since the last CONFIG RESETSTAT. The counters themselves go on, because metrics must not fall.</summary>
internal sealed class InfoStatistics
{
    private readonly RedisHost server;
    private volatile Baseline zero = new([], [], []);

    /// <summary>Lets other nodes reset the statistics of a server.</summary>
    public InfoStatistics(RedisHost server)
    {
        this.server = server;
        server.AllNodes.ReplyTo(NodeQuestion.ResetStatistics, _ =>
        {
            zero = new Baseline(
                ReadTotals().ToDictionary(),
                server.Counters.Errors.ToDictionary(),
                RedisCommands.All.ToDictionary(static command => command.Index, server.Counters.Of));
            return default;
        });
    }

    /// <summary>The counters of the section Stats, by their names. Those of the shard begin again if the node joins anew.</summary>
    public IEnumerable<(string Name, long Count)> Totals => Since(zero.Totals, ReadTotals());

    /// <summary>The number of error replies by their first word.</summary>
    public IEnumerable<(string Code, long Count)> Errors => Since(zero.Errors, server.Counters.Errors).Where(static one => one.Count > 0);

    /// <summary>Answers CONFIG RESETSTAT. It covers the same nodes as SLOWLOG RESET.</summary>
    public static async Task ResetAsync(RedisSession session, RespWriter reply)
    {
        if (session.Login.ErrorOfRole(Rights.Operate) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        session.LogOperation("CONFIG", "RESETSTAT");
        await session.Host.AllNodes.AskAsync(NodeQuestion.ResetStatistics, default, session.TimeForOtherNodes()).ConfigureAwait(false);
        reply.Ok();
    }

    /// <summary>Returns the counters of a command.</summary>
    public CommandCounts Of(RedisCommand command)
    {
        (CommandCounts before, CommandCounts now) = (zero.Commands.GetValueOrDefault(command.Index), server.Counters.Of(command));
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

    private IEnumerable<(string Name, long Count)> ReadTotals()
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
