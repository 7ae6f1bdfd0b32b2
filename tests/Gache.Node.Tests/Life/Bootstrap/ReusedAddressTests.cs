using Gache.Node.Life;
using Gache.Node.Life.Bootstrap;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;
using Xunit;
using static Gache.Node.Tests.Life.Bootstrap.ListedWorld;

namespace Gache.Node.Tests.Life.Bootstrap;

/// <summary>An address outlives its machine. A new node neither joins the wrong cluster, nor creates a second one (P8).</summary>
public sealed class ReusedAddressTests
{
    private const string TwoClusters = "was given addresses of two clusters";

    [Theory]
    [InlineData("a list")]
    [InlineData("one name")]
    [InlineData("--shards")]
    public async Task A_new_node_refuses_two_clusters_and_joins_by_a_corrected_list(string form)
    {
        await using ListedWorld world = WithTwoClusters();
        string[] list = [Api(1), Api(2), Api(3)];
        world.Names = (_, name) => name == "all:8000" ? list : [name];
        if (form == "--shards") world.Change = (_, options) => options with { Plan = ClusterPlan.OfNewCluster(list, 1, Api(4)) };
        world.Start(4, form switch { "a list" => list, "one name" => ["all:8000"], _ => [] });
        world.UntilSays(4, TwoClusters);

        world.Cut.UnionWith([(4, 2), (4, 3)]);
        world.Pass(TimeSpan.FromSeconds(10));
        Assert.True(world.ShardOf(4).IsNone);

        await world.CrashAsync(4);
        world.Cut.Clear();
        world.Change = static (_, options) => options;
        world.JoinAnswers = static node => node == 1 ? null : new(new Refusal(RefusalCode.NoLeader, "later"), default, "later");
        world.Start(4, Api(2), Api(3)); // its folder still has the wrong address
        world.UntilSays(4, "later");
        world.JoinAnswers = static _ => null;
        world.Until("it joins", () => world.ShardOf(4) == world.ShardOf(2));
    }

    [Fact]
    public async Task A_new_node_joins_when_the_foreign_minority_has_stopped()
    {
        await using ListedWorld world = WithTwoClusters();
        world.Start(4, world.List);
        world.UntilSays(4, TwoClusters);

        await world.CrashAsync(1);

        world.Until("it joins", () => world.ShardOf(4) == world.ShardOf(2));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Shards_of_an_earlier_version_are_two_clusters_unless_they_gossip(bool gossip)
    {
        IReadOnlyList<ListedEntry> none = [];

        Assert.Equal(gossip, new ListedCluster().Check([Entry(1), Entry(2)], ref none) is null);

        ListedEntry Entry(byte n) =>
            new(Api(n), [new(Api(n), new FolderReport(new(n), Api(n), false, new(n), null) { FeatureLevel = 5, IsGossiping = gossip })]);
    }

    [Fact]
    public async Task The_claim_for_a_replaced_member_stops_only_a_node_that_asks_nobody()
    {
        await using var world = new ListedWorld(3, seed: 1);
        var caller = new PeerIdentity(new NodeId(9), new ShardId(9), new ClusterId(9), 1, "n9:7000", Api(9));
        world.Start(1);
        world.Start(2, Api(2), Api(3));
        world.Start(3, Api(2), Api(3));

        foreach (int node in world.All) world.Node(node).Claimed(caller, new NodeId(8));

        world.Until("the list has a shard", () => !world.ShardOf(3).IsNone);
        Assert.Equal(NodeState.Blocked, world.Node(1).State);
        Assert.Contains($"gache cluster remove {new NodeId(8)} --at {Api(9)}", world.Words(1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_node_waits_for_its_list_while_another_shard_calls_its_address(bool isListSilent)
    {
        await using ListedWorld world = WithTwoClusters();
        world.JoinAnswers = static node => node == 1 ? null : new(new Refusal(RefusalCode.NoLeader, "later"), default, "later");
        if (isListSilent) world.Cut.Add((4, 2));
        StartAndCall(world);

        world.Pass(ListedCluster.ListTimeout / 2);

        Assert.True(world.ShardOf(4).IsNone);
        world.Cut.Clear();
        world.JoinAnswers = static _ => null;
        world.Until("it joins", () => world.ShardOf(4) == world.ShardOf(2));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_whose_list_is_gone_joins_the_shard_that_calls_it_and_does_so_later_without_DNS(bool isNameKnown)
    {
        await using ListedWorld world = WithTwoClusters();
        await world.CrashAsync(2);
        world.Names = (_, name) => name == Api(2) && !isNameKnown ? [] : [name];
        StartAndCall(world);

        world.Pass(2 * ListedCluster.ListTimeout);

        Assert.Equal(isNameKnown, !world.ShardOf(4).IsNone);
        world.Until("it joins", () => world.ShardOf(4) == world.ShardOf(1));
    }

    [Fact]
    public async Task A_node_of_a_new_shard_does_not_join_another_cluster_that_calls_its_address()
    {
        await using ListedWorld world = WithTwoClusters();
        world.Change = (_, options) => options with { Plan = ClusterPlan.OfNewShard([Api(4)], addTo: [Api(2)], Api(4)) };
        StartAndCall(world, [Api(4)]);

        world.Pass(2 * ListedCluster.ListTimeout);

        Assert.True(world.ShardOf(4).IsNone);
        Assert.Contains($"is not in the same cluster as {Api(2)}", world.Words(4), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_successor_with_shards_waits_for_its_list_while_another_shard_calls_its_address()
    {
        await using ListedWorld world = WithTwoClusters();
        world.ChangeReport = static one => one.ApiAddress == Api(1) ? one with { Members = [.. one.Members, (new(8), Api(4))] } : one;
        world.Cut.UnionWith([(4, 2), (4, 3)]);
        world.Change = (_, options) => options with { Plan = ClusterPlan.OfNewCluster([Api(2), Api(3)], shards: 1, Api(4)) };
        StartAndCall(world, []);

        world.Pass(ListedCluster.ListTimeout / 2);

        Assert.True(world.ShardOf(4).IsNone);
        Assert.Contains("waits for the nodes in --raft-join before it joins", world.Words(4), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_caller_with_another_listed_address_is_not_followed_while_a_listed_name_is_unknown()
    {
        await using ListedWorld world = WithTwoClusters();
        await world.CrashAsync(3);
        world.ChangeReport = static one => one.ApiAddress == Api(1) ? one with { Members = [.. one.Members, (new(7), Api(3))] } : one;
        world.Names = static (_, name) => name == Api(2) ? [] : [name];
        StartAndCall(world, [Api(2), Api(3)]);

        world.Pass(2 * ListedCluster.ListTimeout);

        Assert.True(world.ShardOf(4).IsNone);
        world.Names = static (_, name) => [name];
        world.Until("it joins", () => world.ShardOf(4) == world.ShardOf(2));
    }

    /// <summary>Starts n4, by default with a list of n2. The shard of n1 looks for a former member at its address.</summary>
    private static void StartAndCall(ListedWorld world, string[]? list = null)
    {
        world.Start(4, list ?? [Api(2)]);
        FolderReport caller = world.Node(1).Report();
        world.Node(4).Judge(new PeerIdentity(caller.Node, caller.Shard, caller.Cluster, 1, "n1:7000", Api(1)), new NodeId(8));
    }

    private static ListedWorld WithTwoClusters()
    {
        var world = new ListedWorld(4, seed: 1);
        world.Start(1);
        world.Start(2);
        world.Start(3, Api(2));
        world.Until("all have a shard", () => !world.ShardOf(1).IsNone && !world.ShardOf(3).IsNone);
        return world;
    }
}
