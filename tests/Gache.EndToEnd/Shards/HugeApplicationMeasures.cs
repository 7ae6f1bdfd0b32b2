using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>One application has millions of keys, all in one slot. Run it by hand (long-forms.md).</summary>
public sealed class HugeApplicationMeasures : IAsyncDisposable
{
    private const string Root = "root", Password = "password-of-the-huge-application";
    private const int Batch = 1_000, Counters = 50 * Batch;

    private static readonly int Keys = Variable("GACHE_APPLICATION_KEYS") ?? 5_000_000;
    private static readonly string Value = new('v', 32);
    private static readonly string[] Options = ["--requirepass", Root, "--max-memory", "3GiB", .. Shard.Steady];
    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(20);

    private readonly ShardedCluster cluster = ShardedCluster.NotStarted(replicas: 1, Options);
    private readonly Client admin = new(token: Root);
    private readonly List<RespClient> connections = [];
    private readonly Stopwatch step = new();
    private long writes;
    private TimeSpan longestWrite;

    [Fact(Explicit = true)]
    public async Task It_moves_under_writes_and_a_mass_expiry_is_backed_up_and_is_deleted_by_pattern_at_alternating_nodes()
    {
        foreach (Node node in cluster.Nodes) node.Start();
        await cluster.ReadyAsync();
        byte[] options = JsonSerializer.SerializeToUtf8Bytes(new { password = Password });
        Answer added = await admin.SendAsync(HttpMethod.Put, $"{cluster.Nodes[0].Url}/apps/huge", options);
        int shard = ShardedCluster.ShardOf(added.Json.GetProperty("slot").GetInt32());
        (Node source, Node target) = (cluster.Nodes[shard], cluster.Nodes[(shard + 1) % 3]);
        RespClient atSource = await ConnectAsync(source), atTarget = await ConnectAsync(target);
        await Wait.UntilAsync("the target reaches the source", async () => await atTarget.AskLineAsync("DEL session:0") == ":0");

        step.Start();
        await FillAsync(atSource, Keys, static i => $"SET session:{i} {Value} EX 86400");
        DateTimeOffset end = DateTimeOffset.UtcNow + (step.Elapsed / 5 * 2) + TimeSpan.FromSeconds(10);
        Report($"{Keys} keys were written");
        await FillAsync(atSource, Keys / 5, i => $"SET page:{i} {Value} PXAT {end.ToUnixTimeMilliseconds()}");
        await Wait.UntilAsync("the pages expire soon", () => Task.FromResult(DateTimeOffset.UtcNow > end.AddSeconds(-4)), LongWait);
        Assert.True(DateTimeOffset.UtcNow < end, "the pages were not written fast enough to expire during the move");
        await using var writers = new BackgroundClients([await NewWriterAsync(source, "a"), await NewWriterAsync(target, "b")]);
        await writers.UntilAsync("the writers have begun", () => Interlocked.Read(ref writes) >= 2 * Batch);
        Report($"{Keys / 5} more keys wait for their expiry");

        await TypeAsync("app", "move", "huge", target.Api, "--yes", "--at", source.Api);
        Report("the application has moved");
        Assert.Equal(":0", await atTarget.AskLineAsync($"EXISTS page:0 page:{(Keys / 5) - 1}"));
        string size = $":{Keys + (2 * Counters)}";
        await Wait.UntilAsync("no page is left", async () =>
        {
            writers.ThrowIfFailed();
            return await atTarget.AskLineAsync("DBSIZE") == size;
        }, LongWait);
        Report("all expired keys are gone");

        await TypeAsync("backup", "huge.gache", "--at", source.Api);
        await writers.StopAsync();
        Report($"the backup has {new FileInfo(cluster.Folder["huge.gache"]).Length >> 20} MiB");

        (long deleted, int pages) = await DeleteSessionsAsync(atSource, atTarget);
        Assert.Equal((Keys, $":{2 * Counters}"), (deleted, await atSource.AskLineAsync("DBSIZE")));
        Report($"{pages} pages of a scan were deleted");

        await TypeAsync("import", "huge.gache", "--app", "huge", "--prefix", "session:", "--at", target.Api);
        Assert.Equal([size, $"\"{Value}\""], await atTarget.AskLinesAsync("DBSIZE", $"GET session:{Keys - 1}"));
        Report("the deleted keys came back from the backup");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RespClient connection in connections) connection.Dispose();
        admin.Dispose();
        await cluster.DisposeAsync();
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private static async Task FillAsync(RespClient client, int count, Func<int, string> write)
    {
        foreach (int[] batch in Enumerable.Range(0, count).Chunk(Batch))
            Assert.Equal(["OK"], (await client.AskLinesAsync([.. batch.Select(write)])).Distinct());
    }

    /// <summary>Asks another node for each page, as through a balancer, and deletes its keys. A key that comes twice fails.</summary>
    private static async Task<(long Deleted, int Pages)> DeleteSessionsAsync(params RespClient[] clients)
    {
        (long deleted, int pages, string cursor) = (0, 0, "0");
        do
        {
            RespClient client = clients[pages++ % clients.Length];
            string page = await client.AskLineAsync($"SCAN {cursor} MATCH session:* COUNT {Batch}");
            Assert.StartsWith("[", page, StringComparison.Ordinal);
            string[] words = page.Split(['[', ']', '"', ' '], StringSplitOptions.RemoveEmptyEntries);
            if (words.Length > 1) Assert.Equal($":{words.Length - 1}", await client.AskAsync(["DEL", .. words[1..]]));
            (cursor, deleted) = (words[0], deleted + words.Length - 1);
        }
        while (cursor != "0");
        return (deleted, pages);
    }

    /// <summary>Returns a client that increments its counters in pipelines, without a pause. Each reply must be the next number.</summary>
    private async Task<Func<Task<bool>>> NewWriterAsync(Node node, string name)
    {
        RespClient client = await ConnectAsync(node);
        int round = 0;
        return async () =>
        {
            round++;
            foreach (int[] batch in Enumerable.Range(0, Counters).Chunk(Batch))
            {
                long began = Stopwatch.GetTimestamp();
                Assert.Equal([$":{round}"], (await client.AskLinesAsync([.. batch.Select(i => $"INCR counter:{name}:{i}")])).Distinct());
                lock (step) longestWrite = TimeSpan.FromTicks(Math.Max(longestWrite.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
                Interlocked.Add(ref writes, Batch);
            }

            return true;
        };
    }

    private async Task<RespClient> ConnectAsync(Node node)
    {
        RespClient client = await RespClient.OpenAsync(node.Port);
        connections.Add(client);
        Assert.Equal("OK", await client.AskAsync("AUTH", Password));
        return client;
    }

    private async Task TypeAsync(params string[] words)
    {
        Dictionary<string, string> login = new() { ["GACHE_PASSWORD"] = Root };
        await using var tool = new ChildProcess(words[0], ServerBinary.Cli, words, cluster.Folder.Path, login);
        Assert.True(await tool.ExitAsync(LongWait) == 0, $"{tool.Log}");
    }

    /// <summary>Prints the figures of a step, and begins the next one.</summary>
    private void Report(string what)
    {
        string memory = string.Join(", ", cluster.Nodes.Select(static node => ProcessMemory.PeakKilobytes(node.Process) >> 10));
        lock (step)
        {
            TestContext.Current.SendDiagnosticMessage(
                $"{step.Elapsed.TotalSeconds:0.0} s: {what}. {Interlocked.Exchange(ref writes, 0)} increments meanwhile; "
                + $"the slowest pipeline took {longestWrite.TotalMilliseconds:0} ms. The nodes' peak memory in MiB: {memory}");
            longestWrite = TimeSpan.Zero;
            step.Restart();
        }
    }
}
