using Gache.Cluster.Routing;
using Gache.Replication;
using Gache.Server.Http.Health;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>Checks a node that belongs to no shard and only forwards requests.</summary>
public sealed class RoutingNodeTests
{
    [Fact]
    public void A_routing_node_is_ready_while_it_knows_a_live_leader_of_any_shard()
    {
        var nodes = new TwoNodes();
        Assert.Equal(["this node has not reached any node of the cluster yet"], Reasons(nodes));
        nodes.Until("it is ready", () => Reasons(nodes).Count == 0);

        nodes.MemberStatus = nodes.MemberStatus with { Role = ReplicaRole.Follower };
        nodes.Until("it is not ready", () => Reasons(nodes).Count > 0);
        Assert.Equal(["this node has not found a live leader in any shard"], Reasons(nodes));
    }

    [Fact]
    public async Task For_a_slot_without_a_known_owner_the_error_also_names_lost_nodes_as_a_cause()
    {
        var nodes = new TwoNodes();
        nodes.Until("they have met", () => Reasons(nodes).Count == 0);
        await using TestNode node = await TestNode.StartAsync();
        node.Host.Parts.Router.Attach(nodes.Router, null!, () => node.Shard.Status);
        RawAnswer answer = await node.AskAsync("GET", "/key/a");
        AssertProblem.Is(answer, 503, "slots-unassigned", isRetryable: true);
        Assert.Contains("down for a long time", answer.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_has_not_found_its_cluster_does_not_say_that_a_slot_has_no_owner()
    {
        var nodes = new TwoNodes { IsCutOff = true };
        nodes.Until("it no longer waits for other nodes", () => nodes.Router.RouteOf(0).Kind == RouteKind.Unassigned);
        await using TestNode node = await TestNode.StartAsync();
        node.Host.Parts.Router.Attach(nodes.Router, null!, () => node.Shard.Status);
        foreach (string path in (string[])["/key/a", "/keys?prefix=a"])
        {
            RawAnswer answer = await node.AskAsync("GET", path);
            AssertProblem.Is(answer, 503, "slots-unassigned", isRetryable: true);
            Assert.Contains("this node has not joined its cluster yet", answer.Text, StringComparison.Ordinal);
        }
    }

    private static IReadOnlyList<string> Reasons(TwoNodes nodes) => Readiness.Of(nodes.RouterStatus, isStopping: false, nodes.Router).Reasons;
}
