using System.Diagnostics;
using Gache.Cluster.Gossip.Records;
using Gache.Tests;
using Xunit;

namespace Gache.Cluster.Tests.Gossip;

/// <summary>
/// Checks the design's figures for 100 nodes: all know a change within 1 s and a death within 6 s, and a node sends less than 10 kB/s.
/// </summary>
public sealed class HundredNodesTests(ITestOutputHelper output)
{
    private const int Count = 100;
    private const double MostBytesPerSecond = 10_000;

    /// <summary>The checks share one cluster, because it takes long to form.</summary>
    [ThoroughFact]
    public void A_hundred_nodes_send_little_and_soon_know_a_change_and_a_death()
    {
        var world = new GossipWorld();
        GossipMachine[] nodes = world.Form(Count);
        AssertChangeIsKnownWithinASecond(world, nodes);
        AssertLessThanTenKilobytesASecond(world, nodes, isLoaded: false);
        AssertLessThanTenKilobytesASecond(world, nodes, isLoaded: true);
        AssertOnlyDeathIsKnownWithinSixSeconds(world, nodes);
    }

    private void AssertChangeIsKnownWithinASecond(GossipWorld world, GossipMachine[] nodes)
    {
        List<double> took = [];
        for (int i = 0; i < Repeats.Of(3); i++)
        {
            world.Run(world.Random.Between(TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(1)));
            GossipMachine changed = world.Random.Pick(nodes);
            changed.Gossip.Update(changed.Gossip.Own with { Role = NodeRole.Leader, Term = (ulong)i + 10 });
            took.Add(world.RunUntil(() => nodes.All(node => node.View(changed)!.Record.Term == (ulong)i + 10), TimeSpan.FromSeconds(1)).TotalMilliseconds);
        }

        output.WriteLine($"known to all after {took.Average():0} ms on average, {took.Max():0} at most");
    }

    private void AssertOnlyDeathIsKnownWithinSixSeconds(GossipWorld world, GossipMachine[] nodes)
    {
        foreach (GossipMachine node in nodes) node.Turns.Clear();
        GossipMachine[] rest = nodes[1..];
        nodes[0].Kill(); // the node that all others were started with
        TimeSpan first = world.RunUntil(() => rest.Any(node => !node.IsAliveHere(nodes[0])), TimeSpan.FromSeconds(6));
        TimeSpan all = first + world.RunUntil(() => rest.All(node => !node.IsAliveHere(nodes[0])), TimeSpan.FromSeconds(6) - first);
        // A node is judged dead after two seconds of silence. The last heartbeat may have come a quarter of a second before the kill.
        Assert.True(first >= TimeSpan.FromSeconds(1.75), $"judged after {first}");
        Assert.All(rest, node => Assert.Equal([(nodes[0].Node, false)], node.Turns));
        output.WriteLine($"unreachable to the first after {first.TotalSeconds:0.00} s, to all after {all.TotalSeconds:0.00} s");
    }

    private void AssertLessThanTenKilobytesASecond(GossipWorld world, GossipMachine[] nodes, bool isLoaded)
    {
        int seconds = Repeats.Of(5);
        foreach (GossipMachine node in nodes) node.BytesOnWire = 0;
        long began = Stopwatch.GetTimestamp();
        for (int second = 0; second < seconds; second++)
        {
            foreach (GossipMachine node in nodes)
            {
                ulong index = isLoaded ? (ulong)world.Random.NextInt64(1L << 40) : 7;
                node.Gossip.UpdateLoad(new LoadRecord(index / 100, index * 10, index, index, true));
            }

            world.Run(TimeSpan.FromSeconds(1));
        }

        double perNode = nodes.Average(node => (double)node.BytesOnWire) / seconds;
        double cpu = Stopwatch.GetElapsedTime(began).TotalSeconds / seconds / Count;
        output.WriteLine($"{perNode:0} bytes/s a node, worst {nodes.Max(node => node.BytesOnWire) / seconds}; "
            + $"{cpu:P2} of a core each, the simulation's own part included");
        Assert.True(perNode < MostBytesPerSecond, $"{perNode:0} bytes/s");
        Assert.True(nodes.All(node => node.Others.All(other => other.Load is not null)));
    }
}
