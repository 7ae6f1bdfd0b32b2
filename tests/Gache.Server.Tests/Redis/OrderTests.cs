using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Http.Many;
using Microsoft.AspNetCore.Connections;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The commands of one connection take effect in their order, and a command on keys of one slot is atomic (P14).</summary>
public sealed class OrderTests
{
    private static readonly Refusal Election = new(RefusalCode.NotLeader, "an election is running");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_order_explains_the_replies_to_concurrent_pipelines(bool isAtFollower) =>
        Assert.Null(await FindFaultAsync(isAtFollower, commands: 1_500));

    /// <summary>A leader that was just elected may refuse one command and take the next.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_order_explains_the_replies_while_the_leader_refuses_some_writes(bool isAtFollower) =>
        Assert.Null(await FindFaultAsync(isAtFollower, commands: 1_500, static _ => Random.Shared.Next(4) == 0 ? Election : null));

#if DEBUG
    [Theory]
    [InlineData(PlantedFault.ReadsBesideWrites, false)]
    [InlineData(PlantedFault.ReadsBesideWrites, true)]
    [InlineData(PlantedFault.KeysOfSlotReadApart, false)]
    [InlineData(PlantedFault.KeysOfSlotReadApart, true)]
    public async Task The_histories_show_a_planted_fault(PlantedFault fault, bool isAtFollower)
    {
        Planted.InFlow.Value = fault;
        Assert.NotNull(await FindFaultAsync(isAtFollower, commands: 20_000));
    }
#endif

    [Theory]
    [InlineData("SET a 1", "GET b", "nil")]
    [InlineData("GET a", "SET b 1", "OK")]
    public async Task A_command_waits_for_an_earlier_one_of_the_other_kind(string first, string second, string reply)
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect();
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.Gate = gate.Task;
        await client.SendAsync((byte[])[.. RespClient.Encode(first.Split(' ')), .. RespClient.Encode(second.Split(' '))]);
        int begun = node.Shard.Waiting;
        gate.SetResult();
        Assert.Equal(1, begun);
        await client.ReadAsync();
        Assert.Equal(reply == "OK" ? "+OK" : "$-1", await client.ReadAsync());
    }

    /// <summary>They share one sync.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_do_not_wait_for_each_other(bool isAtFollower)
    {
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync();
        if (isAtFollower) LeaderCalls.Follow(node, leader);
        MemoryShard shard = isAtFollower ? leader : node.Shard;
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        var disk = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        shard.WriteGate = disk.Task;
        Task<string[]> replies = client.AskLinesAsync("DEL {a}1 {a}2", "SET b 1", "DEL {c}1 {c}2", "INCR d");
        for (int looks = 0; looks < 2_000 && shard.Waiting < 4; looks++) await Task.Delay(5, TestContext.Current.CancellationToken);
        int begun = shard.Waiting;
        disk.SetResult();
        Assert.Equal(4, begun);
        Assert.Equal([":0", "OK", ":0", ":1"], await replies);
    }

    /// <summary>The second read would show an earlier state than the first.</summary>
    [Fact]
    public async Task A_refused_read_is_not_sent_again_after_a_later_one()
    {
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync();
        LeaderCalls.Follow(node, leader);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        int reads = 0;
        leader.ReadRefusalOf = _ => reads++ == 0 ? Election : null;
        Assert.Equal(["-CLUSTERDOWN an election is running", "nil"], await client.AskLinesAsync("GET a", "GET b"));
    }

    [Fact]
    public async Task A_write_to_a_moving_slot_is_sent_again_after_writes_to_other_slots()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        int writes = 0;
        node.Shard.RefusalOf = _ => writes++ == 0 ? new Refusal(RefusalCode.NotServed, "the slot has moved") : null;
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("SET a 1", "SET b 1"));
        writes = 0;
        Assert.Equal(["-NOTAPPLIED TRYAGAIN the slot has moved", "OK"], await client.AskLinesAsync("SET {a}1 1", "SET {a}2 1"));
    }

    /// <summary>Each wait takes a second, and the commands for other shards would wait with it.</summary>
    [Fact]
    public async Task A_pipeline_waits_for_a_missing_leader_only_once()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        int triesOfSecond = 0;
        node.Shard.RefusalOf = key =>
        {
            if (key == "second") triesOfSecond++;
            return Election;
        };
        string[] replies = await client.AskLinesAsync("SET first 1", "GET a", "SET second 1", "GET a");
        Assert.Equal(["-NOTAPPLIED CLUSTERDOWN an election is running", "nil", "-CLUSTERDOWN an election is running", "nil"], replies);
        Assert.InRange(triesOfSecond, 1, 2);
    }

    [Fact]
    public async Task A_follower_that_may_answer_reads_still_shows_the_writes_of_the_same_pipeline()
    {
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync();
        LeaderCalls.Follow(node, leader);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(["OK", "OK", "\"1\""], await client.AskLinesAsync("READONLY", "SET a 1", "GET a"));
        Assert.Equal("nil", await client.AskLineAsync("GET a"));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(128, 1)]
    [InlineData(300, 3)]
    public async Task Keys_of_one_slot_are_removed_by_as_few_transactions_as_possible(int count, int writes)
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] keys = [.. Enumerable.Range(0, count).Select(static i => $"{{t}}{i}")];
        node.Shard.Fill(keys.Skip(1));
        Assert.Equal($":{count - 1}", await client.AskAsync(["DEL", .. keys]));
        Assert.Equal(writes, node.Shard.Writes);
        Assert.Equal(":0", await client.AskAsync(["EXISTS", .. keys]));
    }

    [Theory]
    [InlineData("{t}other", "[OK]")]
    [InlineData("{t}watched", "nil")]
    public async Task A_removal_of_several_keys_changes_a_watched_key_only_if_it_existed(string made, string reply)
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskLineAsync("WATCH {t}watched"));
        node.Shard.Fill([made]);
        Assert.Equal([":1", "OK", "QUEUED", reply],
            await client.AskLinesAsync("DEL {t}other {t}watched {t}other", "MULTI", "SET {t}a 1", "EXEC"));
    }

    /// <summary>Without joined reads an answer ends after a mebibyte.</summary>
    [Fact]
    public async Task Large_values_of_one_slot_come_in_one_answer_or_not_at_all()
    {
        const int Bytes = 1024 * 1024;
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync();
        LeaderCalls calls = LeaderCalls.Follow(node, leader);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string value = new('x', Bytes);
        Assert.Equal("OK", await client.AskAsync("SET", "k", value));
        Assert.Equal([":" + Bytes, $"[\"{value}\" \"{value}\"]"], await client.AskLinesAsync("STRLEN k", "MGET k k"));
        Assert.Equal(3, calls.Count);
        string[] tooMany = [.. Enumerable.Repeat("k", (ManyLimits.MaxJoinedBytes / Bytes) + 1)];
        Assert.StartsWith("-ERR keys of one slot are read together", await client.AskAsync(["MGET", .. tooMany]), StringComparison.Ordinal);
        Assert.Equal($":{tooMany.Length}", await client.AskAsync(["EXISTS", .. tooMany]));
        Assert.Equal(0, leader.HeldBytes);
    }

    /// <summary>The values of the first command fill the memory in the middle of the second.</summary>
    [Fact]
    public async Task A_command_that_finds_no_memory_for_all_its_values_reads_all_of_them_again()
    {
        const int Bytes = 1024 * 1024;
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "{t}large", new string('x', Bytes)));
        int readsOfFirst = 0;
        node.Shard.GateOf = key =>
        {
            if (key == "{t}first") readsOfFirst++;
            return null;
        };
        string[] replies = await client.AskLinesAsync([.. Enumerable.Repeat("STRLEN {t}large", 16), "MGET {t}first {t}large {t}last"]);
        Assert.Equal(Bytes + "[nil \"\" nil]".Length, replies[^1].Length);
        Assert.Equal(2, readsOfFirst);
    }

    [Theory]
    [InlineData("this node does not know calls of kind 20", ":1000")] // the words of the released versions
    [InlineData("this node is overloaded", "-CLUSTERDOWN")]
    public async Task Only_a_leader_of_an_earlier_version_reads_the_keys_of_a_slot_apart(string refusal, string reply)
    {
        using var leader = new MemoryShard();
        await using TestNode node = await TestNode.StartAsync();
        LeaderCalls.Follow(node, leader).RefusalOfJoinedReads = refusal;
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] keys = [.. Enumerable.Range(0, 1_000).Select(static i => $"{{t}}{i}")];
        leader.Fill(keys);
        Assert.StartsWith(reply, await client.AskAsync(["EXISTS", .. keys]), StringComparison.Ordinal);
    }

    /// <summary>The connections are served in the flow of the test, so that they see a planted fault.</summary>
    private static async Task<string?> FindFaultAsync(bool isAtFollower, int commands, Func<string, Refusal?>? refusalOf = null)
    {
        using var leader = new MemoryShard { IsSlow = true, RefusalOf = refusalOf };
        await using TestNode node = await TestNode.StartAsync();
        if (isAtFollower) LeaderCalls.Follow(node, leader);
        else node.Host.Serve(leader);
        using var server = new PipedServer(node);
        var serving = new System.Collections.Concurrent.ConcurrentBag<Task>();
        string? fault;
        using (var history = new RedisHistory(ConnectAsync)) fault = await history.FindFaultAsync(commands);
        await Task.WhenAll(serving);
        return fault;

        async Task<RespClient> ConnectAsync(int number)
        {
            using var listener = new TcpListener(IPAddress.Loopback, 0);
            listener.Start();
            RespClient client = await RespClient.OpenAsync((IPEndPoint)listener.LocalEndpoint);
            serving.Add(ServeAsync(await listener.AcceptSocketAsync()));
            return client;
        }

        async Task ServeAsync(Socket socket)
        {
            socket.NoDelay = true;
            await using var stream = new NetworkStream(socket, ownsSocket: true);
            var transport = new Transport(PipeReader.Create(stream, new(bufferSize: 64 * 1024)), PipeWriter.Create(stream));

            // The context is not disposed: its Abort cancels on the thread pool, and would then end the process.
            await server.Server.ServeAsync(new DefaultConnectionContext("1", transport, transport));
        }
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
