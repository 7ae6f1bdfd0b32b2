using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Peers;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Commands;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>
/// Two nodes that gossip in one thread, with a clock that the test moves. One is a member of a shard. The other only routes, and knows the
/// member's address.
/// </summary>
internal sealed class TwoNodes
{
    private readonly HandClock clock = new();
    private readonly Dictionary<string, ClusterNode> nodes = [];
    private readonly ShardId[] succeeds;

    /// <param name="second">The status of the second node. The default is a node that only routes.</param>
    /// <param name="succeeds">The lost shards that the first node's shard has replaced.</param>
    public TwoNodes(ReplicaStatus? second = null, params ShardId[] succeeds)
    {
        this.succeeds = succeeds;
        ReplicaStatus outside = MemoryShard.Leading() with { Node = new NodeId(8), Shard = default, Cluster = default, Role = ReplicaRole.Outside, AppliedIndex = 0, MayServe = false };
        RouterStatus = second ?? outside;
        Member = Add("member:9001", () => MemberStatus, "router:9001");
        Router = Add("router:9001", () => RouterStatus, "member:9001");
    }

    public ReplicaStatus MemberStatus { get; set; } = MemoryShard.Leading();

    public ReplicaStatus RouterStatus { get; }

    /// <summary>Whether neither node reaches the other.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>The lost shards that the second node's shard has also replaced, as it has heard.</summary>
    public List<ShardId> HeardSucceeded { get; } = [];

    /// <summary>The fault of both disks; null while they work.</summary>
    public IOException? DiskFault { get; set; }

    /// <summary>The faults with which a node has asked to be ended.</summary>
    public List<IOException> Failures { get; } = [];

    public ClusterNode Member { get; }

    public ClusterNode Router { get; }

    /// <summary>Advances the time until a condition is true.</summary>
    public void Until(string what, Func<bool> isSo)
    {
        for (int ticks = 0; !isSo(); ticks++)
        {
            Assert.True(ticks < 1_000, $"timed out waiting until {what}");
            clock.Pass(ClusterTimes.Tick);
            Member.Tick();
            Router.Tick();
        }
    }

    private ClusterNode Add(string address, Func<ReplicaStatus> status, string seed)
    {
        var calls = new Calls(this, status);
        var node = new ClusterNode(new ClusterNodeOptions
        {
            Status = () => status() with { FeatureLevel = FeatureLevels.Latest },
            Replica = () => null,
            IsFolderEmpty = () => false,
            Calls = calls,
            Requests = new Nothing(),
            Fail = Failures.Add,
            Gossip = (first, wake) => DiskFault is { } fault ? throw fault : new Gossiper(
                first, new GossipOptions { Node = first.Node, ProcessNonce = 1, Seeds = [seed], Wake = wake }, calls, clock, new Random(1), new NoPeers()),
            Succeeds = () => address == "member:9001" ? succeeds : HeardSucceeded,
            HeardSucceeded = HeardSucceeded.Add,
            RoutesOnly = address == "router:9001" && status().Shard.IsNone,
            ApiAddress = address.Replace(":9001", ":8001", StringComparison.Ordinal),
            ClusterAddress = address,
            Logger = NullLogger.Instance,
        });
        nodes[address] = node;
        return node;
    }

    private sealed class Calls(TwoNodes world, Func<ReplicaStatus> own) : ICalls
    {
        public void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            if (!world.IsCutOff && world.nodes.TryGetValue(address, out ClusterNode? to))
                to.Handle(new Caller(own().Node, own().Cluster, 1), kind, body, answer => done(new CallResult(CallOutcome.Answered, answer, "")), CancellationToken.None);
            else
                done(new CallResult(CallOutcome.NotSent, default, "nobody is there"));
        }
    }

    internal sealed class Nothing : ICallHandler
    {
        public void Handle(
            Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
        {
            // Nothing is forwarded here.
        }
    }

    internal sealed class NoPeers : IPeerStore
    {
        public ulong ReadGeneration() => 0;

        public void SaveGeneration(ulong generation)
        {
            // The nodes never restart here.
        }

        public IReadOnlyList<SavedPeer> ReadPeers() => [];

        public void SavePeers(IReadOnlyList<SavedPeer> peers)
        {
            // The nodes never restart here.
        }

        public ClusterId ReadCluster() => default;

        public IReadOnlyList<string> ReadMembers() => [];

        public void SaveCluster(ClusterId cluster, IReadOnlyList<string> members)
        {
            // The nodes never restart here.
        }
    }
}
