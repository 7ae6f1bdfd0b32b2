using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P6: a follower answers linearizable reads itself, in both protocols. Each sees the write just before it.</summary>
public sealed class FollowerReadTests
{
    [Theory]
    [InlineData("GET k")]
    [InlineData("GETRANGE k 0 -1")]
    [InlineData("/key/k")]
    [InlineData("/key/k?format=json")]
    [InlineData("/keys?prefix=k&values=true")]
    [InlineData("/batch")]
    public async Task A_follower_serves_the_latest_value_from_its_own_store(string read)
    {
        await using Shard shard = await Shard.StartAsync(size: 3, Shard.Steady);
        Node leader = await shard.LeaderAsync(), follower = shard.Nodes.First(node => node != leader);
        using RespClient client = await RespClient.OpenAsync(follower.Port);
        bool isListing = read.StartsWith("/keys", StringComparison.Ordinal); // it does not count as a read
        string counter = isListing ? "gache_server_read_rounds_total" : "gache_server_reads_total";
        int writes = 0;

        // A follower that lags forwards the read, which must give the same answer.
        await Wait.UntilAsync("the follower has served some reads itself", async () =>
        {
            string value = $"value-{++writes}-";
            await shard.WriteAsync(leader, "k", value);
            string answer = read[0] == '/' ? (await AskAsync(follower, read)).Text : await client.AskLineAsync(read);
            Assert.Contains(value, answer, StringComparison.Ordinal);
            return await follower.CountAsync(counter) >= 5;
        });
        Assert.Equal(307, (await follower.Client.SendAsync(HttpMethod.Get, follower.Key("k"))).Status);
    }

    private static Task<Answer> AskAsync(Node node, string target) => target == "/batch"
        ? node.Client.SendAsync(HttpMethod.Post, node.Url + target, """{"op":"get","key":"k"}"""u8.ToArray(), ("Gache-Routing", "proxy"))
        : node.Client.SendAsync(HttpMethod.Get, node.Url + target, null, ("Gache-Routing", "proxy"));
}
