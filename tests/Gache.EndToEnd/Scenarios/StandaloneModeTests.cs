using Gache.EndToEnd.Harness;
using StackExchange.Redis;

namespace Gache.EndToEnd.Scenarios;

/// <summary>With <c>--redis-mode standalone</c> the address of any node is enough, as behind the published port of a container.</summary>
public sealed class StandaloneModeTests
{
    /// <summary>Once this client has seen a cluster, it asks other addresses, and refuses databases and keys of several slots.</summary>
    [Fact]
    public async Task StackExchange_Redis_does_everything_at_the_one_follower_that_it_knows()
    {
        await using Shard shard = await Shard.StartAsync(3, "--redis-mode", "standalone", "--routing", "redirect");
        Node leader = await shard.LeaderAsync();
        Node follower = shard.Nodes.First(node => node != leader);
        await using ConnectionMultiplexer redis =
            await ConnectionMultiplexer.ConnectAsync($"{follower.Api},allowAdmin=true,{RedisPatience.Options}");
        IServer server = Assert.Single(redis.GetServers());
        Assert.Equal((ServerType.Standalone, false), (server.ServerType, server.IsReplica));

        IDatabase keys = redis.GetDatabase(1);
        Assert.True(await keys.StringSetAsync([new("a", "1"), new("b", "2")]));
        Assert.True(await redis.GetDatabase(0).StringSetAsync("c", "3"));
        Assert.Equal(["1", "2", null], (await keys.StringGetAsync(["a", "b", "c"])).Select(value => (string?)value));
        Assert.Equal(["a", "b"], server.Keys(1).Select(key => key.ToString()).Order());
        await server.FlushDatabaseAsync(1);
        Assert.Equal((1, 0), (await server.DatabaseSizeAsync(0), await server.DatabaseSizeAsync(1)));
        Assert.Single(redis.GetEndPoints(configuredOnly: false));
    }
}
