using Gache.Cluster.Gossip.Peers;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Gossip;

/// <summary>Checks that a node without a cluster joins the one that its own members belong to, and no other.</summary>
public sealed class ClusterSearchTests
{
    private readonly GossipWorld world = new();

    [Fact]
    public void A_node_refuses_a_foreign_cluster_that_calls_first_and_joins_that_of_its_members_later()
    {
        GossipMachine[] ours = world.Form(3);
        foreach (GossipMachine node in ours) node.Kill();
        GossipMachine seeker = Seeker(ours[0]);
        var stranger = new Stranger(world) { Cluster = ClusterId.New(world.Random) };
        for (int second = 0; second < 20; second++)
        {
            Assert.Null(stranger.Tell(seeker, Stranger.RecordOf(stranger.Record())));
            Assert.Null(stranger.Ask(seeker));
            world.Run(TimeSpan.FromSeconds(1));
        }

        Assert.Single(seeker.Gossip.View.Nodes);
        Assert.True(seeker.Gossip.View.Cluster.IsNone);
        Assert.Contains(ours[0].Address, seeker.Gossip.SearchWords, StringComparison.Ordinal);

        foreach (GossipMachine node in ours) node.Start();
        world.RunUntil(() => seeker.Sees(ours), TimeSpan.FromSeconds(3));
        Assert.Equal(world.Cluster, seeker.Gossip.View.Cluster);
        Assert.Empty(seeker.Gossip.SearchWords);
    }

    [Fact]
    public void A_neighbour_that_joins_another_cluster_does_not_change_the_cluster_of_others()
    {
        GossipMachine dead = world.Add(), seeker = Seeker(dead), neighbour = Seeker(seeker);
        world.RunUntil(() => seeker.IsAliveHere(neighbour), TimeSpan.FromSeconds(2));
        Enter(neighbour, ClusterId.New(world.Random));
        world.Run(TimeSpan.FromSeconds(20));
        Assert.True(seeker.Gossip.View.Cluster.IsNone);
        Assert.False(seeker.IsAliveHere(neighbour));
    }

    [Fact]
    public void Nodes_that_wait_for_members_join_the_cluster_that_these_find_later()
    {
        GossipMachine founder = Seeker(), second = Seeker(founder), third = Seeker(second);
        third.Seeds.Clear();
        world.RunUntil(() => founder.IsAliveHere(third) && third.IsAliveHere(founder), TimeSpan.FromSeconds(3));
        Enter(founder, world.Cluster);
        world.RunUntil(() => third.Gossip.View.Cluster == world.Cluster, TimeSpan.FromSeconds(1));
        Assert.Equal(world.Cluster, second.Gossip.View.Cluster);
    }

    /// <summary>
    /// The dialled address may be a service name, or may be translated on the way. So the member reports a different address for itself.
    /// </summary>
    [Fact]
    public void A_member_is_known_by_the_address_that_was_dialled_and_not_by_the_one_that_it_advertises()
    {
        GossipMachine founder = Seeker(), seeker = world.Add(default(ClusterId));
        world.Names["service:9001"] = founder.Address;
        seeker.Seeds.Add("service:9001");
        seeker.Start();
        world.RunUntil(() => seeker.IsAliveHere(founder), TimeSpan.FromSeconds(2));
        Enter(founder, world.Cluster);
        world.RunUntil(() => seeker.Gossip.View.Cluster == world.Cluster, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Two_members_of_one_cluster_are_not_reported_as_several_clusters()
    {
        var search = new ClusterSearch("me:1", ["a:1", "b:1", "silent:1"], new MemoryPeerStore());
        search.Heard("a:1", world.Cluster);
        search.Heard("b:1", world.Cluster);
        Assert.Equal("a:1 has answered; b:1 has answered", search.Words(own: default, isInShard: false));
    }

    [Fact]
    public void Members_of_two_clusters_are_both_named_and_neither_is_joined()
    {
        (GossipMachine one, GossipMachine other) = TwoClusters();
        GossipMachine seeker = Seeker(one, other);
        world.Run(TimeSpan.FromSeconds(20));
        Assert.True(seeker.Gossip.View.Cluster.IsNone);
        Assert.All(new[] { one.Address, other.Address, one.Cluster.ToString(), other.Cluster.ToString() }, word => Assert.Contains(word, seeker.Gossip.SearchWords, StringComparison.Ordinal));
        Assert.Null(one.View(seeker));
        Assert.Null(other.View(seeker));
    }

    [Fact]
    public void A_member_that_turns_out_to_be_of_another_cluster_is_named_and_changes_nothing()
    {
        (GossipMachine one, GossipMachine other) = TwoClusters();
        other.Kill();
        GossipMachine seeker = Seeker(one, other);
        world.RunUntil(() => seeker.IsAliveHere(one), TimeSpan.FromSeconds(5));
        other.Start();
        world.RunUntil(() => seeker.Gossip.SearchWords.Contains(other.Address, StringComparison.Ordinal), TimeSpan.FromSeconds(12));
        Assert.Equal(one.Cluster, seeker.Gossip.View.Cluster);
        Assert.Null(seeker.View(other));

        // The folder remembers the cluster.
        seeker.Kill();
        seeker.Start();
        world.RunUntil(() => seeker.IsAliveHere(one), TimeSpan.FromSeconds(3));
    }

    [Fact]
    public void A_restarted_node_whose_members_are_down_finds_its_cluster_by_its_folder()
    {
        GossipMachine[] ours = world.Form(3);
        GossipMachine seeker = Seeker(ours[0]);
        world.RunUntil(() => seeker.Sees(ours), TimeSpan.FromSeconds(3));
        world.Run(TimeSpan.FromSeconds(2)); // the list of peers is saved in this time
        ours[0].Kill();
        seeker.Kill();
        seeker.Start();
        world.RunUntil(() => seeker.Sees(ours[1..]), TimeSpan.FromSeconds(8));

        // A node that is started for another cluster does not return to the old one.
        seeker.Kill();
        seeker.Seeds.Clear();
        seeker.Seeds.Add("10.9.9.9:9001");
        seeker.Start();
        world.Run(TimeSpan.FromSeconds(20));
        Assert.True(seeker.Gossip.View.Cluster.IsNone);
    }

    [Fact]
    public void A_node_whose_members_have_all_moved_since_finds_them_with_its_old_line()
    {
        GossipMachine[] ours = world.Form(3);
        GossipMachine seeker = Seeker(ours[0]);
        world.RunUntil(() => seeker.Sees(ours), TimeSpan.FromSeconds(3));
        world.Run(TimeSpan.FromSeconds(2));
        seeker.Disk.Peers = [.. seeker.Disk.Peers.Where(peer => peer.ClusterAddress != ours[0].Address)]; // as after a move, the folder has only the others' new addresses
        ours[0].Kill();
        seeker.Kill();
        seeker.Start();
        world.RunUntil(() => seeker.Sees(ours[1..]), TimeSpan.FromSeconds(8));
    }

    [Fact]
    public void A_new_cluster_at_the_same_addresses_is_joined_even_if_the_folder_names_the_old_one()
    {
        GossipMachine member = world.Add();
        member.Start();
        GossipMachine seeker = Seeker(member);
        world.RunUntil(() => seeker.IsAliveHere(member), TimeSpan.FromSeconds(3));
        world.Run(TimeSpan.FromSeconds(2));
        member.Kill();
        seeker.Kill();
        seeker.Start();
        world.RunUntil(() => seeker.Gossip.View.Cluster == world.Cluster, TimeSpan.FromSeconds(8)); // no other node tells it anything

        (member.Node, member.Cluster, member.Disk) = (NodeId.New(world.Random), ClusterId.New(world.Random), new MemoryPeerStore());
        member.Start();
        world.RunUntil(() => seeker.IsAliveHere(member), TimeSpan.FromSeconds(3));
        Assert.Equal(member.Cluster, seeker.Gossip.View.Cluster);
    }

    private (GossipMachine One, GossipMachine Other) TwoClusters()
    {
        GossipMachine one = world.Add(), other = world.Add(ClusterId.New(world.Random));
        one.Start();
        other.Start();
        return (one, other);
    }

    private GossipMachine Seeker(params GossipMachine[] members)
    {
        GossipMachine seeker = world.Add(default(ClusterId), members);
        seeker.Start();
        return seeker;
    }

    private static void Enter(GossipMachine node, ClusterId cluster)
    {
        node.Cluster = cluster;
        node.Gossip.Update(node.Gossip.Own with { Cluster = cluster });
    }
}
