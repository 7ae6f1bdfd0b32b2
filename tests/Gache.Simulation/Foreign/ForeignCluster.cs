using Gache.Cluster;
using Gache.Cluster.Gossip;
using Gache.Primitives;
using Gache.Simulation.Nodes;
using Gache.Store.Slots;

namespace Gache.Simulation.Foreign;

/// <summary>
/// Another cluster that lost nodes at the addresses of this world's machines, and keeps calling them. No node may get from one cluster into
/// the other.
/// </summary>
internal sealed class ForeignCluster
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(100);
    private static readonly string[] Addresses = ["x1:9000", "x2:9000"];

    private readonly World world;
    private readonly SeededRandom random;
    private readonly ClusterId id;
    private List<ForeignNode> nodes = [];

    /// <summary>Creates the cluster. It calls nobody before <see cref="Begin"/>.</summary>
    public ForeignCluster(World world, SeededRandom random)
    {
        (this.world, this.random, id) = (world, random, ClusterId.New(random));
        Router = new ForwardingNode(world, random.Fork());
    }

    /// <summary>A node of this world that belongs to no shard. The foreign cluster calls its address too.</summary>
    public ForwardingNode Router { get; }

    /// <summary>The number of gossip exchanges that the foreign nodes started.</summary>
    public long Exchanges => nodes.Sum(node => node.Gossip.Counters.Exchanges);

    /// <summary>
    /// Starts as soon as this world's cluster is founded. Before that, its founder could not know that the calls are not meant for it.
    /// </summary>
    public void Begin() => world.Scheduler.After(LookEvery, () =>
    {
        if (!world.Shards[0].IsFounded || world.Shards.Count == 1) // the router would make a lone shard gossip
        {
            Begin();
            return;
        }

        nodes = [.. Addresses.Select((_, i) => new ForeignNode(world, id, i + 1, Addresses, random.Fork()))];
        Router.Begin();
        Look();
    });

    /// <summary>Ends the processes of the cluster.</summary>
    public void End()
    {
        foreach (ForeignNode node in nodes) node.End();
        Router.End();
    }

    private void Look() => world.Scheduler.After(LookEvery, () =>
    {
        string[] lost = [.. world.Machines.Select(machine => machine.ClusterAddress), Router.ClusterAddress];
        foreach (ForeignNode node in nodes)
        {
            node.Gossip.Seek(lost);
            if (node.Gossip.View.Nodes.FirstOrDefault(known => known.Record.Cluster != id) is { } taken)
                world.Fail(new(
                    "a foreign cluster takes in a node",
                    $"it knows {taken.Record.ClusterAddress}, which belongs to {taken.Record.Cluster}"));
        }

        foreach (Machine machine in world.Machines.Where(machine => machine.IsUp)) LookAt(machine.Name, machine.Run!.Cluster);
        LookAt("the router", Router.Node);
        Look();
    });

    private void LookAt(string name, ClusterNode? node)
    {
        if (node is null) return;
        if (node.View.Cluster == id) world.Fail(new("a node joins a foreign cluster", $"{name} does"));
        if (node.View.Nodes.FirstOrDefault(IsForeign) is { } taken)
            world.Fail(new("a node takes in a foreign one", $"{name} knows {taken.Record.ClusterAddress}"));
        if (node.RouteOf(random.Next(Slot.Count)) is { Peer: { } peer } && peer.ApiAddress[0] == 'x')
            world.Fail(new("a request goes to a foreign cluster", $"{name} sends it to {peer.ApiAddress}"));
    }

    private bool IsForeign(NodeView known) => known.Record.Cluster == id || Addresses.Contains(known.Record.ClusterAddress);
}
