using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Primitives;
using Gache.Replication;
using Gache.Simulation.Calls;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Gache.Simulation.Foreign;

/// <summary>
/// A node that belongs to no shard and only forwards requests. It is restarted again and again, even while the members that it names are
/// down.
/// </summary>
internal sealed class ForwardingNode(World world, SeededRandom random)
{
    private static readonly TimeSpan MostUp = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan MostDown = TimeSpan.FromSeconds(2);

    private readonly MachineClock clock = new(world.Scheduler);
    private PeerMemory peers = new();
    private SimulatedProcess? process;
    private int starts;

    /// <summary>The address of the cluster port.</summary>
    public string ClusterAddress { get; } = "r1:9000";

    /// <summary>The node's part in the cluster; null while the node is down.</summary>
    public ClusterNode? Node { get; private set; }

    /// <summary>True if the node knows a leader to which it can pass requests.</summary>
    public bool IsReady => Node is { Map.HasLeader: true };

    /// <summary>Starts the node, and keeps restarting it until the world is healed.</summary>
    public void Begin()
    {
        Machine named = Start();
        world.Scheduler.After(random.Between(TimeSpan.Zero, MostUp), () =>
        {
            // If its only member has died before it answered, an operator must name another one.
            if (world.IsHealed && (IsReady || !named.IsGone)) return;
            End();
            if (random.Chance(0.5)) peers = new PeerMemory(); // like another data folder
            world.Scheduler.After(random.Between(TimeSpan.Zero, MostDown), Begin);
        });
    }

    /// <summary>Ends the process.</summary>
    public void End()
    {
        process?.Kill();
        Node = null;
    }

    private Machine Start()
    {
        SimulatedProcess started =
            process = new SimulatedProcess(world.Scheduler, $"r1.{++starts}", random.NextUInt64()) { Order = (ulong)starts };
        var time = new ProcessTime(world.Scheduler, clock, started);
        var status = ReplicaStatus.Outside(NodeId.New(random), "it only routes", NodeSizes.Replica.MaxStoreBytes);
        Machine named = random.Pick(world.Machines);
        string[] members = [named.ClusterAddress];
        ILogger logger = world.Trace?.LoggerFor(started.Name) ?? NullLogger.Instance;
        SimulatedCalls calls = world.Network.OpenClusterPort(ClusterAddress, "r1:7000", started);
        ClusterNode node = Node = new ClusterNode(new ClusterNodeOptions
        {
            Status = () => status,
            Replica = static () => null,
            IsFolderEmpty = static () => true,
            Calls = calls,
            Requests = new Nobody(),
            Gossip = (first, wake) => new Gossiper(
                first, new GossipOptions { Node = first.Node, ProcessNonce = started.Nonce, Seeds = members, Wake = wake }, calls, time,
                random.Fork(), peers),
            Members = members,
            ProcessNonce = started.Nonce,
            RoutesOnly = true,
            ApiAddress = "r1:8000",
            ClusterAddress = ClusterAddress,
            Run = run => started.After(TimeSpan.Zero, run),
            Logger = logger,
        });
        calls.Serve(() => node.Identity, node);
        _ = new SimulatedTicker(world.Scheduler, clock, started, ClusterTimes.Tick, () => node.Tick());
        return named;
    }

    private sealed class Nobody : ICallHandler
    {
        public void Handle(
            Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
        {
            // No answer, because nobody sends requests here.
        }
    }
}
