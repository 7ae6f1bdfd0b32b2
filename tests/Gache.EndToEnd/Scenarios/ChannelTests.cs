using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Channels with real processes: at all nodes, through failovers and moves, and in both versions of the protocol.</summary>
public sealed class ChannelTests
{
    [Fact]
    public async Task Subscribers_get_messages_and_notifications_as_from_Redis()
    {
        await using Shard shard = await Shard.StartAsync(1, "--redis-notify", "KEA", "--request-timeout", "60s");
        using RespClient old = await ConnectAsync(shard.First), modern = await ConnectAsync(shard.First);
        using RespClient writer = await ConnectAsync(shard.First);
        Assert.Equal("[\"subscribe\" \"news\" :1]", await old.AskLineAsync("SUBSCRIBE news __keyevent@1__:expired"));
        Assert.Equal("[\"subscribe\" \"__keyevent@1__:expired\" :2]", await old.ReadAsync());
        Assert.StartsWith("-ERR Can't execute 'get'", await old.AskLineAsync("GET k"), StringComparison.Ordinal);
        Assert.Equal("[\"pong\" \"\"]", await old.AskLineAsync("PING"));
        await modern.AskLinesAsync("HELLO 3", "PSUBSCRIBE n*", "SSUBSCRIBE news");
        Assert.Equal("nil", await modern.AskLineAsync("GET k"));

        await writer.AskAsync("EVAL", "redis.call('PUBLISH', 'news', 'undone') redis.call('GET', '\\0gache/access')", "0");
        string[] replies = await writer.AskLinesAsync("PUBLISH news a", "SPUBLISH news b", "PUBSUB NUMSUB news", "PUBSUB NUMPAT");
        Assert.Equal([":2", ":1", "[\"news\" :1]", ":1"], replies);
        Assert.Equal("[\"message\" \"news\" \"a\"]", await old.ReadAsync());
        Assert.EndsWith("\"pmessage\" \"n*\" \"news\" \"a\"]", await modern.ReadAsync(), StringComparison.Ordinal);
        Assert.EndsWith("\"smessage\" \"news\" \"b\"]", await modern.ReadAsync(), StringComparison.Ordinal);

        await writer.AskLinesAsync("SELECT 1", "SET session 1 PX 1");
        Assert.Equal("[\"message\" \"__keyevent@1__:expired\" \"session\"]", await old.ReadAsync());
        Assert.Equal(["RESET", ":1"], await old.AskLinesAsync("RESET", "PUBLISH news c"));
    }

    [Fact]
    public async Task An_expiry_is_redirected_to_another_node_and_the_death_of_the_tracking_node_invalidates_everything()
    {
        await using Shard shard = await Shard.StartAsync(3, Shard.Steady);
        Node leader = await shard.LeaderAsync(), follower = shard.Nodes.First(node => node != leader);
        using RespClient target = await ConnectAsync(leader), cache = await ConnectAsync(follower);
        string id = (await target.AskLinesAsync("CLIENT ID", "SUBSCRIBE __redis__:invalidate"))[0][1..];
        await Wait.UntilAsync("the follower has caught up", async () => await cache.AskLineAsync("PING") == "PONG");
        Assert.Equal(["OK", "OK"], await cache.AskLinesAsync($"CLIENT TRACKING ON BCAST NOLOOP REDIRECT {id}", "SET k 1 PX 50"));
        Assert.Equal("[\"message\" \"__redis__:invalidate\" [\"k\"]]", await target.ReadAsync());

        await follower.Process.KillAsync();
        Assert.Equal("[\"message\" \"__redis__:invalidate\" nil]", await target.ReadAsync());
    }

    [Theory]
    [ThoroughData(false)]
    [InlineData(true)]
    public Task Subscribers_at_living_nodes_miss_no_message_and_are_counted_while_leaders_are_killed(bool hasClusterPorts) =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        string[] options = ["--request-timeout", "60s"];
        await using Shard shard = hasClusterPorts ? await Shard.StartOfClusterAsync(3, options) : await Shard.StartAsync(3, options);
        var subscribers = new Dictionary<Node, RespClient>();
        try
        {
            int next = 0;
            foreach (Node node in shard.Nodes) subscribers[node] = await SubscribeAsync(node);
            for (int kills = 0; kills < 2; kills++)
            {
                Node leader = await shard.LeaderAsync();
                using RespClient publisher = await ConnectAsync(shard.Nodes.First(node => node != leader));
                int first = next;
                for (Task? killing = null; killing is not { IsCompleted: true } || next < first + 200; next++)
                {
                    if (next == first + 20) killing = leader.Process.KillAsync();
                    Assert.InRange(await PublishAsync(publisher, "news", next), 2, 3);
                }

                foreach (Node node in shard.Nodes.Where(node => node != leader))
                    for (int i = first; i < next; i++) Assert.Equal(Message("news", i), await subscribers[node].ReadAsync());

                subscribers[leader].Dispose();
                await Wait.UntilAsync("the dead node's subscriber is forgotten", async () =>
                    await publisher.AskLineAsync("PUBSUB NUMSUB news") == "[\"news\" :2]");
                await leader.StartReadyAsync();
                subscribers[leader] = await SubscribeAsync(leader);
            }
        }
        finally
        {
            foreach (RespClient client in subscribers.Values) client.Dispose();
        }
    });

    /// <summary>A node waits a second for the leader to take its report, and confirms the command then at the latest.</summary>
    [Fact]
    public Task The_count_at_the_leader_is_right_as_soon_as_a_client_has_left_many_channels() =>
        StallMeter.RoundWithDiskAsync(TimeSpan.FromSeconds(1), async () =>
    {
        await using Shard shard = await Shard.StartAsync(2, Shard.Steady);
        Node leader = await shard.LeaderAsync();
        using RespClient client = await ConnectAsync(shard.Nodes.First(node => node != leader)), publisher = await ConnectAsync(leader);
        foreach ((string command, int count) in new[] { ("SUBSCRIBE", 1), ("UNSUBSCRIBE", 0) })
        {
            var clock = Stopwatch.StartNew();
            await client.AskAsync([command, .. Enumerable.Range(0, 3_000).Select(static i => $"c{i}")]);
            for (int i = 1; i < 3_000; i++) await client.ReadAsync();
            TimeSpan took = clock.Elapsed;
            (string expected, string counted) = ($"[\"c2999\" :{count}]", await publisher.AskLineAsync("PUBSUB NUMSUB c2999"));
            if (counted != expected) TimeLimitException.ThrowIfLonger(took, TimeSpan.FromSeconds(1)); // the node's wait for the leader
            Assert.Equal(expected, counted);
        }
    });

    [Fact]
    public Task Messages_cross_shards_and_keep_their_order_while_their_slots_move() =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(1, "--request-timeout", "60s");
        string[] shards = await cluster.ShardIdsAsync();
        using RespClient subscriber = await SubscribeAsync(cluster.Nodes[2]), publisher = await ConnectAsync(cluster.Nodes[1]);
        int slot = Store.Slots.Slot.Of("news"u8), next = 0;
        foreach (string target in new[] { shards[2], shards[0] })
        {
            await cluster.MoveAsync(cluster.Nodes[0], $"[[{slot},{slot}]]", target);
            await Wait.UntilAsync("the slot has moved", async () =>
            {
                for (int i = 0; i < 20; i++) Assert.Equal(1, await PublishAsync(publisher, "news", next++));
                return await cluster.MovesLeftAsync() == 0;
            });
        }

        for (int i = 0; i < next; i++) Assert.Equal(Message("news", i), await subscriber.ReadAsync());
    });

    [Fact]
    public async Task A_subscriber_that_reads_nothing_is_disconnected_and_holds_up_nobody()
    {
        await using Shard shard = await Shard.StartAsync(1, "--request-timeout", "60s");
        using RespClient slow = await SubscribeAsync(shard.First), quick = await SubscribeAsync(shard.First);
        using RespClient publisher = await ConnectAsync(shard.First);
        string large = new('m', 1_000_000);
        await Wait.UntilAsync("only one subscriber is left", async () =>
        {
            string count = await publisher.AskAsync("PUBLISH", "news", large);
            Assert.Contains(large, await quick.ReadAsync(), StringComparison.Ordinal);
            return count == ":1";
        });
    }

    private static Task<RespClient> ConnectAsync(Node node) => RespClient.OpenTimedAsync(node.Port);

    private static string Message(string channel, int number) => $"[\"message\" \"{channel}\" \"{number}\"]";

    private static async Task<RespClient> SubscribeAsync(Node node)
    {
        RespClient client = await ConnectAsync(node);
        Assert.Equal("[\"subscribe\" \"news\" :1]", await client.AskLineAsync("SUBSCRIBE news"));
        return client;
    }

    private static async Task<int> PublishAsync(RespClient client, string channel, int number)
    {
        string reply = await client.AskLineAsync($"PUBLISH {channel} {number}");
        Assert.StartsWith(":", reply, StringComparison.Ordinal);
        return int.Parse(reply[1..], CultureInfo.InvariantCulture);
    }
}
