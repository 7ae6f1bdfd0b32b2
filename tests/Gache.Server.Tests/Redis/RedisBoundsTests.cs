using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Replication;
using Gache.Server.Resp;
using Gache.Tests;
using Microsoft.AspNetCore.Connections;
using Xunit;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Redis;

/// <summary>The commands and replies of Redis clients take a bounded amount of memory (P10).</summary>
[StartsFirst]
public sealed class RedisBoundsTests
{
    private const int Half = 512 * 1024;

    private static readonly string Large = new('x', Half);

    /// <summary>One short command may name a large value again and again.</summary>
    [Fact]
    public async Task A_reply_has_at_most_a_third_of_the_memory()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(48));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        Assert.Equal(":1", await client.AskAsync("HSET", "h", "f", Large));
        string[] again = [.. Enumerable.Repeat("k", 40)];
        string[] fields = [.. Enumerable.Repeat("f", 40)];
        Assert.StartsWith("-ERR", Short(await client.AskAsync(["MGET", .. again])), StringComparison.Ordinal);
        Assert.StartsWith("-ERR", Short(await client.AskAsync(["HMGET", "h", .. fields])), StringComparison.Ordinal);

        foreach (string[][] part in new string[][][] { [["MGET", .. again]], [.. again.Select(key => new[] { "GET", key })] })
        {
            await client.AskAsync("MULTI");
            await client.AskAsync("SET", "done{k}", "1");
            foreach (string[] command in part) Assert.Equal("QUEUED", await client.AskAsync(command));
            Assert.StartsWith("-ERR", Short(await client.AskAsync("EXEC")), StringComparison.Ordinal);
            Assert.Equal("nil", await client.AskAsync("GET", "done{k}"));
        }

        Assert.Equal("PONG", await client.AskAsync("PING"));
    }

    [Theory]
    [InlineData("DOCS")]
    [InlineData("INFO")]
    public async Task A_command_is_not_described_thousands_of_times(string word)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.StartsWith("-ERR COMMAND can describe at most",
            Short(await client.AskAsync(["COMMAND", word, .. Enumerable.Repeat("set", 2_000)])), StringComparison.Ordinal);
    }

    /// <summary>Their replies are short, however large the values are.</summary>
    [Theory]
    [InlineData("EXISTS", ":40")]
    [InlineData("TOUCH", ":40")]
    public async Task Commands_that_need_no_values_take_any_number_of_large_ones(string command, string reply)
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        Assert.Equal(reply, await client.AskAsync([command, .. Enumerable.Repeat("k", 40)]));
        await UntilAsync(() => node.Shard.HeldBytes == 0);
    }

    [Fact]
    public async Task A_part_of_a_value_can_be_read_however_large_the_value_is()
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { MaxValueBytes = 8 * 1024 * 1024 });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", new string('x', 5 * 1024 * 1024) + "end"));
        Assert.Equal("\"end\"", await client.AskLineAsync("GETRANGE k -3 -1"));
        Assert.Equal("-ERR value is not an integer or out of range", await client.AskLineAsync("GETRANGE k x 1"));
    }

    [Fact]
    public async Task A_client_that_reads_slowly_holds_few_values()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        await client.SendAllAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "k"), 80)]);
        for (int replies = 0; replies < 80; replies++)
        {
            Assert.Equal(Half + 2, (await client.ReadAsync()).Length);
            if (replies == 0) await UntilAsync(() => node.Shard.HeldBytes <= ManyLimits.MaxBatchBytes + Half);
        }

        await UntilAsync(() => node.Shard.HeldBytes == 0);
    }

    [Fact]
    public async Task A_client_that_leaves_holds_none()
    {
        await using TestNode node = await TestNode.StartAsync();
        using (RespClient client = await RespClient.OpenAsync(node.EndPoint))
        {
            Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
            await client.SendAllAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "k"), 80)]);
            Assert.Equal(Half + 2, (await client.ReadAsync()).Length);
            Assert.NotEqual(0, node.Shard.HeldBytes);
        }

        await UntilAsync(() => node.Shard.HeldBytes == 0);
    }

    [Fact]
    public async Task The_list_of_keys_is_no_larger_than_other_replies()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(48));
        await node.Served.FillAsync(Enumerable.Range(0, 9_000).Select(i => $"{i}{new string('k', 2_000)}"));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.StartsWith("-ERR", Short(await client.AskAsync("KEYS", "*")), StringComparison.Ordinal);
        Assert.StartsWith("[", await client.AskAsync("KEYS", "1*"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_error_quotes_no_long_words()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        foreach (string[] command in new string[][] { ["CLIENT", Large], ["HELLO", "3", Large], ["EXPIRE", "k", "1", Large], [Large] })
            Assert.InRange((await client.AskAsync(command)).Length, 10, 1_100);
    }

    [Fact]
    public async Task Names_of_connections_are_short_words()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.StartsWith("-ERR", await client.AskAsync("CLIENT", "SETNAME", Large), StringComparison.Ordinal);
        Assert.StartsWith("-ERR", Short(await client.AskAsync("HELLO", "2", "SETNAME", Large)), StringComparison.Ordinal);
        Assert.StartsWith("-ERR", await client.AskAsync("HELLO", "2", "SETNAME", "a\nid=1"), StringComparison.Ordinal);
        Assert.Equal("nil", await client.AskLineAsync("CLIENT GETNAME"));
    }

    /// <summary>Otherwise each quiet connection could keep the memory of the largest command that it ever sent.</summary>
    [Fact]
    public async Task A_connection_gives_back_the_memory_of_a_large_command()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        using RespClient other = await RespClient.OpenAsync(node.EndPoint);
        await client.SendAllAsync(RespClient.Encode("CLIENT", "SETNAME", "it"), RespClient.Encode("SET", "k", Large), "*1\r\n$4\r\nPI"u8.ToArray());
        Assert.Equal("OK", await client.ReadAsync());
        Assert.Equal("OK", await client.ReadAsync());
        string line = "";
        for (int looks = 0; looks < 200 && !line.Contains("qbuf=10 qbuf-free=0 ", StringComparison.Ordinal); looks++)
        {
            await Task.Delay(10, TestContext.Current.CancellationToken);
            line = (await other.AskLineAsync("CLIENT LIST")).Split('\n').Single(one => one.Contains("name=it ", StringComparison.Ordinal));
        }

        Assert.Contains("qbuf=10 qbuf-free=0 ", line, StringComparison.Ordinal);
        await client.SendAsync("NG\r\n"u8.ToArray());
        Assert.Equal("PONG", await client.ReadAsync());
    }

    [Fact]
    public async Task Transactions_that_wait_for_their_end_share_a_budget()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(256));
        using PipedServer server = PipedServer.WithoutCutOffs(node);
        var clients = new List<PipedClient>();
        string reply = "+QUEUED";
        try
        {
            while (reply == "+QUEUED" && clients.Count < 50)
            {
                clients.Add(server.Connect());
                await clients[^1].AskAsync("MULTI");
                for (int i = 0; i < 7 && reply == "+QUEUED"; i++) reply = await clients[^1].AskAsync("SET", "k", Large);
            }

            Assert.StartsWith("-TRYAGAIN", reply, StringComparison.Ordinal);
            Assert.StartsWith("-EXECABORT", await clients[^1].AskAsync("EXEC"), StringComparison.Ordinal);
            Assert.Equal("+OK", await clients[^1].AskAsync("MULTI"));
            Assert.Equal("+QUEUED", await clients[^1].AskAsync("SET", "k", "small"));
            Assert.Equal(("*1", "+OK"), (await clients[^1].AskAsync("EXEC"), await clients[^1].ReadAsync()));

            // Each of these ends gives the room back.
            Assert.Equal("*7", await clients[0].AskAsync("EXEC"));
            Assert.Equal("+OK", await clients[1].AskAsync("DISCARD"));
            Assert.Equal("+RESET", await clients[2].AskAsync("RESET"));
            Assert.Equal("+OK", await clients[^1].AskAsync("MULTI"));
            for (int i = 0; i < 7; i++) Assert.Equal("+QUEUED", await clients[^1].AskAsync("SET", "k", Large));
        }
        finally
        {
            foreach (PipedClient client in clients) await client.DisposeAsync();
        }
    }

    /// <summary>Many short commands and watched keys take memory, too.</summary>
    [Fact]
    public async Task Short_commands_and_watched_keys_count_for_the_budget_of_transactions()
    {
        await using TestNode node = await TestNode.StartRealAsync(TestNode.WithMemory(256));
        using PipedServer server = PipedServer.WithoutCutOffs(node);
        var clients = new List<PipedClient>();
        try
        {
            for (string reply = "+QUEUED"; reply == "+QUEUED" && clients.Count < 50;)
            {
                clients.Add(server.Connect());
                await clients[^1].AskAsync("MULTI");
                for (int i = 0; i < 7 && reply == "+QUEUED"; i++) reply = await clients[^1].AskAsync("SET", "k", Large);
            }

            // Less than half a MiB is free now.
            await using PipedClient pings = server.Connect();
            await pings.SendAsync(Encoding.ASCII.GetBytes($"MULTI\r\n{string.Concat(Enumerable.Repeat("PING\r\n", 9_000))}DISCARD\r\n"));
            var replies = new HashSet<string>();
            for (int i = 0; i < 9_002; i++) replies.Add((await pings.ReadAsync()).Split(' ')[0]);
            Assert.Contains("-TRYAGAIN", replies);

            string[] keys = [.. Enumerable.Range(0, 128).Select(i => $"{{t}}{i}{new string('k', 2_000)}")];
            for (int i = 0; i < 3; i++)
            {
                clients.Add(server.Connect());
                string watched = await clients[^1].AskAsync(["WATCH", .. keys]);
                if (i == 0) Assert.Equal("+OK", watched);
                if (i == 2) Assert.StartsWith("-TRYAGAIN", watched, StringComparison.Ordinal);
            }

            Assert.Equal("+OK", await clients[^3].AskAsync("UNWATCH"));
            Assert.Equal("+OK", await clients[^1].AskAsync(["WATCH", .. keys]));
        }
        finally
        {
            foreach (PipedClient client in clients) await client.DisposeAsync();
        }
    }

    /// <summary>Clients that do not read must not fill the memory, and not keep others out for long.</summary>
    [Theory]
    [InlineData("MGET k k k k k k k k k k k k k k k k k k k k k k k k k k k k k k")]
    [InlineData("HGETALL h")]
    [ThoroughData("HGET h f")]
    [ThoroughData("HMGET h f")]
    [ThoroughData("GETRANGE k{h} 0 -1")]
    [InlineData("GETEX k{h} PERSIST")] // its reply cannot be refused after it has run
    public async Task Large_replies_share_a_budget(string line)
    {
        const int HashBytes = 7 * 1024 * 1024;
        await using TestNode node = await TestNode.StartRealAsync(
            settings => settings with { MaxValueBytes = 8 * 1024 * 1024, Memory = new(256 << 20) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        if (line[0] == 'H') Assert.Equal(":1", await client.AskAsync("HSET", "h", "f", new string('x', HashBytes)));
        if (line[0] == 'G') Assert.Equal("OK", await client.AskAsync("SET", "k{h}", new string('x', HashBytes)));

        string[] command = line.Split(' ');
        var silent = new List<TcpClient>();
        try
        {
            long mostTaken = 0;
            for (int i = 0; i < 24; i++)
            {
                silent.Add(new TcpClient());
                await silent[^1].ConnectAsync(node.EndPoint, TestContext.Current.CancellationToken);
                byte[] first = RespClient.Encode(command);
                await silent[^1].GetStream().WriteAsync(first, TestContext.Current.CancellationToken);
                await silent[^1].GetStream().ReadExactlyAsync(first.AsMemory(0, 1), TestContext.Current.CancellationToken);
                Assert.NotEqual('-', (char)first[0]);
                mostTaken = Math.Max(mostTaken, node.Host.Settings.Memory.Taken);
            }

            // The replies have more than the budget together. So the last ones have waited until the first clients were disconnected.
            long limit = node.Host.Settings.RedisBudgetBytes;
            Assert.InRange(mostTaken, limit / 2, limit + HashBytes);
            Assert.NotEqual('-', Short(await client.AskAsync(command))[0]);
        }
        finally
        {
            foreach (TcpClient one in silent) one.Dispose();
        }
    }

    [Theory]
    [InlineData(Way.Leader, "GETEX k PERSIST")]
    [InlineData(Way.Follower, "GET k")]
    [InlineData(Way.Follower, "GETEX k PERSIST")]
    [InlineData(Way.Leader, "MULTI", "GET k", "EXEC")]
    [InlineData(Way.Follower, "MULTI", "GET k", "EXEC")]
    public async Task Clients_that_read_nothing_exceed_the_budget_of_replies_by_one_at_most(Way way, params string[] lines)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        await node.First.WriteAsync(TestNode.Free, Store.Commands.Command.EncodeSet("k"u8, new byte[Half]));
        using var server = new PipedServer(node.Node);
        Primitives.ByteBudget answers = server.Server.Answers;
        answers.Take(answers.LimitBytes - (3 * Half));
        List<PipedClient> clients = [];
        Task<string> reply = Task.FromResult("");
        while (clients.Count < 8 && reply.IsCompleted)
        {
            clients.Add(server.Connect());
            await clients[^1].SendAsync(lines.SelectMany(static line => RespClient.Encode(line.Split(' '))).ToArray());
            reply = ReadLastHeadAsync(clients[^1]);
            await Polling.UntilAsync(() => reply.IsCompleted || server.IsAReplyWaiting);
        }

        (long takenBytes, bool waits) = (answers.Taken, !reply.IsCompleted);
        foreach (PipedClient client in clients[..^1]) await client.DisposeAsync();
        Assert.Equal(lines.Length == 1 ? $"${Half}" : "*1", await reply);
        await clients[^1].DisposeAsync();
        Assert.True(waits);
        Assert.InRange(takenBytes, answers.LimitBytes - (2 * Half), answers.LimitBytes + Half);

        // The replies before EXEC may wait with that of EXEC.
        async Task<string> ReadLastHeadAsync(PipedClient client)
        {
            foreach (string _ in lines[1..]) await client.ReadLineAsync();
            return await client.ReadLineAsync();
        }
    }

    /// <summary>The values of the other commands fill the memory before the election ends.</summary>
    [Fact]
    public async Task A_command_whose_shard_has_no_leader_is_not_blamed_for_the_large_values_of_others()
    {
        int tries = 0;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        node.Shard.RefusalOf = _ =>
            Interlocked.Increment(ref tries) <= 25 ? new Refusal(RefusalCode.NotLeader, "an election is running") : null;
        await client.SendAllAsync([RespClient.Encode("SET", "a", "1"), .. Enumerable.Repeat(RespClient.Encode("GET", "k"), 40)]);
        Assert.Equal("OK", await client.ReadAsync());
        for (int replies = 0; replies < 40; replies++) Assert.StartsWith("\"xxx", Short(await client.ReadAsync()), StringComparison.Ordinal);
    }

    /// <summary>When the second one can be read here, the values that fill the memory are still waiting for it.</summary>
    [Fact]
    public Task Several_reads_whose_slots_arrive_late_are_carried_out() =>
        StallMeter.RoundAsync(TestNode.LoneRouter.LeaderTimeout, static async () =>
    {
        const int Values = (ManyLimits.MaxBatchBytes / Half) + 1;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using RespClient client = await RespClient.OpenTimedAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "k", Large));
        var tries = new ConcurrentDictionary<string, int>();
        node.Shard.ReadRefusalOf = key => key != "k" && tries.AddOrUpdate(key, 1, static (_, before) => before + 1) <= 25
            ? new Refusal(RefusalCode.NotServed, "the slot is moving") : null;
        await client.SendAllAsync([RespClient.Encode("GET", "a"), RespClient.Encode("GET", "b"), .. Enumerable.Repeat(RespClient.Encode("GET", "k"), Values)]);
        Assert.Equal("nil", await client.ReadAsync());
        Assert.Equal("nil", await client.ReadAsync());
        for (int replies = 0; replies < Values; replies++) Assert.StartsWith("\"xxx", Short(await client.ReadAsync()), StringComparison.Ordinal);
    });

    /// <summary>The time that a client takes to read is not the node's.</summary>
    [Fact]
    public async Task A_slow_reader_gets_all_values_of_a_pipeline()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromSeconds(3) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.SendAllAsync([RespClient.Encode("SET", "k", Large), .. Enumerable.Repeat(RespClient.Encode("GET", "k"), 80)]);
        Assert.Equal("OK", await client.ReadAsync());
        for (int replies = 0; replies < 80; replies++)
        {
            await Task.Delay(50, TestContext.Current.CancellationToken); // it is slow: all replies together take longer than the node's patience
            Assert.StartsWith("\"xxx", Short(await client.ReadAsync()), StringComparison.Ordinal);
        }
    }

    [Fact(DisableParallelization = true)] // it measures the memory of the process
    public async Task Watching_keys_holds_none_of_their_values()
    {
        const int Keys = 24;
        const int Bytes = 2 * 1024 * 1024;
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1), MaxValueBytes = Bytes });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] keys = [.. Enumerable.Range(0, Keys).Select(i => $"{{t}}{i}")];
        string value = new('x', Bytes);
        foreach (string key in keys) Assert.Equal("OK", await client.AskAsync("SET", key, value));
        long before = 0;
        node.Shard.GateOf = key =>
        {
            if (key == keys[^1]) before = GC.GetTotalMemory(forceFullCollection: true); // the last time, only this key is still to be read
            return null;
        };
        long held = long.MaxValue;
        for (int i = 0; i < 3; i++) // the least counts, because the node frees other memory, too
        {
            Assert.Equal("OK", await client.AskAsync(["WATCH", .. keys]));
            held = Math.Min(held, before - GC.GetTotalMemory(forceFullCollection: true));
        }

        Assert.InRange(held, long.MinValue, Keys / 2 * Bytes);
    }

    /// <summary>The errors for late commands are sent while the commands are still running. Afterwards the connection waits until they were read.</summary>
    [Fact]
    public async Task A_client_that_quits_and_does_not_read_the_errors_for_late_commands_is_disconnected()
    {
        await using TestNode node = await TestNode.StartAsync();
        using var server = new RedisListener(new ApiSettings { AdvertisedApi = "node1.test:8001", Version = "1.2.3" }, node.Host.Parts);
        (Pipe toNode, Pipe toClient) = (new Pipe(), new Pipe(new PipeOptions(pauseWriterThreshold: 2, resumeWriterThreshold: 1)));

        // The context is not disposed: its Abort cancels on the thread pool, and would then end the process.
        var connection = new DefaultConnectionContext("1", new Transport(toNode.Reader, toClient.Writer), new Transport(toClient.Reader, toNode.Writer));
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.Gate = gate.Task;
        Task serving = server.ServeAsync(connection);
        await toNode.Writer.WriteAsync("SET k v\r\nQUIT\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        await UntilAsync(() => server.Host.Sessions.Values.Single().Connection.Poll(long.MaxValue, 0)); // all commands are late
        gate.SetResult();
        await UntilAsync(() =>
        {
            server.Host.Sessions.Values.Single().Connection.Poll(0, long.MaxValue); // every client has read nothing for too long
            return connection.ConnectionClosed.IsCancellationRequested;
        });
        await toClient.Reader.CompleteAsync();
        await toNode.Writer.CompleteAsync();
        await serving;
    }

    private sealed class Transport(PipeReader input, PipeWriter output) : IDuplexPipe
    {
        public PipeReader Input => input;

        public PipeWriter Output => output;
    }

    private static string Short(string reply) => reply.Length > 100 ? reply[..100] : reply;
}
