using Gache.EndToEnd.Harness;
using Gache.Redis;
using Gache.Replication;
using Gache.Tests;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>P14: the first tries of blocking commands take the shortcut at a leader, and no client can tell.</summary>
public sealed class FirstTryTests
{
    private static readonly string[] Lines =
    [
        "BLPOP b 0.001", "BRPOP c b 0.001", "BLMOVE b c LEFT LEFT 0.001", "BLMPOP 0.001 1 c LEFT COUNT 2", "BZPOPMIN k 0.001",
        "BLPOP k 0.001", "BLPOP a 0.001", "BLPOP b never", "BLPOP b", "XREAD BLOCK 1 STREAMS {b}s 0", "LPOP b",
        "RPUSH b 1 2 3 4 5", "RPUSH a 6 7", "ZADD k 1 x 2 y",
    ];

    private readonly TaskCompletionSource disk = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    public async Task Random_pipelines_get_the_replies_of_single_commands_on_the_general_route()
    {
        await using RedisNode single = await RedisNode.StartRealAsync(Way.Leader), node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient expected = await single.ConnectAsync(), client = await node.ConnectAsync();
        Assert.Equal("OK", await expected.AskLineAsync("WATCH other")); // keeps its commands off the shortcut
        var random = new Random(7);
        for (int round = 0; round < Repeats.Of(40); round++)
        {
            string[] lines = random.GetItems(Lines, random.Next(1, 12));
            List<string> alone = [];
            foreach (string line in lines) alone.Add(await expected.AskLineAsync(line));

            Assert.Equal(lines.Zip(alone), lines.Zip(await client.AskLinesAsync(lines)));
        }
    }

    [Fact]
    public async Task Pops_that_find_items_share_an_entry()
    {
        await using RedisNode node = await RedisNode.StartAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        int before = node.First.Writes;

        string[] replies = await client.AskLinesAsync("RPUSH l a b c", "BLPOP l 0", "BRPOP l 0", "BLMOVE l m LEFT LEFT 0");

        Assert.Equal([":3", "[\"l\" \"a\"]", "[\"l\" \"c\"]", "\"b\""], replies);
        Assert.Equal(before + 2, node.First.Writes);
    }

    /// <summary>The try of <c>XREADGROUP</c> finds nothing, but still changes its key: it adds the consumer.</summary>
    [Theory]
    [InlineData(0, "BLPOP empty 0", "RPUSH empty x")]
    [InlineData(1, "BLPOP empty 0", "RPUSH empty x")]
    [InlineData(0, "XREADGROUP GROUP g new BLOCK 0 STREAMS s >", "XADD s * f x")]
    [InlineData(1, "XREADGROUP GROUP g new BLOCK 0 STREAMS s >", "XADD s * f x")]
    public async Task No_pop_overtakes_a_command_that_waits(int popsBefore, string waiting, string waking)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient worker = await node.ConnectAsync(), producer = await node.ConnectAsync();
        Assert.Equal([":3", "OK"], await producer.AskLinesAsync("RPUSH l a b c", "XGROUP CREATE s g 0 MKSTREAM"));
        string[] lines = [.. Enumerable.Repeat("BLPOP l 0", popsBefore), waiting, "BRPOP l 0"];

        await worker.SendAllAsync([.. lines.Select(static line => RespClient.Encode(line.Split(' ')))]);

        if (popsBefore > 0) Assert.Equal("[\"l\" \"a\"]", await worker.ReadAsync());
        await UntilAsync(async () => (await producer.AskLineAsync("INFO clients")).Contains("blocked_clients:1", StringComparison.Ordinal));
        Assert.Equal($":{3 - popsBefore}", await producer.AskLineAsync("LLEN l"));
        await producer.AskLineAsync(waking);
        Assert.Contains("\"x\"]", await worker.ReadAsync(), StringComparison.Ordinal);
        Assert.Equal("[\"l\" \"c\"]", await worker.ReadAsync());
    }

    [Fact]
    public async Task The_deadline_ends_no_try_and_earlier_replies_do_not_wait_for_it()
    {
        await using TestNode node = await TestNode.StartAsync(static settings => settings with { RedisTimeout = TimeSpan.FromSeconds(2) });
        using RespClient worker = await RespClient.OpenAsync(node.EndPoint), other = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(":1", await other.AskLineAsync("RPUSH l a"));
        node.Shard.WriteGate = disk.Task;

        await worker.SendAllAsync(RespClient.Encode("PING"), RespClient.Encode("BLPOP", "l", "0"));

        Assert.Equal("PONG", await worker.ReadAsync());
        await UntilAsync(() => node.Shard.Waiting > 0);
        Assert.StartsWith("-ERR outcome unknown", await other.AskLineAsync("INCR n"), StringComparison.Ordinal);
        disk.SetResult();
        Assert.Equal("[\"l\" \"a\"]", await worker.ReadAsync());
    }

    [Fact]
    public async Task Each_try_that_may_have_taken_an_item_says_so()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(":2", await client.AskLineAsync("RPUSH l a b"));
        int requests = 0;
        node.Shard.RefusalOf = _ => requests++ == 0 ? new Refusal(RefusalCode.LeadershipLost, "the leader has changed") : null;

        string[] replies = await client.AskLinesAsync("BLPOP l 0", "BLPOP l 0", "BLPOP l 0");

        Assert.All(replies[..2], static reply => Assert.StartsWith("-ERR outcome unknown", reply, StringComparison.Ordinal));
        Assert.Equal("[\"l\" \"a\"]", replies[2]); // this shard has dropped the entry
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Later_commands_do_not_run_if_the_client_has_left_during_a_try(bool isUnknown)
    {
        await using TestNode node = await TestNode.StartAsync();
        using var piped = new PipedServer(node);
        using RespClient observer = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(":1", await observer.AskLineAsync("RPUSH l a"));
        node.Shard.WriteGate = disk.Task;
        node.Shard.RefusalOf = key => isUnknown && key == "l" ? new Refusal(RefusalCode.LeadershipLost, "the leader has changed") : null;
        await using (PipedClient worker = piped.ConnectClosable())
        {
            await worker.SendAsync((byte[])[.. RespClient.Encode("BLPOP", "l", "0"), .. RespClient.Encode("SET", "k", "old")]);
            await UntilAsync(() => node.Shard.Waiting > 0);

            await worker.EndSendingAsync();
            disk.SetResult();
            await worker.Served;
        }

        Assert.Equal("nil", await observer.AskLineAsync("GET k"));
    }

    [Fact]
    public async Task A_try_that_is_held_up_takes_no_item_long_after_its_client_has_left()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var piped = new PipedServer(node);
        using RespClient observer = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(":1", await observer.AskLineAsync("RPUSH l a"));
        node.Shard.WriteGate = disk.Task;
        await using (PipedClient worker = piped.ConnectClosable())
        {
            RedisSession session = worker.Connection.Session;
            await worker.SendAsync(RespClient.Encode("BLPOP", "l", "0"));
            await UntilAsync(() => node.Shard.Waiting > 0);

            await worker.EndSendingAsync();
            await UntilAsync(() => session.TooLateToTry.IsCancellationRequested);
            disk.SetResult();
        }

        Assert.Equal(":1", await observer.AskLineAsync("LLEN l"));
    }
}
