using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>P20: a command or script that writes nothing pauses nobody.</summary>
/// <remarks>A script that never ends has five minutes. So a client that waits for it fails the test, however busy the machine is.</remarks>
public sealed class LongReadTests
{
    private const string UntilEnd = "while not redis.call('GET', 'end') do end return 'ended'";
    private const string Count = "local sum = 0 for i = 1, 5e4 do sum = sum + redis.call('GET', KEYS[1]) end";

    private static readonly string[] Options = [.. Shard.Steady, "--max-command-time", "5m"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task All_clients_of_all_nodes_go_on_beside_a_script_that_never_ends(bool hasClusterPorts)
    {
        await using Shard shard = await (hasClusterPorts ? Shard.StartOfClusterAsync(3, Options) : Shard.StartAsync(3, Options));

        // A subscriber that begins at a leader reads its node's own history, also after that node has become a follower.
        using RespClient first = await SubscribeAtLeaderAsync(shard, 0), second = await SubscribeAtLeaderAsync(shard, 1);
        using RespClient third = await SubscribeAtLeaderAsync(shard, 2), runner = await RespClient.OpenAsync(shard.First.Port);
        (Task<string> running, Node reader) = await LendAsync(shard, runner);

        foreach (Node node in shard.Nodes)
        {
            using RespClient client = await RespClient.OpenAsync(node.Port);
            Assert.Equal(["OK", $"\"{node.Name}\""], await client.AskLinesAsync($"SET other {node.Name}", "GET other"));
            await client.AskLineAsync($"PUBLISH news {node.Name}");
            foreach (RespClient subscriber in (RespClient[])[first, second, third])
                Assert.Contains(node.Name, await subscriber.ReadAsync(), StringComparison.Ordinal);

            Answer stale = await shard.Client.SendAsync(HttpMethod.Get, $"{reader.Key("other")}?level=stale");
            Assert.Equal((200, node.Name), (stale.Status, stale.Text));
            await node.ReadyAsync();
        }

        Assert.False(running.IsCompleted);
        using RespClient killer = await RespClient.OpenAsync((await shard.LeaderAsync()).Port);
        Assert.Equal("OK", await killer.AskLineAsync("SCRIPT KILL"));
        Assert.StartsWith("-ERR Script killed by user", await running, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_begins_again_when_its_leader_or_its_reader_dies(bool isLeader)
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        Node spare = shard.Another("spare");
        spare.More = [.. Options, "--spare", "--priority", "0"];
        await spare.StartReadyAsync();

        // The leader names the spare first, so the script's client is at a voter that survives in both cases.
        Node leader = await shard.LeaderAsync(), follower = shard.Nodes.First(node => node != leader);
        using RespClient runner = await RespClient.OpenAsync(follower.Port), writer = await RespClient.OpenAsync(follower.Port);
        (Task<string> running, Node reader) = await LendAsync(shard, runner);
        Assert.Same(spare, reader);
        Assert.Equal("OK", await writer.AskLineAsync("SET end 1"));

        await (isLeader ? leader : reader).Process.KillAsync();

        Assert.Equal("\"ended\"", await running);
        Assert.Equal("OK", await writer.AskLineAsync("SET end 2"));
    }

    [Fact]
    public async Task A_read_leaves_a_member_that_stops_responding()
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        Node leader = await shard.LeaderAsync();
        using RespClient runner = await RespClient.OpenAsync(leader.Port), writer = await RespClient.OpenAsync(leader.Port);
        (Task<string> running, Node reader) = await LendAsync(shard, runner);
        Assert.Equal("OK", await writer.AskLineAsync("SET end 1"));

        reader.Process.Send(UnixSignal.Stop);

        Assert.Equal("\"ended\"", await running);
    }

    [Fact]
    public async Task A_lent_member_that_loses_its_leader_answers_its_stale_reads_itself()
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        using RespClient runner = await RespClient.OpenAsync(shard.First.Port);
        (_, Node reader) = await LendAsync(shard, runner);

        foreach (Node other in shard.Nodes.Where(node => node != reader)) other.Process.Send(UnixSignal.Stop);
        Answer stale = await shard.Client.SendAsync(HttpMethod.Get, $"{reader.Key("k")}?level=stale");

        Assert.Equal((200, "1"), (stale.Status, stale.Text));
    }

    [Fact]
    public async Task A_hash_whose_fields_keep_expiring_is_read_once_beside_writes()
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        using RespClient client = await RespClient.OpenAsync(shard.First.Port), writer = await RespClient.OpenAsync(shard.First.Port);
        const string Fill = "for i = 1, 200000 do redis.call('HSETEX', KEYS[1], 'PX', i, 'FIELDS', 1, i, i) end";
        Assert.Equal("nil", await client.AskAsync("EVAL", Fill, "1", "hash"));
        await AwaitReaderAsync(shard.Nodes, client);
        double before = await CountLongReadsAsync(shard.Nodes);

        Task<string> reading = client.AskLineAsync("HGETALL hash");
        while (!reading.IsCompleted) await writer.AskLineAsync("SET other 1");

        Assert.Contains("\"200000\"", await reading, StringComparison.Ordinal);
        Assert.Equal(before + 1, await CountLongReadsAsync(shard.Nodes));
    }

    [Fact]
    public async Task A_script_that_writes_at_its_end_takes_effect_once_and_skips_the_follower_the_next_time()
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        using RespClient client = await RespClient.OpenAsync(shard.First.Port);
        await AwaitReaderAsync(shard.Nodes, client);
        double before = await CountLongReadsAsync(shard.Nodes);

        Assert.Equal(":2", await client.AskAsync("EVAL", $"{Count} return redis.call('INCR', KEYS[1])", "1", "k"));
        Assert.Equal(":3", await client.AskAsync("EVAL", $"{Count} return redis.call('INCR', KEYS[1])", "1", "k"));

        Assert.Equal(before + 1, await CountLongReadsAsync(shard.Nodes));
    }

    [Fact]
    public async Task Scripts_that_write_do_not_wait_for_a_long_read()
    {
        await using Shard shard = await Shard.StartAsync(3, Options);
        using RespClient runner = await RespClient.OpenAsync(shard.First.Port);
        (Task<string> running, _) = await LendAsync(shard, runner);
        foreach (Node node in shard.Nodes)
        {
            // The first script does not name its write, so only its first try shows it.
            using RespClient client = await RespClient.OpenAsync(node.Port);
            Assert.Equal(":50000", await client.AskAsync("EVAL", $"redis.call(ARGV[1], 'a', 1) {Count} return sum", "1", "k", "SET"));
            Assert.Equal("OK", await client.AskAsync("EVAL", $"{Count} return redis.call('SET', 'a', sum)", "1", "k"));
        }

        Assert.False(running.IsCompleted);
    }

    [Fact]
    public async Task Followers_read_a_large_hash_for_the_clients_of_all_shards()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3, Options);
        using RespClient writer = await RespClient.OpenAsync(cluster.Nodes[0].Port);
        await writer.AskAsync("EVAL", "for i = 1, 200000 do redis.call('HSET', KEYS[1], i, i) end", "1", "{k}hash");
        await AwaitReaderAsync(cluster.Nodes, writer);
        double before = await CountLongReadsAsync(cluster.Nodes);

        foreach (Node node in cluster.Nodes)
        {
            using RespClient client = await RespClient.OpenAsync(node.Port);
            Assert.Contains("\"200000\"", await client.AskLineAsync("HGETALL {k}hash"), StringComparison.Ordinal);
        }

        Assert.Equal(before + cluster.Nodes.Count, await CountLongReadsAsync(cluster.Nodes));
    }

    private static async Task<RespClient> SubscribeAtLeaderAsync(Shard shard, int number)
    {
        await shard.TransferToAsync(shard.Nodes[number]);
        RespClient subscriber = await RespClient.OpenAsync(shard.Nodes[number].Port);
        await subscriber.AskLineAsync("SUBSCRIBE news");
        return subscriber;
    }

    private static async Task<double> CountLongReadsAsync(IEnumerable<Node> nodes) =>
        (await Task.WhenAll(nodes.Select(static node => node.CountAsync("gache_server_long_reads_total")))).Sum();

    /// <summary>Sets the key k to 1, and waits until a follower of its shard has caught up far enough to run a long read.</summary>
    private static async Task AwaitReaderAsync(IEnumerable<Node> nodes, RespClient client)
    {
        Assert.Equal("OK", await client.AskLineAsync("SET k 1"));
        await Wait.UntilAsync("a follower runs a long read", async () =>
        {
            Assert.Equal(":50000", await client.AskAsync("EVAL", $"{Count} return sum", "1", "k"));
            return await CountLongReadsAsync(nodes) > 0;
        });
    }

    /// <summary>Sends a script that never ends on the state that it meets. Returns when a member runs it.</summary>
    private static async Task<(Task<string> Running, Node Reader)> LendAsync(Shard shard, RespClient runner)
    {
        await AwaitReaderAsync(shard.Running, runner);
        runner.Patience = Wait.Deadline;
        Task<string> running = runner.AskAsync("EVAL", UntilEnd, "0");
        using RespClient writer = await RespClient.OpenAsync((await shard.LeaderAsync()).Port);
        return (running, await Wait.ForAsync("a member applies none of its entries", async () =>
        {
            for (int i = 0; i < 10; i++) await writer.AskLineAsync("INCR writes");
            foreach (Node node in shard.Running)
            {
                double unapplied = await node.CountAsync("gache_raft_commit_index") - await node.CountAsync("gache_raft_applied_index");
                if (unapplied > 50 && await node.CountAsync("gache_server_is_lent") == 1) return node;
            }

            return null;
        }));
    }
}
