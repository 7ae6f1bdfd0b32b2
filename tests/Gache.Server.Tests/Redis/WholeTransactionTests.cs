using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>P14: a transaction that arrives whole runs with the rest of its pipeline, and no client can tell.</summary>
public sealed partial class WholeTransactionTests
{
    private static readonly string[] Lines =
    [
        "INCR b", "GET b", "GET a", "RPUSH c v", "LPOP c", "XREAD STREAMS k 0", "MGET b c", "HGET b f", "SET a 1", "DEL b", "PUBLISH b m",
        "EVAL return(redis.call('INCR',KEYS[1])) 1 b", "EVAL error( 1 b", "EVALSHA 0123456789012345678901234567890123456789 1 b",
        "PING", "GET", "TYPO", "MULTI", "MULTI x", "EXEC", "EXEC x", "DISCARD", "WATCH b",
    ];

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Random_pipelines_get_the_replies_and_counts_of_single_commands(Way way)
    {
        await using RedisNode single = await RedisNode.StartRealAsync(way), node = await RedisNode.StartRealAsync(way);
        using RespClient expected = await single.ConnectAsync(), client = await node.ConnectAsync();
        var random = new Random(7);
        for (int round = 0; round < Repeats.Of(60); round++)
        {
            string[] lines = [.. Enumerable.Range(0, random.Next(1, 5)).SelectMany(_ => NextLines(random))];
            List<string> alone = [];
            foreach (string line in lines) alone.Add(await expected.AskLineAsync(line));

            Assert.Equal(lines.Zip(alone), lines.Zip(await client.AskLinesAsync(lines)));
        }

        Assert.Equal(await CountsAsync(expected), await CountsAsync(client));
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task The_transactions_of_a_pipeline_share_an_entry(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        int before = node.First.Writes;

        string[] replies = await client.AskLinesAsync(
            "SET n 5", "MULTI", "INCR n", "EXPIRE n 100", "EXEC", "HSET h f v",
            "MULTI", "INCR n", "LPOP h", "EXEC", "MULTI", "BLPOP l 0", "EXEC");

        Assert.Equal(["OK", "OK", "QUEUED", "QUEUED", "[:6 :1]", ":1", "OK", "QUEUED", "QUEUED"], replies[..9]);
        Assert.StartsWith("[:7 -WRONGTYPE", replies[9], StringComparison.Ordinal);
        Assert.Equal(["OK", "QUEUED", "[nil]"], replies[10..]);
        Assert.Equal(before + 1, node.First.Writes);
    }

    [Fact]
    public async Task Only_the_EXEC_of_a_late_transaction_gets_an_error()
    {
        await using TestNode node = await TestNode.StartAsync(static settings => settings with { RedisTimeout = TimeSpan.FromSeconds(4) });
        var queued = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.WriteGate = queued.Task;
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);

        string[] replies = await client.AskLinesAsync("MULTI", "INCR n", "INCR n", "EXEC");

        Assert.Equal(["OK", "QUEUED", "QUEUED"], replies[..3]);
        Assert.StartsWith("-UNKNOWN ERR outcome unknown", replies[3], StringComparison.Ordinal);
        queued.SetResult();
        Assert.Equal("\"2\"", await client.AskAsync("GET", "n")); // waits for the late one
        string times = await client.AskAsync("INFO", "commandstats");
        Assert.Contains("cmdstat_multi:calls=1,usec=0,", times, StringComparison.Ordinal); // the wait belongs to EXEC
    }

    private static string[] NextLines(Random random) => random.Next(3) == 0
        ? random.GetItems(Lines, 1)
        : ["MULTI", .. random.GetItems(random.Next(4) == 0 ? Lines : Lines[..12], random.Next(4)), "EXEC"];

    private static async Task<string[]> CountsAsync(RespClient client)
    {
        await client.AskAsync("RESET");
        string info = await client.AskAsync("INFO", "commandstats", "stats", "errorstats");
        string[] counts = [.. Counts().Matches(info).Select(static one => one.Value).Order(StringComparer.Ordinal)];
        Assert.Contains(counts, static one => one.StartsWith("cmdstat_exec", StringComparison.Ordinal));
        return counts;
    }

    [GeneratedRegex(@"cmdstat_\w+:calls=\d+|keyspace_(hits|misses):\d+|errorstat_\w+:count=\d+")]
    private static partial Regex Counts();
}
