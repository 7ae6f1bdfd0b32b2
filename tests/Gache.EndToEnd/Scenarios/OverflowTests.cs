using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A queue of twice the memory, with real processes.</summary>
public sealed class OverflowTests
{
    private const int Jobs = 1_600;
    private const int Batch = 20;
    private const string Queue = "queue:mail";

    private static readonly string[] Small = ["--max-memory", "16MiB", .. Shard.Steady];

    [Fact]
    public async Task A_backlog_beyond_memory_survives_the_leader_and_a_restore()
    {
        await using Shard shard = await Shard.StartAsync(3, [.. Small, "--overflow"]);
        Node leader = await shard.LeaderAsync();
        await FillAsync(leader);
        await leader.Process.KillAsync();
        Node next = await shard.LeaderAsync();
        await RunAsync("backup", "saved", "--at", next.Api);
        await RunAsync("backup", "--verify", "saved");
        Assert.Contains(" --overflow", await RunAsync("restore", "saved", "--raft-dir", "new"), StringComparison.Ordinal);
        await DrainAsync(next);

        // The backup has the setting, so a node that lacks the option holds the jobs, too.
        await using var restored = new Node("restored", shard.Folder["new"], join: null, Small);
        await restored.StartReadyAsync();
        await DrainAsync(restored);

        async Task<string> RunAsync(params string[] arguments)
        {
            await using var tool = new ChildProcess(arguments[0], ServerBinary.Path, arguments, shard.Folder.Path);
            Assert.True(await tool.ExitAsync(Wait.Deadline) == 0, tool.Log.ToString());
            return tool.Log.ToString();
        }
    }

    [Fact]
    public async Task A_node_without_a_raft_port_keeps_the_setting_when_it_is_restarted_without_the_option()
    {
        using var folder = new TestFolder();
        await using var node = new Node("lone", folder["lone"], join: null, Small) { HasRaft = false, More = ["--overflow", "queue:"] };
        await node.StartReadyAsync();
        await FillAsync(node);

        await node.Process.KillAsync();
        node.More = [];
        await node.StartReadyAsync();

        await node.RaisesAsync("option-inherited");
        string[] fields = ["overflowBytes", "coldBytes", "dataBytes", "residentBytes", "hitPercent", "diskWaits"];
        foreach ((string path, string field) in fields.Select(static one => ("cluster", one)).Append(("top", "coldBytes")))
        {
            await Wait.UntilAsync($"/{path} has {field}", async () =>
                (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/{path}")).Text.Contains(field, StringComparison.Ordinal));
        }

        await DrainAsync(node);
    }

    [Fact]
    public async Task The_limit_of_the_data_is_maxmemory_and_its_refusals_name_the_option()
    {
        await using Shard shard = await Shard.StartAsync(1, [.. Small, "--max-data", "24MiB"]);
        using RespClient client = await RespClient.OpenAsync(shard.First.Port);
        Assert.Contains("raise --max-data", await FillWithSmallJobsAsync(client), StringComparison.Ordinal);
        Assert.Equal($"[\"maxmemory\" \"{24 << 20}\"]", await client.AskAsync("CONFIG", "GET", "maxmemory"));

        Assert.Equal("OK", await client.AskAsync("CONFIG", "SET", "maxmemory", "32mb"));

        Assert.StartsWith(":", await client.AskAsync("RPUSH", Queue, "job"), StringComparison.Ordinal);
        Assert.Equal($"[\"max-memory\" \"{16 << 20}\"]", await client.AskAsync("CONFIG", "GET", "max-memory"));
        Assert.InRange(await FigureAsync(client, "used_memory_resident"), 8 << 20, 16 << 20);
    }

    [Fact]
    public async Task A_shard_that_is_filled_before_its_upgrade_fits_the_released_version()
    {
        ReleasedProgram released = ReleasedProgram.Named(ReleasedProgram.Latest);
        await using Shard shard = await released.StartAsync(() => Shard.StartAsync(1, [.. Small, "--overflow", "queue:"]));
        Node node = shard.First;
        Assert.Equal(0, await node.StopAsync());
        await node.StartReadyAsync();
        await FillAsync(node);
        using (RespClient client = await RespClient.OpenAsync(node.Port))
        {
            byte[][] sessions =
                [.. Enumerable.Range(0, 10_000).Select(static i => RespClient.Encode("SETEX", $"login:{i}", "3600", new string('s', 200)))];
            await client.SendAllAsync(sessions);
            for (int i = 0; i < sessions.Length; i++) Assert.Equal("OK", await client.ReadAsync());
            await FillWithSmallJobsAsync(client, "queue:small");
        }

        Assert.Equal(0, await node.StopAsync());
        await released.StartReadyAsync(node);

        using RespClient old = await RespClient.OpenAsync(node.Port);
        Assert.InRange(await FigureAsync(old, "used_memory"), 14 << 20, 16 << 20);
        await DrainAsync(node);
    }

    [Fact]
    public async Task Workers_that_stop_reading_their_jobs_take_no_memory_from_sessions()
    {
        const int Workers = 40, JobsOfWorker = 30;
        await using Shard shard = await Shard.StartAsync(1, [.. Small, "--overflow", "queue:"]);
        await HasSettingAsync(shard.First);
        using RespClient client = await RespClient.OpenAsync(shard.First.Port);
        string job = new('j', 500_000);
        for (int i = 0; i < 4 * JobsOfWorker; i++) Assert.Equal("OK", await client.AskAsync("SET", $"queue:{i}", job));

        List<RespClient> workers = [];
        try
        {
            for (int worker = 0; worker < Workers; worker++)
            {
                workers.Add(await RespClient.OpenAsync(shard.First.Port));
                IEnumerable<int> numbers = Enumerable.Range(worker % 4 * JobsOfWorker, JobsOfWorker);
                await workers[^1].SendAllAsync([.. numbers.Select(static i => RespClient.Encode("GET", $"queue:{i}"))]);
                Assert.True(await workers[^1].ReadAsync() == $"\"{job}\"", "the first job is wrong");
                Assert.Equal("OK", await client.AskAsync("SET", $"session:{worker}", "ann"));
            }
        }
        finally
        {
            workers.ForEach(static worker => worker.Dispose());
        }
    }

    [Fact]
    public async Task Downloads_of_jobs_that_stand_still_take_no_memory_from_sessions()
    {
        const int Downloads = 8;
        await using Shard shard = await Shard.StartAsync(1, [.. Small, "--overflow", "queue:", "--max-value", "4MiB"]);
        Node node = shard.First;
        await HasSettingAsync(node);
        for (int i = 0; i < Downloads; i++)
            Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key($"queue:{i}"), new byte[4 << 20])).Status);

        TcpClient[] clients = [.. Enumerable.Range(0, Downloads).Select(static _ => new TcpClient { ReceiveBufferSize = 4_096 })];
        try
        {
            CancellationToken cancel = TestContext.Current.CancellationToken;
            for (int i = 0; i < Downloads; i++)
            {
                await clients[i].ConnectAsync(IPAddress.Loopback, node.Port, cancel);
                await clients[i].GetStream().WriteAsync(Encoding.ASCII.GetBytes($"GET /key/queue:{i} HTTP/1.0\r\n\r\n"), cancel);
                byte[] start = new byte["HTTP/1.1 200".Length];
                await clients[i].GetStream().ReadExactlyAsync(start, cancel);
                Assert.EndsWith(" 200", Encoding.ASCII.GetString(start), StringComparison.Ordinal);
                Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key($"session:{i}"), [1])).Status);
            }
        }
        finally
        {
            foreach (TcpClient client in clients) client.Dispose();
        }
    }

    [Fact]
    public async Task A_worker_puts_jobs_back_into_a_full_backlog_at_any_node_and_after_a_failover()
    {
        await using Shard shard = await Shard.StartAsync(3, ["--max-memory", "16MiB", "--redis-mode", "standalone", .. Shard.Steady]);
        Node leader = await shard.LeaderAsync();
        Node follower = shard.Running.First(node => node != leader);
        using RespClient producer = await RespClient.OpenAsync(follower.Port);
        using RespClient near = await RespClient.OpenAsync(leader.Port), far = await RespClient.OpenAsync(follower.Port);
        string job = new('j', 1_500), result = new('r', 20_000);
        await PushUntilRefusedAsync(50);
        foreach (RespClient worker in new[] { near, far }) Assert.Equal($"\"{job}\"", await worker.AskAsync("RPOP", Queue));
        await PushUntilRefusedAsync(1);
        Assert.Equal("OK", await near.AskAsync("SET", "queue:result", result));

        string push = $"{follower.Url}/redis/rpush/{Queue}";
        await PushUntilRefusedAsync(1);
        Assert.Contains("OOM", (await follower.Client.SendAsync(HttpMethod.Post, push, new byte[800_000])).Text, StringComparison.Ordinal);
        Assert.Equal(200, (await follower.Client.SendAsync(HttpMethod.Post, $"{follower.Url}/redis/rpop/{Queue}")).Status);
        await PushUntilRefusedAsync(1);
        Assert.Equal(200, (await follower.Client.SendAsync(HttpMethod.Post, push, new byte[3_000])).Status);

        await leader.Process.KillAsync();
        await shard.LeaderAsync();
        await PushUntilRefusedAsync(1);
        Assert.StartsWith(":", await far.AskAsync("RPUSH", Queue, job), StringComparison.Ordinal);

        async Task PushUntilRefusedAsync(int count)
        {
            string reply;
            do reply = await producer.AskAsync(["LPUSH", Queue, .. Enumerable.Repeat(job, count)]);
            while (reply.StartsWith(':'));
            Assert.StartsWith("-OOM", reply, StringComparison.Ordinal);
        }
    }

    /// <summary>Pushes jobs that are too small for version 0.8.0 to keep them on disk. Returns the refusal.</summary>
    private static async Task<string> FillWithSmallJobsAsync(RespClient client, string queue = Queue)
    {
        string[] push = ["RPUSH", queue, .. Enumerable.Repeat(new string('j', 300), 200)];
        string reply;
        do reply = await client.AskAsync(push);
        while (reply.StartsWith(':'));
        Assert.StartsWith("-OOM", reply, StringComparison.Ordinal);
        return reply;
    }

    private static async Task<long> FigureAsync(RespClient client, string name) => long.Parse(
        string.Concat((await client.AskAsync("INFO", "memory")).Split($"{name}:")[1].TakeWhile(char.IsAsciiDigit)),
        CultureInfo.InvariantCulture);

    private static Task HasSettingAsync(Node node) => Wait.UntilAsync("the log has the setting", async () =>
    {
        Answer head = await node.Client.SendAsync(HttpMethod.Head, $"{node.Url}/backup");
        return Convert.FromBase64String(head.Headers.GetValueOrDefault("Gache-Settings", "")).AsSpan().IndexOf("db0/"u8) >= 0;
    });

    private static async Task FillAsync(Node node)
    {
        await HasSettingAsync(node);
        using var producer = new RedisCaller(node);
        Assert.True(await producer.TryConnectAsync());
        for (int first = 0; first < Jobs; first += Batch)
            Assert.Equal([$":{first + Batch}"], await producer.AskAsync($"RPUSH {Queue} {string.Join(' ', BatchAt(first))}"));

        Assert.Equal(["OK"], await producer.AskAsync("SET session:1 ann"));
    }

    private static IEnumerable<string> BatchAt(int first) => Enumerable.Range(first, Batch)
        .Select(static number => string.Concat(Enumerable.Repeat(number.ToString("D10", CultureInfo.InvariantCulture), 2_000)));

    private static async Task DrainAsync(Node node)
    {
        using var worker = new RedisCaller(node);
        Assert.Equal(["\"ann\"", $":{Jobs}"], await worker.RepeatAsync("GET session:1", $"LLEN {Queue}"));
        string info = (await worker.AskAsync("INFO memory"))[0];
        string onDisk = string.Concat(info.Split("overflow_disk_bytes:")[1].TakeWhile(char.IsAsciiDigit));
        Assert.InRange(long.Parse(onDisk, CultureInfo.InvariantCulture), 16_000_000, 33_000_000);
        for (int first = 0; first < Jobs; first += Batch)
        {
            string[] replies = await worker.AskAsync([.. Enumerable.Repeat($"LPOP {Queue}", Batch)]);
            Assert.True(BatchAt(first).Select(static job => $"\"{job}\"").SequenceEqual(replies), $"a job from {first} on is wrong");
        }

        Assert.Equal([":0"], await worker.AskAsync($"LLEN {Queue}"));
    }
}
