using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A cache beside a queue: the cache gets no error (P10), and no job or lock is lost (P1).</summary>
public sealed class EvictionTests
{
    private const int Rounds = 400;
    private const int PagesOfRound = 20;

    private static readonly string Page = new('x', 10_600);

    [Fact]
    public async Task A_cache_writes_five_times_the_memory_at_a_follower_through_a_failover()
    {
        await using Shard shard =
            await Shard.StartAsync(3, [.. Shard.Steady, "--redis-mode", "standalone", "--max-memory", "16MiB", "--evict", "cache:*"]);
        Node leader = await shard.LeaderAsync();
        using RespClient client = await RespClient.OpenAsync(shard.Nodes.First(node => node != leader).Port);

        for (int round = 0; round < Rounds; round++)
        {
            if (round == Rounds / 2) await leader.Process.KillAsync();
            IEnumerable<string> pages = Enumerable.Range(0, PagesOfRound).Select(i => $"SET cache:{round}:{i} {Page}");
            string[] replies = await client.AskLinesAsync([.. pages, $"SET lock:{round} 1 NX EX 3600", $"RPUSH jobs {round}"]);
            Assert.Equal([.. Enumerable.Repeat("OK", PagesOfRound + 1), $":{round + 1}"], replies);
        }

        Assert.Equal($":{Rounds}", await client.AskAsync(["EXISTS", .. Enumerable.Range(0, Rounds).Select(static i => $"lock:{i}")]));
        Assert.Equal([":0", ":1"], await client.AskLinesAsync("EXISTS cache:0:0", $"EXISTS cache:{Rounds - 1}:0"));
        Assert.Contains("--evict", await client.AskLineAsync("CLIENT NO-TOUCH ON"), StringComparison.Ordinal);
    }
}
