using System.Collections.Concurrent;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Requests;
using Gache.Redis.Metrics;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Redis.Admin;

/// <summary>Keeps the figures of INFO for each application that uses this node, and gathers them from all nodes (P13).</summary>
/// <remarks>An application sees one server. Its keys may be in another shard, and only a leader counts their evictions.</remarks>
internal sealed class ApplicationStatistics
{
    /// <summary>Libraries send INFO when they connect, so a silent node must not delay it for long.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentDictionary<Scope, Entry> entries = [];
    private readonly RedisHost host;

    /// <summary>Creates the object, and replies to other nodes from now on.</summary>
    public ApplicationStatistics(RedisHost host)
    {
        this.host = host;
        host.AllNodes.ReplyLaterTo(NodeQuestion.ReadApplicationStatistics, async body =>
            ScopeWire.Read(body) is { IsApplication: true } scope
                ? ReportOf(scope, await CountKeysAsync(scope).ConfigureAwait(false)).Encode()
                : default);
        host.AllNodes.ReplyTo(NodeQuestion.ResetApplicationStatistics, body =>
        {
            if (ScopeWire.Read(body) is not { IsApplication: true } scope) return default;
            Entry entry = EntryOf(scope);
            entry.Statistics.Reset();
            entry.LastReplies = [];
            return default;
        });
    }

    /// <summary>Returns the counters of an application's commands at this node.</summary>
    public RedisCounters CountersOf(Scope application) => EntryOf(application).Statistics.Counters;

    /// <summary>Returns the figures of this node and its shard, for an INFO that cannot wait.</summary>
    public ApplicationReport Here(Scope application) => ReportOf(application, size: null);

    /// <summary>Returns the figures of all nodes. A silent node counts with its last reply, so that no counter falls.</summary>
    public async Task<ApplicationReport> GatherAsync(Scope application, TimeSpan timeLeft)
    {
        Entry entry = EntryOf(application);
        NodeReply[] last = entry.LastReplies;
        NodeReply[] replies = await host.AllNodes.AskAsync(
            NodeQuestion.ReadApplicationStatistics, ScopeWire.Encode(application), timeLeft < LongestWait ? timeLeft : LongestWait)
            .ConfigureAwait(false);
        await host.Router.Yield(); // this thread reads from a peer
        replies = [.. replies.Select(one => one.Fault is null ? one : last.FirstOrDefault(old => old.Node == one.Node, one))];
        entry.LastReplies = replies;
        return ApplicationReport.Sum([.. replies.Select(static one => ApplicationReport.Parse(one.Body.Span)).OfType<ApplicationReport>()]);
    }

    private Entry EntryOf(Scope application) =>
        entries.GetOrAdd(application, static (scope, own) => new(new(new RedisCounters(), () => own.TotalsOf(scope))), this);

    /// <summary>Returns an application's present size; null if the store is busy. The status may lack the last writes.</summary>
    private async Task<ApplicationSize?> CountKeysAsync(Scope application)
    {
        if (host.Shard is not { Status: { IsStopped: false, IsLent: false } } own) return null;
        var counting = own.InspectOwnAsync(Grant.Forwarded, (store, _) => store.SizeOf(application));
        if (!counting.IsCompleted)
        {
            Task waiting = counting.WaitAsync(LongestWait / 2, host.Router.Time);
            await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await host.Router.Yield(); // the replica needs its thread
        }

        return counting.IsCompleted ? (await counting.ConfigureAwait(false)).Seen : null;
    }

    private ApplicationReport ReportOf(Scope application, ApplicationSize? size)
    {
        (InfoStatistics statistics, ReplicaStatus? status) = (EntryOf(application).Statistics, host.Shard?.Status);
        size ??= status?.Applications.GetValueOrDefault(application.Application);
        return new ApplicationReport
        {
            Shard = status?.Shard.Value ?? 0,
            AppliedIndex = status?.AppliedIndex ?? 0,
            Bytes = size?.Bytes ?? 0,
            Databases = [.. size?.Databases ?? []],
            Totals = [.. statistics.Totals, ("instantaneous_ops_per_sec", statistics.Counters.CallsPerSecond(host.UptimeMilliseconds))],
            Errors = [.. statistics.Errors],
            Commands = [.. statistics.Commands],
        };
    }

    private IEnumerable<(string Name, long Count)> TotalsOf(Scope application)
    {
        ApplicationCounters own = host.Node.Usage.CountersOf(application.Application);
        ApplicationTraffic traffic = host.Node.Usage.TrafficHere(application);
        yield return ("total_connections_received", own.Totals.Logins);
        yield return ("total_commands_processed", own.Figures.Calls);
        yield return ("total_net_input_bytes", traffic.BytesIn);
        yield return ("total_net_output_bytes", traffic.BytesOut);
        yield return (ApplicationReport.ExpiredKeys, traffic.ExpiredKeys);
        yield return ("rejected_connections", own.Totals.Rejections);
        yield return ("evicted_keys", traffic.EvictedKeys);
        yield return ("keyspace_hits", traffic.Hits);
        yield return ("keyspace_misses", traffic.Misses);
        yield return ("total_error_replies", own.Totals.Errors);
    }

    private sealed class Entry(InfoStatistics statistics)
    {
        public InfoStatistics Statistics => statistics;

        public NodeReply[] LastReplies { get; set; } = [];
    }
}
