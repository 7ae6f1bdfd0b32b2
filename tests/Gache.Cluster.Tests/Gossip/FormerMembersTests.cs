using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Gossip;

/// <summary>Operators must not be told to look for a node that its shard has replaced.</summary>
public sealed class FormerMembersTests
{
    [Fact]
    public void A_dead_node_is_left_out_only_if_a_live_member_of_its_shard_no_longer_names_it()
    {
        NodeView[] nodes =
        [
            Node(1, shard: 1, isAlive: true, 1, 2), Node(2, shard: 1, isAlive: false, 1, 2, 3), Node(3, shard: 1, isAlive: false, 1, 2, 3),
            Node(4, shard: 2, isAlive: true), Node(5, shard: 2, isAlive: false), // an earlier version names no members
            Node(6, shard: 3, isAlive: false, 7), // a lost shard
            Node(8, shard: 1, isAlive: true), // it joins
        ];

        Assert.Equal(nodes.Where(node => node != nodes[2]), new GossipView(1, default, nodes).WithoutFormerMembers());
    }

    private static NodeView Node(uint id, uint shard, bool isAlive, params uint[] members) => new(
        new NodeRecord
        {
            Node = new NodeId(id), Shard = new ShardId(shard), ApiAddress = "a:1", ClusterAddress = "a:2",
            Members = [.. members.Select(member => new NodeId(member))],
        },
        null, isAlive, default);
}
