using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Runtime.InteropServices;
using Gache.Cluster.Calls;
using Gache.Log;
using Gache.Node.Alarms;
using Gache.Replication;
using Gache.Replication.Health;
using Gache.Replication.Node;
using Gache.Replication.Transport;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Metrics;

/// <summary>The metrics of this node. Each one is read from existing state when somebody asks for it (docs/observing.md lists them).</summary>
/// <remarks>A metric that etcd also has gets etcd's name with our prefix, so that etcd's users can keep their habits and alerts.</remarks>
internal sealed class NodeMetrics
{
    private readonly Meter meter;
    private readonly Func<IShard?> shard;
    private readonly Func<ClusterFigures?> cluster;
    private readonly NodeAlarms alarms;

    /// <summary>Registers the metrics. Those of the replica and of the cluster appear once there is one.</summary>
    public NodeMetrics(Meter meter, string version, ServerParts node, Func<ClusterFigures?> cluster, HttpCounters http)
    {
        (this.meter, shard, this.cluster, alarms) = (meter, () => node.Shard, cluster, node.Alarms);
        KeyValuePair<string, object?>[] build = [new("version", version), new("runtime", RuntimeInformation.FrameworkDescription), new("architecture", RuntimeInformation.ProcessArchitecture.ToString())];
        meter.CreateObservableGauge("gache.build_info", () => new Measurement<long>(1, build), null,
            "always 1; the labels give the version, runtime and architecture");
        meter.CreateObservableGauge<long>(
            "gache.server.failures_tolerated", () => node.FailuresTolerated is { } count ? [new Measurement<long>(count)] : [], null,
            "how many more machines can fail while every shard keeps its quorum");
        meter.CreateObservableGauge(
            "gache.backup.last_timestamp", () => node.Live.Values.LastBackupSeconds, "s",
            "time at which the last complete backup of the cluster finished; 0 if there is no backup");
        meter.CreateObservableGauge(
            "gache.archive.last_timestamp", () => OldestSecond(node.Live.Archives.Select(static archive => archive.Date)), "s",
            "time of the archive's newest restore point; with several archives, the earliest of these times. "
            + "0 if the cluster has no archive");
        meter.CreateObservableGauge(
            "gache.archive.snapshot_timestamp", () => OldestSecond(node.Live.Archives.Select(static archive => archive.SnapshotDate)), "s",
            "time of the oldest snapshot that a restore of an archive's latest state would load; 0 if unknown");
        AddServer();
        AddRaft();
        AddDisk();
        AddNetwork();
        AddStore();
        AddCluster();
        AddHttp(http);
        AddWatches(http.Watches);
        ProcessMetrics.AddTo(meter);
    }

    /// <summary>Returns the histograms. They are not instruments of the meter (see <see cref="HistogramText"/>).</summary>
    public IEnumerable<NamedHistogram> Histograms()
    {
        if (shard() is not { } ready) yield break;
        if (ready.LogCounters is { } log) yield return new("gache_disk_wal_fsync_duration_seconds", "duration of an fsync of the log", log.Syncs);
        if (ready.Stages is not { } stages) yield break;
        yield return new("gache_server_queue_duration_seconds",
            "time that the oldest write of a batch waited in the queue before it was proposed to Raft", stages.Queue);
        yield return new("gache_server_replicate_duration_seconds",
            "time from proposing a batch of writes until a majority had confirmed it on disk", stages.Replicate);
        yield return new("gache_server_apply_duration_seconds", "time to apply committed entries, up to 4096 at once", stages.Apply);
        yield return new("gache_server_answer_duration_seconds",
            "time from the end of the apply stage until the clients of a batch were answered", stages.Answer);
        yield return new("gache_server_write_duration_seconds",
            "total write latency: from the arrival of the oldest write of a batch until its clients were answered", stages.Write);
    }

    private static long OldestSecond(IEnumerable<ulong> dates) =>
        (long)dates.Where(static date => date != 0).DefaultIfEmpty().Min() / 1_000;

    private IEnumerable<Measurement<long>> MeasureAlarms()
    {
        if (shard() is null) yield break;
        HashSet<AlarmCode> raised = [.. alarms.Read().Select(static alarm => alarm.Code)];
        foreach (AlarmCode code in Enum.GetValues<AlarmCode>())
            yield return new Measurement<long>(raised.Contains(code) ? 1 : 0, new KeyValuePair<string, object?>("code", code.Name()));
    }

    private void AddServer()
    {
        Gauge("gache.server.has_leader",
            "1 if this node had contact with a leader within the last election timeout", status => status.IsLeaderHeard ? 1 : 0);
        Gauge("gache.server.leader_serves", "1 if the shard has a leader that executes writes. If the value is 0, /readyz gives the reason",
            status => status is { IsLeaderHeard: true, LeaderCondition: LeaderCondition.Serves } ? 1 : 0);
        Gauge("gache.server.is_leader", "1 if this node leads its shard", status => status.Role == ReplicaRole.Leader ? 1 : 0);
        Gauge("gache.server.is_lent", "1 while this follower runs long reads, and forwards other reads", status => status.IsLent ? 1 : 0);
        Gauge("gache.server.is_learner",
            "1 if this node is a learner (a non-voting member)", status => status.Role == ReplicaRole.Learner ? 1 : 0);
        Gauge("gache.server.is_spare", "1 if this node is a spare", status => status.Own is { IsSpare: true } ? 1 : 0);
        Gauge("gache.server.may_serve",
            "1 if this node is allowed to serve requests for keys, otherwise 0", status => status.MayServe ? 1 : 0);
        Gauge("gache.server.alarms", "number of this node's alarms that need action; /readyz lists them",
            _ => alarms.Read().Count(static alarm => AlarmCodes.NeedsAction(alarm.Code.Name())));
        meter.CreateObservableGauge("gache.server.alarm", MeasureAlarms, null, "1 while an alarm with this code is raised");
        Counter("gache.server.leader_changes_seen", "leader changes that this node has seen", counters => counters.LeaderChanges);
        Counter("gache.server.elections_won", "elections that this node has won", counters => counters.ElectionsWon);
        Counter("gache.server.commands_across_slots", "cross-slot commands that this node executed as the leader",
            counters => counters.CommandsAcrossSlots);
        Counter("gache.store.evicted_keys", "keys that this node evicted as the leader", counters => counters.EvictedKeys);
        Counter("gache.server.slow_leader_handovers", "leadership transfers that this node started because it was a slow leader",
            counters => counters.SlowLeaderHandovers);
        Counter("gache.server.proposals", "commands that this node proposed as the leader", counters => counters.Proposals);
        Counter("gache.server.entries_applied", "entries applied", counters => counters.Applied);
        Counter("gache.server.reads", "reads served, linearizable and stale", counters => counters.Reads);
        Counter("gache.server.read_rounds",
            "quorum round trips made to confirm linearizable reads", counters => counters.ReadRounds);
        Counter("gache.server.long_reads", "long reads that this node has run as a follower", counters => counters.LongReads);
        Counter("gache.server.leased_reads", "reads served under a lease, without a round trip", counters => counters.LeasedReads);
        Counter("gache.server.lease_stalls", "commits that waited 5 ms or more for a follower's lease", counters => counters.LeaseStalls);
        Gauge("gache.server.requests_pending", "requests that are queued in this node's Raft replica", status => status.QueuedRequests);
        Gauge("gache.server.requests_waiting", "requests that wait for a condition or a revision; at most 4,096", status => status.WaitingRequests);
        Counter("gache.server.requests_refused",
            "requests that this node's Raft replica refused, for any reason", counters => counters.Refusals);
    }

    private void AddRaft()
    {
        Gauge("gache.raft.term", "current Raft term of this node", status => (long)status.Term);
        Gauge("gache.raft.members", "members in the shard's current Raft configuration", status => status.Members.Count);
        Gauge("gache.raft.size",
            "number of voters that automatic repairs maintain in the shard", status => status.Size);
        Gauge("gache.raft.members_missing", "members that have not responded for a minute; only the leader reports this", status => status.Members.Count(member => member.IsMissing));
        Gauge("gache.raft.commit_index",
            "index of the last log entry that this node knows to be committed", status => (long)status.CommitIndex);
        Gauge("gache.raft.applied_index", "index of the last applied log entry", status => (long)status.AppliedIndex);
        Gauge("gache.raft.first_index", "index of the first entry in the log", status => (long)status.FirstIndex);
        Gauge("gache.raft.last_index", "index of the last entry in the log", status => (long)status.LastIndex);
        Gauge("gache.raft.durable_index",
            "index of the last log entry that this node has written to disk with fsync", status => (long)status.DurableIndex);
        Gauge("gache.raft.snapshot_index", "index of the last snapshot", status => (long)status.SnapshotIndex);
        meter.CreateObservableGauge("gache.raft.member_lag", Lags, null,
            "replication lag of a member, in log entries; only the leader reports the lag of other members");
        Counter("gache.raft.messages_received", "Raft messages received from other members", counters => counters.MessagesReceived);
        Counter("gache.raft.messages_sent", "Raft messages sent to other members", counters => counters.MessagesSent);
    }

    private void AddDisk()
    {
        Counter("gache.disk.wal_batches", "batches of entries submitted to the write-ahead log", counters => counters.LogWrites);
        meter.CreateObservableCounter("gache.disk.wal_entries", () => MeasureLog(log => log.Entries), null, "entries written to the log");
        meter.CreateObservableCounter("gache.disk.wal_write", () => MeasureLog(log => log.Bytes), "By", "bytes of records written to the log");
        meter.CreateObservableGauge("gache.disk.wal_unsynced_age", () => MeasureLog(log => log.OldestUnsyncedAge.TotalSeconds), "s", "how long the oldest pending write has waited for fsync");
        Gauge("gache.disk.damaged_files",
            "damaged files found in the data directory since the node started", status => status.DamagedFiles);
        Gauge("gache.past.kept_bytes", "disk space used only for the history of --keep-log", status => status.PastBytes);
        Gauge(
            "gache.past.earliest_timestamp_seconds", "this node's oldest restore point for --as-of; 0 if there is none",
            status => (long)status.EarliestDate / 1_000);
        Counter("gache.snapshot.taken", "snapshots taken", counters => counters.SnapshotsTaken);
        Counter("gache.snapshot.sent", "snapshots sent to followers", counters => counters.SnapshotsSent);
        Counter("gache.snapshot.installed", "snapshots installed from a leader", counters => counters.SnapshotsInstalled);
    }

    private void AddNetwork()
    {
        meter.CreateObservableGauge("gache.network.active_peers", () => MeasurePeers(peers => peers.ConnectedPeers), null, "members with an open raft connection");
        meter.CreateObservableGauge("gache.network.old_key_connections", () => MeasurePeers(peers => peers.OldKeyConnections), null,
            "open raft connections that still use an older cluster key");
        Peers("gache.network.peer_sent", "By", "bytes sent over the raft port", peers => peers.BytesSent);
        Peers("gache.network.peer_received", "By", "bytes received over the raft port", peers => peers.BytesReceived);
        Peers("gache.network.peer_sent_failures", null, "messages dropped because a member was not connected or its queue was full", peers => peers.MessagesDropped);
        Peers("gache.network.peer_dials", null, "attempts to connect to a member", peers => peers.Dials);
        Peers("gache.network.peer_refusals", null, "raft connections that this node or its peer refused", peers => peers.Refusals);
        Peers("gache.network.peer_bad_frames", null, "connections closed because of malformed data", peers => peers.BadFrames);
    }

    private void AddStore()
    {
        Gauge("gache.store.keys", "keys", status => status.KeyCount);
        meter.CreateObservableGauge("gache.store.database_keys", KeysByDatabase, null, "keys by database");
        Gauge("gache.store.size", "size of the stored data", status => status.StoreBytes, "By");
        Gauge("gache.store.limit", "current limit for the stored data", status => status.MaxStoreBytes, "By");
        Gauge("gache.store.overflow_size", "data that may be on disk", status => status.Paging.OverflowBytes, "By");
        Gauge("gache.store.cold_size", "data that is only on disk", status => status.Paging.ColdBytes, "By");
        Gauge("gache.store.resident_size", "memory used by the stored data", status => status.Paging.ResidentBytes, "By");
        Gauge("gache.store.pinned_size", "memory that cannot go to disk", status => status.Paging.PinnedBytes, "By");
        Gauge("gache.store.memory_limit", "memory for the stored data", status => status.MaxMemoryBytes, "By");
        Gauge("gache.store.scratch_size", "files of the data on disk", status => status.Paging.FileBytes, "By");
        meter.CreateObservableCounter(
            "gache.store.disk_reads", () => Measure(ready => ready.Status.Paging.DiskReads), null, "reads of data on disk");
        meter.CreateObservableCounter(
            "gache.store.disk_waits", () => Measure(ready => ready.Status.Paging.DiskWaits), null, "commands that waited for such a read");
        meter.CreateObservableGauge(
            "gache.store.hit_percent", () => Measure(ready => (long)(100 * ready.Status.Paging.HitRatio)), null,
            "share of the recent commands that did not wait for the disk");
        Gauge("gache.store.index_size", "memory used by search indexes", status => status.IndexBytes, "By");
        Gauge("gache.store.index_limit", "current memory limit for search indexes", status => status.MaxIndexBytes, "By");
        Gauge("gache.store.idempotency_answers", "idempotency records, kept for writes "
            + "with an Idempotency-Key", status => status.KeptAnswers);
        Gauge("gache.store.idempotency_limit", "current limit on the number of idempotency records", status => status.MaxKeptAnswers);
        Gauge("gache.store.revision", "the store's revision", status => (long)status.Revision);
    }

    private void AddCluster()
    {
        meter.CreateObservableGauge("gache.gossip.nodes", Nodes, null, "cluster nodes that this node knows through gossip");
        Cluster("gache.gossip.exchanges", null, "gossip exchanges started", figures => figures.Gossip.Exchanges);
        Cluster("gache.gossip.pushes", null, "gossip pushes sent", figures => figures.Gossip.Pushes);
        Cluster("gache.gossip.failures", null, "gossip calls that got no answer", figures => figures.Gossip.Failures);
        Cluster("gache.gossip.ignored", null,
            "gossip messages ignored because they were malformed, or came from another cluster or version",
            figures => figures.Gossip.Ignored);
        Cluster("gache.gossip.sent", "By", "bytes of gossip sent", figures => figures.Gossip.BytesSent);
        Cluster("gache.gossip.received", "By", "bytes of gossip received", figures => figures.Gossip.BytesReceived);
        Cluster("gache.cluster.sent", "By", "bytes sent over the cluster port", figures => figures.Calls.BytesOut);
        Cluster("gache.cluster.received", "By", "bytes received over the cluster port", figures => figures.Calls.BytesIn);
        Cluster("gache.cluster.refused_requests", null, "requests over the cluster port that were refused because a limit was reached", figures => figures.Calls.RefusedRequests);
        Cluster("gache.cluster.refused_connections", null,
            "cluster port connections that this node or its peer refused", figures => figures.Calls.RefusedConnections);
        Cluster("gache.cluster.forwards_sent", null,
            "client requests that this node forwarded to other nodes", figures => figures.Calls.Sent(CallKind.Forward));
        Cluster("gache.cluster.forwards_answered", null,
            "answers that this node received to client requests that it forwarded", figures => figures.Calls.Answered(CallKind.Forward));
        Cluster("gache.cluster.forwards_served", null,
            "client requests that other nodes forwarded to this node, and that this node answered",
            figures => figures.Calls.Served(CallKind.Forward));
        ClusterGauge("gache.cluster.warnings", "number of slot alarms that need action; /readyz lists them", figures => figures.Warnings);
        ClusterGauge("gache.slots.unassigned", "slots without a known owner", figures => figures.SlotsUnassigned);
        ClusterGauge("gache.slots.unreachable", "slots whose shard has no known live leader", figures => figures.SlotsUnreachable);
        ClusterGauge("gache.slots.under_way", "slots that this node is moving to other shards", figures => figures.SlotsUnderWay);
        Cluster("gache.slots.moved", null, "slots that this node moved to other shards", figures => figures.SlotsMoved);
    }

    private void AddHttp(HttpCounters http)
    {
        meter.CreateObservableCounter("gache.http.answers", http.Read, null, "HTTP responses by method and status");
        meter.CreateObservableGauge("gache.http.connections", () => http.Connections, null, "open connections on the API port");
        meter.CreateObservableCounter("gache.http.slow_requests", () => http.SlowRequests, null, "requests that took longer than --slow-request");
    }

    private void AddWatches(WatchCounters watches)
    {
        meter.CreateObservableGauge("gache.watchers", () => watches.Open, null, "watches that are open; at most 10,000");
        meter.CreateObservableCounter("gache.watch.events", () => watches.Events, null, "change events sent to watchers");
        meter.CreateObservableCounter("gache.watch.cut_off", () => watches.CutOff, null, "watches closed because their clients read too slowly");
    }

    private void Gauge(string name, string words, Func<ReplicaStatus, long> read, string? unit = null) =>
        meter.CreateObservableGauge(name, () => Measure(ready => read(ready.Status)), unit, words);

    private void Counter(string name, string words, Func<ReplicaCounters, long> read) =>
        meter.CreateObservableCounter(name, () => Measure(ready => read(ready.Counters)), null, words);

    private void Peers(string name, string? unit, string words, Func<TransportCounters, long> read) =>
        meter.CreateObservableCounter(name, () => MeasurePeers(read), unit, words);

    private void Cluster(string name, string? unit, string words, Func<ClusterFigures, long> read) =>
        meter.CreateObservableCounter(name, () => MeasureCluster(read), unit, words);

    private void ClusterGauge(string name, string words, Func<ClusterFigures, long> read) =>
        meter.CreateObservableGauge(name, () => MeasureCluster(read), null, words);

    private Measurement<long>[] Measure(Func<IShard, long> read) => shard() is { } ready ? [new Measurement<long>(read(ready))] : [];

    private Measurement<T>[] MeasureLog<T>(Func<LogWriterCounters, T> read)
        where T : struct => shard()?.LogCounters is { } log ? [new Measurement<T>(read(log))] : [];

    private Measurement<long>[] MeasurePeers(Func<TransportCounters, long> read) => shard()?.Peers is { } peers ? [new Measurement<long>(read(peers))] : [];

    private Measurement<long>[] MeasureCluster(Func<ClusterFigures, long> read) => cluster() is { } figures ? [new Measurement<long>(read(figures))] : [];

    private Measurement<long>[] Nodes() => cluster() is { } figures
        ? [new(figures.CountNodes(isAlive: true), new KeyValuePair<string, object?>("state", "alive")), new(figures.CountNodes(isAlive: false), new KeyValuePair<string, object?>("state", "unreachable"))]
        : [];

    private IEnumerable<Measurement<long>> KeysByDatabase() => shard()?.Status.Databases.DefaultIfEmpty()
        .Select(static size => new Measurement<long>(size.Keys, new KeyValuePair<string, object?>("db", size.Database))) ?? [];

    private IEnumerable<Measurement<long>> Lags()
    {
        foreach (MemberStatus member in shard()?.Status.Members ?? [])
        {
            if (member.LagEntries is { } lag)
                yield return new Measurement<long>((long)lag, new KeyValuePair<string, object?>("member", member.ApiAddress));
        }
    }
}

/// <summary>The metrics of the process.</summary>
internal static class ProcessMetrics
{
    private const string OpenFilesFolder = "/proc/self/fd"; // exists only on Linux

    /// <summary>Registers the metrics.</summary>
    public static void AddTo(Meter meter)
    {
        meter.CreateObservableCounter("gache.process.cpu", () => Environment.CpuUsage.TotalTime.TotalSeconds, "s", "processor time used");
        meter.CreateObservableGauge("gache.process.resident_memory", () => Environment.WorkingSet, "By", "resident memory");
        meter.CreateObservableGauge("gache.process.start_time", StartTime, "s", "start time of the process, in seconds since 1970");
        meter.CreateObservableGauge("gache.process.open_fds", OpenFiles, null, "open files and sockets");
        meter.CreateObservableGauge("gache.process.threads", () => ThreadPool.ThreadCount, null, "threads in the thread pool");
        meter.CreateObservableGauge("gache.process.gc_heap", () => GC.GetTotalMemory(false), "By", "memory on the garbage-collected heap");
        meter.CreateObservableCounter("gache.process.gc_collections", () => (long)GC.CollectionCount(0), null, "garbage collections, of all generations");
        meter.CreateObservableCounter("gache.process.gc_pause", () => GC.GetTotalPauseDuration().TotalSeconds, "s", "total time of GC pauses");
    }

    private static double StartTime()
    {
        using var self = Process.GetCurrentProcess();
        return (self.StartTime.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds;
    }

    private static Measurement<long>[] OpenFiles() =>
        Directory.Exists(OpenFilesFolder) ? [new Measurement<long>(Directory.EnumerateFileSystemEntries(OpenFilesFolder).Count())] : [];
}
