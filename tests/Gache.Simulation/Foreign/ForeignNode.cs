using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Gache.Simulation.Calls;
using Gache.Simulation.Clock;
using Gache.Store.Slots;

namespace Gache.Simulation.Foreign;

/// <summary>A node of another cluster that leads a shard with all slots, and gossips. It has no faults.</summary>
internal sealed class ForeignNode : ICallHandler
{
    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(100);

    private readonly SimulatedProcess process;

    /// <summary>Starts the node.</summary>
    /// <param name="world">The world with the network.</param>
    /// <param name="cluster">The node's cluster.</param>
    /// <param name="number">The node's number, starting with 1.</param>
    /// <param name="neighbours">The cluster addresses of the nodes of its cluster.</param>
    /// <param name="random">The node's random source.</param>
    public ForeignNode(World world, ClusterId cluster, int number, IReadOnlyList<string> neighbours, SeededRandom random)
    {
        string name = $"x{number}";
        process = new SimulatedProcess(world.Scheduler, name, random.NextUInt64());
        var time = new ProcessTime(world.Scheduler, new MachineClock(world.Scheduler), process);
        var first = new NodeRecord
        {
            Node = NodeId.New(random),
            Cluster = cluster,
            Shard = ShardId.New(random),
            Role = NodeRole.Leader,
            Term = 1,
            Slots = [new SlotRange(0, Slot.Count - 1, uint.MaxValue)],
            ApiAddress = $"{name}:8000",
            RaftAddress = $"{name}:7000",
            ClusterAddress = $"{name}:9000",
        };
        SimulatedCalls calls = world.Network.OpenClusterPort(first.ClusterAddress, first.RaftAddress, process);
        var options = new GossipOptions
        {
            Node = first.Node, ProcessNonce = process.Nonce, Seeds = neighbours, Round = Round,
            TryLostEvery = Round, TryUnmetEvery = Round,
        };
        Gossip = new Gossiper(first, options, calls, time, random.Fork(), new PeerMemory());
        calls.Serve(() => new ClusterIdentity(first.Node, cluster, process.Nonce), this);
        time.CreateTimer(_ => Gossip.Tick(), null, options.TickEvery, options.TickEvery);
    }

    /// <summary>The gossip of the node.</summary>
    public Gossiper Gossip { get; }

    /// <summary>Ends the process.</summary>
    public void End() => process.Kill();

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (kind is CallKind.GossipDigest or CallKind.GossipDelta && Gossip.Handle(from, kind, body.Span) is { } said) answer(said);
    }
}
