using Gache.EndToEnd.Harness;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>Only a node's memory limits commands, transactions and replies, at a leader and at a follower (P10).</summary>
public sealed class LargeCallTests
{
    private const int Many = 70_000; // more than two bytes can count
    private const int Values = 17; // more than an ordinary call between nodes holds

    private static readonly string Value = new('v', 1 << 20);
    private static readonly string[] Keys = [.. Enumerable.Range(0, Many).Select(static i => $"{{k}}{i}")];

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task A_command_names_very_many_keys(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("SET a 1", $"SET {Keys[^1]} 1");
        Assert.Equal(":2", await client.AskAsync(["DEL", "a", .. Keys]));
        Assert.Equal(":0", await client.AskAsync("EXISTS", "a", Keys[^1]));
        await UntilAsync(() => node.Node.Host.Settings.Memory.Taken == 0);
    }

    [Theory]
    [InlineData(Way.Leader, false)]
    [InlineData(Way.Follower, false)]
    [InlineData(Way.Follower, true)]
    public async Task The_last_of_very_many_watched_keys_counts(Way way, bool isChanged)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        await other.AskAsync("SET", Keys[^1], "1");
        Assert.Equal("OK", await client.AskAsync(["WATCH", .. Keys]));
        if (isChanged) await other.AskAsync("SET", Keys[^1], "2");
        Assert.Equal(isChanged ? "nil" : "[:1]", (await client.AskLinesAsync("MULTI", "INCR k", "EXEC"))[^1]);
        await UntilAsync(() => node.Node.Host.Settings.Memory.Taken == 0);
    }

    /// <summary>A client may spread its long calls over all nodes, so only the leader sees how much time they take.</summary>
    [Fact]
    public async Task A_leader_reports_the_long_calls_of_other_nodes_with_their_client()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        var clients = new List<string?>();
        node.Leader!.Parts!.OnForwardedStop = call => clients.Add(call.Client);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync(["DEL", .. Keys]);
        Assert.StartsWith("127.0.0.1:", Assert.Single(clients), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_forwarded_transaction_has_very_many_commands()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync(["MULTI", .. Enumerable.Repeat("INCR k", Many), "EXEC", "GET k"]);
        Assert.Equal([$"[{string.Join(' ', Enumerable.Range(1, Many).Select(static i => $":{i}"))}]", $"\"{Many}\""], replies[^2..]);
    }

    /// <summary>The first try ends when its reply is too large for the step. It must leave no change.</summary>
    [Theory]
    [ThoroughData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_write_with_a_large_reply_takes_effect_once(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync("SET", "k", Value);
        string[] replies = await client.AskLinesAsync(["MULTI", "INCR n", .. Enumerable.Repeat("GET k", Values), "EXEC", "GET n"]);
        Assert.Equal([$"[:1 {string.Join(' ', Enumerable.Repeat($"\"{Value}\"", Values))}]", "\"1\""], replies[^2..]);
    }

    [Fact]
    public async Task Keys_lists_any_number_of_keys()
    {
        const int Count = 100_001;
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
        node.Shard.Fill(Enumerable.Range(0, Count).Select(static i => $"{i}"));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(Count, (await client.AskLineAsync("KEYS *")).Split(' ').Distinct().Count());
    }
}
