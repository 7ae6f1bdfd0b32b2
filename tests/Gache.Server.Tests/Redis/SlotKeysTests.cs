using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary><c>CLUSTER GETKEYSINSLOT</c> and <c>MYSHARDID</c>. The key a has slot 15495, and b has 3300.</summary>
public sealed class SlotKeysTests
{
    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task The_first_keys_of_a_slot_are_listed(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way, AsCluster);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("MSET {b}1 1 {b}2 1 a 1", "HSET b f 1");
        await client.AskAsync(["MSET", .. Enumerable.Range(0, 1_200).SelectMany(static i => (string[])[$"{{a}}{i}", "1"])]);
        string[] arguments = ["3300 9", "3300 2", "3300 0", "3299 9", "16384 1", "1 -1", "x 1"];
        Assert.Equal(
            [
                """["b" "{b}1" "{b}2"]""", """["b" "{b}1"]""", "[]", "[]", "-ERR Invalid slot or number of keys",
                "-ERR Invalid slot or number of keys", "-ERR value is not an integer or out of range",
            ],
            await client.AskLinesAsync([.. arguments.Select(static rest => $"CLUSTER GETKEYSINSLOT {rest}")]));
        Assert.Equal(1_100, (await client.AskLineAsync("CLUSTER GETKEYSINSLOT 15495 1100")).Split(' ').Distinct().Count());
    }

    [Fact]
    public async Task A_user_needs_the_right_to_read_all_keys()
    {
        await using TestNode node =
            await TestNode.StartRealAsync(static settings => AsCluster(settings) with { Access = new(() => SecuredNode.Key) });
        await SecuredNode.StoreAsync(node, SecuredNode.With(("app", new AccessUser { Roles = Rights.Observe, Read = [[.. "a"u8]] })));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(["OK", ":0"], await client.AskLinesAsync($"AUTH {SecuredNode.TokenOf("app")}", "CLUSTER COUNTKEYSINSLOT 1"));
        Assert.StartsWith("-NOPERM", await client.AskLineAsync("CLUSTER GETKEYSINSLOT 3300 1"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_id_of_the_shard_has_forty_digits()
    {
        await using TestNode node = await TestNode.StartAsync(AsCluster);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal($"\"00000000{node.Shard.Status.Shard}\"", await client.AskLineAsync("CLUSTER MYSHARDID"));
    }

    private static ApiSettings AsCluster(ApiSettings settings) => settings with { RedisMode = RedisMode.Cluster };
}
