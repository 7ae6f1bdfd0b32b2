using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Health;
using Gache.Replication.Node;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Alarms;

/// <summary>Collects the alarms of all parts of this node. The log, the pages and the metrics all get them here. See DESIGN.md.</summary>
/// <param name="router">Has the clock, and this node's part in the cluster.</param>
/// <param name="shard">Returns this node's shard; null while it starts.</param>
/// <param name="ofProcess">Returns the alarms that neither the shard nor the cluster raises.</param>
/// <param name="logger">Gets a line when an alarm begins or ends.</param>
internal sealed class NodeAlarms(Router router, Func<IShard?> shard, Func<IEnumerable<Alarm>> ofProcess, ILogger logger) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly AlarmLog log = new(logger, router.Time);
    private readonly VoterAlarms voters = new(router.Time);
    private readonly MajorityLog majority = new(logger, router.Time);
    private ITimer? timer;

    /// <summary>True if the log may have parts of key names.</summary>
    public bool LogsKeys { get; init; }

    /// <summary>Returns true while anybody may read all keys. Otherwise no page has their names: <c>/readyz</c> needs no login.</summary>
    public Func<bool> ShowsKeys { get; init; } = static () => false;

    /// <summary>Logs the present alarms, and from now on all changes, also if nobody asks.</summary>
    public void Start()
    {
        timer = router.Time.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Poll();
    }

    /// <summary>Returns the alarms that are raised now. It logs the changes, so that no page is ahead of the log.</summary>
    public IReadOnlyList<Alarm> Read()
    {
        Alarm[] raised = [.. OfShard(), .. router.Cluster?.Alarms ?? [], .. ofProcess()];
        log.Update(LogsKeys ? Array.ConvertAll(raised, static alarm => alarm.WithKeyDetail()) : raised);
        return ShowsKeys() ? Array.ConvertAll(raised, static alarm => alarm.WithKeyDetail()) : raised;
    }

    /// <inheritdoc/>
    public void Dispose() => timer?.Dispose();

    private void Poll()
    {
        Read();
        if (shard()?.Status is { } status) majority.Update(status);
        timer!.Change(PollInterval, Timeout.InfiniteTimeSpan); // only now, so that slow polls cannot pile up
    }

    private IEnumerable<Alarm> OfShard()
    {
        // A node that only forwards is meant to be in no shard.
        if (shard()?.Status is not { } status || router.Cluster is { RoutesOnly: true }) yield break;
        foreach (Alarm alarm in status.Alarms) yield return alarm;
        IEnumerable<Alarm> more = voters.Of(status, router.Cluster?.View).Concat(shard()?.FindMoreAlarms() ?? []);
        foreach (Alarm alarm in more.DistinctBy(static one => one.Code)) yield return alarm; // both notice that a new shard lacks voters
        if (status is { LeaderCondition: LeaderCondition.RefusesWrites, Role: not ReplicaRole.Leader })
            yield return new Alarm(AlarmCode.LeaderReadOnly, $"the leader at {status.LeaderApi} {status.LeaderCondition.Describe()}");
    }
}
