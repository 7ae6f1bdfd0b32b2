using System.Diagnostics.Metrics;
using Gache.Node.Access;
using Gache.Node.Applications;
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
        AddApplications(meter, host);
    }

    private static void AddApplications(Meter meter, RedisHost host)
    {
        meter.CreateObservableGauge("gache.app.memory", () => Measure(static (_, used) => used.Bytes), "By",
            "memory of an application's keys in this shard");
        meter.CreateObservableGauge("gache.app.quota", () => Measure(static (one, _) => one.Options.MaxBytes), "By",
            "an application's memory quota in each shard; 0 for none");
        meter.CreateObservableGauge("gache.app.keys", () => Measure(static (_, used) => used.Keys), null,
            "number of an application's keys in this shard");
        meter.CreateObservableGauge("gache.app.connections", () => Measure(static (_, used) => used.Connections), null,
            "number of an application's connections to this node");
        meter.CreateObservableCounter("gache.app.calls", () => Measure(static (_, used) => used.Calls), null,
            "commands of an application at this node");
        meter.CreateObservableCounter("gache.app.refusals", () => Measure(static (_, used) => used.Refusals), null,
            "commands and logins of an application that were refused for a permission or a limit");
        meter.CreateObservableCounter("gache.app.run_time", () => Measure(static (_, used) => used.Microseconds / 1e6), "s",
            "total time for which an application's commands have run");

        IEnumerable<Measurement<T>> Measure<T>(Func<Application, ApplicationFigures, T> read)
            where T : struct => (host.Access?.Rules?.Document.Applications ?? []).Select(one =>
                new Measurement<T>(read(one, host.Node.Usage.Here(one.Id)), new KeyValuePair<string, object?>("app", one.Name)));
    }
}
