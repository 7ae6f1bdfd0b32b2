using Gache.Lifecycle;
using Gache.Log;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Simulation.Files;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Cluster.Tests.Founding;

/// <summary>A shard of one replica, which leads. It has a disk in memory and runs in one thread.</summary>
internal sealed class LoneReplica : ITransport, IBackground
{
    private static readonly LogOptions LogSizes = new()
    {
        SegmentSize = 48 << 10, ZeroAhead = 8 << 10, MaxBatchBytes = 16 << 10, MaxEntryBytes = 8 << 10, MaxConfigurationBytes = 8 << 10, MaxBatchEntries = 64,
    };

    private readonly ReplicaStart start;

    /// <summary>Founds the shard. Replicas with the same first command belong to the same shard.</summary>
    /// <param name="firstCommand">The first command of its log.</param>
    /// <param name="node">Its node id. The default is always the same id.</param>
    /// <param name="maxStoreBytes">The limit of its memory.</param>
    /// <param name="handOver">Runs the work that a step hands to other threads. Null runs it at once.</param>
    /// <param name="shard">Its shard id. The default is always the same id.</param>
    /// <param name="level">The feature level at which the shard begins.</param>
    /// <param name="logSizes">The limits of its log. The default takes only small entries.</param>
    public LoneReplica(
        byte[]? firstCommand = null, NodeId node = default, long maxStoreBytes = 1L << 30, Action<Action>? handOver = null,
        ShardId shard = default, uint level = FeatureLevels.Latest, LogOptions? logSizes = null)
    {
        logSizes ??= LogSizes;
        var random = new Random(1);
        var disk = new SimulatedFileSystem(random);
        var data = new DataFolder(disk, "/data");
        var first = NodeId.New(random);
        var same = ShardId.New(random);
        var who = new FolderIdentity(node.IsNone ? first : node, shard.IsNone ? same : shard, ClusterId.New(random));
        var alone = new Configuration([new Member(who.Node, "raft:1", "api:1")], [who.Node]);
        ReplicaStart.Found(disk, data, who, alone, firstCommand, logSizes, random, level);
        start = ReplicaStart.Open(disk, data, who, logSizes, new RaftOptions(), random);
        var time = new SkippingTime();
        Replica = new Replica(new ReplicaParts
        {
            Identity = new PeerIdentity(who.Node, who.Shard, who.Cluster, 1, "raft:1", "api:1"), Core = start.Core, Log = start.Log, Submit = start.Log.Submit,
            Store = start.Store, Snapshots = start.Snapshots, SnapshotBytes = start.SnapshotBytes, Transport = this, Background = this,
            Time = time, FreeDiskBytes = () => long.MaxValue / 2,
            Logger = NullLogger.Instance, Options = new ReplicaOptions { MaxStoreBytes = maxStoreBytes }, HandOver = handOver ?? (static run => run()), End = how => throw new InvalidOperationException(how.Detail),
        });
        for (int tick = 0; tick < 1_000 && !(start.Core.Role == Role.Leader && start.Core.HasCommittedInTerm); tick++)
        {
            time.Skipped += ReplicaOptions.Tick; // a new leader waits before it commits
            Replica.Tick();
            Work();
        }

        for (int tick = 0; tick < 20; tick++) Replica.Tick(); // until it publishes its status
    }

    public Replica Replica { get; }

    /// <summary>Proposes a command, and completes the work until it is applied.</summary>
    public void Apply(byte[] command)
    {
        Task<WriteAnswer> answer = Replica.WriteAsync(command).AsTask();
        Work();
        Assert.Null(answer.Result.Refusal);
    }

    /// <summary>Completes the work that waits for the disk.</summary>
    public void Work()
    {
        while (start.Log.TryTake(out LogBatch batch))
        {
            start.Log.Write(batch);
            Replica.LogCompleted(start.Log.Sync(batch));
        }
    }

    public void Run(Action work) => work();

    public void Send(PeerMessage message)
    {
        // There are no other members.
    }

    public void SetPeers(IReadOnlyCollection<PeerAddress> peers)
    {
        // There are no other members.
    }

    public void SetIdentity(PeerIdentity identity)
    {
        // Its identity never changes.
    }

    public Task<PeerIdentity?> ProbeAsync(string raftAddress) => Task.FromResult<PeerIdentity?>(null);

    public void Dispose()
    {
        // It holds no connections.
    }

    private sealed class SkippingTime : TimeProvider
    {
        public TimeSpan Skipped { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Skipped.TotalSeconds * TimestampFrequency);
    }
}
