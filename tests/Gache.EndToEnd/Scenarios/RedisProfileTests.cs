using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>The leader lease (P6) and the time of TTLs, in real processes.</summary>
public sealed class RedisProfileTests
{
    private const string LeasedReads = "gache_server_leased_reads_total";

    [Fact]
    public async Task Only_the_reads_of_the_Redis_protocol_use_the_lease()
    {
        await using Shard shard = await Shard.StartAsync(size: 3, [.. Shard.Steady, "--profile", "redis"]);
        Node leader = await shard.LeaderAsync();
        await shard.WriteAsync(leader, "k", "value");
        using RespClient client = await RespClient.OpenAsync(leader.Port);
        for (int i = 0; i < 30; i++)
        {
            Assert.Equal("value", (await leader.Client.SendAsync(HttpMethod.Get, leader.Key("k"))).Text);
            Assert.Contains("value", (await leader.Client.SendAsync(HttpMethod.Get, $"{leader.Url}/redis/GET/k")).Text);
            Assert.Contains("value", await client.AskLineAsync("SET k other NX GET"));
        }

        Assert.Equal(0, await leader.CountAsync(LeasedReads));
        foreach (string read in new[] { "GET k", "GETRANGE k 0 -1" })
        {
            double before = await leader.CountAsync(LeasedReads);
            await Wait.UntilAsync($"the lease has confirmed {read}", async () =>
            {
                for (int i = 0; i < 10; i++) Assert.Contains("value", await client.AskLineAsync(read));
                return await leader.CountAsync(LeasedReads) > before;
            });
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restart_gives_a_key_no_time_back(bool countsDowntime)
    {
        await using Shard shard = await Shard.StartAsync(size: 1, $"--count-downtime={countsDowntime}");
        Node node = shard.First;
        await AskAsync(node, "SET token 4711 EX 600");
        await Wait.UntilAsync("the token has lived a second", async () => await MillisecondsLeftAsync(node) < 599_000);
        long before = await MillisecondsLeftAsync(node);
        await node.StopAsync();
        var down = Stopwatch.StartNew();
        await Wait.UntilAsync("the node was down for a second", () => Task.FromResult(down.ElapsedMilliseconds > 1_100));
        await node.StartReadyAsync();
        Assert.InRange(await MillisecondsLeftAsync(node), 1, before - (countsDowntime ? 1_000 : 0));
    }

    private static async Task<long> MillisecondsLeftAsync(Node node) =>
        long.Parse((await AskAsync(node, "PTTL token")).Trim(':', '\r', '\n'), CultureInfo.InvariantCulture);

    private static async Task<string> AskAsync(Node node, string command)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        return await client.AskLineAsync(command);
    }
}
