using Gache.EndToEnd.Harness;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>P11, P14: calls for this node's replica get the same replies, whether they stay on the shortcut or leave it.</summary>
public sealed class CallShortcutTests
{
    [Fact]
    public async Task Each_command_runs_once_and_in_its_order_whatever_makes_the_pipeline_leave_the_shortcut()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string large = new('v', 400_000);
        await client.AskAsync("HSET", "large", "f", large);
        (string Line, string Reply)[] cases =
        [
            ("HLEN large", ":1"),
            ("LLEN large", "-WRONGTYPE"), // an error of the function
            ("HLEN", "-ERR wrong number"), // an error of this node
            ("HGET large f", $"\"{large}\""), // it does not fit into a flush, and two of them end the request
        ];
        int count = 0;
        foreach ((string line, string reply) in cases.Concat(cases))
        {
            string[] replies = await client.AskLinesAsync("HINCRBY h n 1", line, "HINCRBY h n 1", line, "HINCRBY h n 1");

            Assert.Equal([$":{++count}", $":{++count}", $":{++count}"], [replies[0], replies[2], replies[4]]);
            Assert.All([replies[1], replies[3]], one => Assert.StartsWith(reply, one, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task Reads_that_never_ran_do_not_take_the_results_of_earlier_writes()
    {
        await using RedisNode node = await RedisNode.StartAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal([":1", ":1"], await client.AskLinesAsync("HSET h a 1", "HSET h b 2"));
        int refused = 0;
        node.First.ReadRefusalOf = _ => refused++ == 0 ? new Refusal(RefusalCode.LeadershipLost, "another node leads") : null;

        Assert.Equal(["\"1\"", "\"2\""], await client.AskLinesAsync("HGET h a", "HGET h b"));
    }

    [Fact]
    public async Task Pipelines_of_changing_lengths_get_their_own_replies()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        int count = 0;
        foreach (int length in (int[])[3, 3, 1, 64, 65, 2, 600, 600, 3])
        {
            string[] expected = [.. Enumerable.Range(count + 1, length).Select(static number => $":{number}")];
            Assert.Equal(expected, await client.AskLinesAsync([.. Enumerable.Repeat("RPUSH l v", length)]));
            count += length;
        }
    }
}
