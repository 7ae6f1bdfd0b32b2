using System.Text.Json;
using Gache.Node.Access;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Checks who learns the addresses of the nodes (P13).</summary>
public sealed class NodesPageTests
{
    [Theory]
    [InlineData("", false)]
    [InlineData("unknown", false)]
    [InlineData("idle", false)]
    [InlineData("app", true)]
    [InlineData("observer", true)]
    public async Task Anybody_learns_the_cluster_and_a_user_with_some_right_learns_its_nodes(string user, bool isListed)
    {
        await using TestNode node = await SecuredNode.StartAsync(
            ("idle", new AccessUser()),
            ("app", new AccessUser { Read = [[.. "a"u8]] }),
            ("observer", new AccessUser { Roles = Rights.Observe }));
        using var page = JsonDocument.Parse((await node.AskAsync("GET", "/nodes", user.Length == 0 ? "" : SecuredNode.LoginOf(user))).Text);
        Assert.Equal($"{node.Shard.Status.Cluster}", page.RootElement.GetProperty("cluster").GetString());
        Assert.Equal(isListed, page.RootElement.TryGetProperty("nodes", out JsonElement nodes));
        if (isListed) Assert.Equal(node.Shard.Status.Members.Select(one => one.ApiAddress), nodes.EnumerateArray().Select(one => $"{one}"));
    }

    [Fact]
    public async Task A_node_that_hears_no_leader_lists_nothing()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Status = node.Shard.Status with { IsLeaderHeard = false };
        Assert.Equal(503, (await node.AskAsync("GET", "/nodes")).Status);
    }
}
