using System.Diagnostics.Metrics;
using Gache.Node.Access;
using Gache.Node.Commands;

namespace Gache.Redis.Metrics;

/// <summary>Names the metrics about Redis clients.</summary>
internal static class RedisMetrics
{
    /// <summary>Lets a meter show the counters of the API port's host.</summary>
    public static void AddTo(Meter meter, RedisHost host)
    {
        meter.CreateObservableCounter("gache.redis.commands", host.Counters.Read, null, "Redis commands by name and result");
        meter.CreateObservableCounter("gache.redis.command_time", host.Counters.ReadSeconds, "s",
            "total time spent on Redis commands, by command name");
        meter.CreateObservableCounter("gache.redis.refusals", host.Refusals.Read, null,
            "Redis commands that failed with an error specific to gache, by kind");
        ShardStops stops = host.Node.Commands.Stops;
        meter.CreateObservableCounter("gache.redis.stops", () => stops.Count, null, "commands that blocked the shard for over a second");
        meter.CreateObservableCounter("gache.redis.stopped", () => stops.Time.TotalSeconds, "s",
            "total time for which long commands blocked the shard");
        meter.CreateObservableGauge("gache.redis.connections", () => host.Sessions.Count, null, "number of open Redis connections");
        meter.CreateObservableGauge("gache.redis.blocked_clients", () => host.BlockedClients, null,
            "connections that wait in a blocking command, such as BLPOP");
        meter.CreateObservableGauge(
            "gache.redis.waiting_clients",
            () => host.Sessions.Count(static one => one.Value.Turns.IsWaiting || one.Value.Connection.WaitsForMemory),
            null, "connections whose next command waits for its turn or for memory");
        meter.CreateObservableGauge(
            "gache.redis.second_password_clients",
            () => host.Sessions.Count(static one => one.Value.Login.Password == PasswordLine.Second),
            null, "connections that logged in with the second password in --requirepass-file");
    }
}
