using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>Several applications are at their limits at once, and the others notice nothing (P10).</summary>
public sealed class NeighbourTests
{
    private const int MaxConnections = 20;
    private const int KeysOfBatch = 50;
    private const int BatchesToFill = 80; // of each cache: 40 MB, and both together have more than the two shards hold

    private static readonly string Payload = new('p', 10_000);

    /// <summary>Each round opens a connection. Without a pause, the closed ones would use up the machine's ports.</summary>
    private static readonly TimeSpan ReconnectPause = TimeSpan.FromMilliseconds(20);

    [Fact]
    public async Task Beside_a_full_quota_a_leak_and_full_caches_a_fourth_application_gets_no_error_and_workers_lose_no_job()
    {
        await using ApplicationCluster cluster = await StartAsync("--max-memory", "32MiB");
        string shop = await cluster.AddAsync("shop", """{"memoryBytes":1048576}"""), blog = await cluster.AddAsync("blog");
        string leaky = await cluster.AddAsync("leaky", $$"""{"connections":{{MaxConnections}}}""");
        RespClient[] caches =
        [
            await cluster.LogInAsync(0, await cluster.AddAsync("pages", """{"evict":"db0"}""")),
            await cluster.LogInAsync(1, await cluster.AddAsync("images", """{"evict":"db0"}""")),
        ];
        RespClient producer = await cluster.LogInAsync(1, shop);
        List<string> accepted = [];
        int[] batches = new int[caches.Length];

        await ProduceAsync(producer, accepted);
        Assert.InRange(accepted.Count, 80, 110);
        for (int i = 0; i < 2 * MaxConnections; i++) await cluster.LogInAsync(i % 2, leaky);
        using var end = new CancellationTokenSource();
        Task<int> fourth = RepeatAsync(round => UseAsync(cluster, blog, round), end.Token);
        Task others = Task.WhenAll(caches
            .Select((cache, i) => RepeatAsync(round => CacheAsync(cache, batches[i] = round), end.Token))
            .Append(RepeatAsync(round => LeakAsync(cluster, leaky, round), end.Token)));
        List<string> done = [];
        try
        {
            // This polls the caches' progress, and ends at once if one of them fails.
            while (batches.Min() < BatchesToFill && !fourth.IsCompleted)
                await Task.WhenAny(others, Task.Delay(50, TestContext.Current.CancellationToken)).Unwrap();

            // At first the producer takes the space of each finished job. Then the workers drain the queue.
            RespClient[] workers = [await cluster.LogInAsync(0, shop), await cluster.LogInAsync(1, shop)];
            while (await WorkAsync(workers[done.Count % 2]) is { } job)
            {
                done.Add(job);
                if (done.Count <= 20) await ProduceAsync(producer, accepted);
            }
        }
        finally
        {
            await end.CancelAsync();
        }

        await others;
        int rounds = await fourth;
        Assert.Equal(accepted, done);
        Assert.Equal($":{rounds}", await (await cluster.LogInAsync(0, blog)).AskLineAsync("DBSIZE"));
        Assert.Contains(":0", await Task.WhenAll(caches.Select(static cache => cache.AskLineAsync("EXISTS 0:0 0:1 0:2 0:3"))));
    }

    /// <summary>A cursor is the hash of a name. So another reply would confirm a guessed name (P13).</summary>
    [Theory]
    [InlineData(0, "SCAN CURSOR MATCH {b}* COUNT 1")]
    [InlineData(1, "SCAN CURSOR MATCH {b}* COUNT 1")]
    [InlineData(0, "EVAL return(redis.call('SCAN','CURSOR','MATCH','{b}*','COUNT',1)) 1 {b}")]
    public async Task The_cursor_of_a_neighbor_gets_the_same_reply_as_an_unknown_one(int node, string scan)
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(node, await cluster.AddAsync("shop", Spread));
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog", Spread));
        foreach (RespClient client in (RespClient[])[shop, blog])
            await client.AskAsync(["MSET", .. Enumerable.Range(0, 1_100).SelectMany(static i => (string[])[$"{{b}}{i}", "v"])]);

        ulong cursor = ulong.Parse((await AskAsync(blog, 0)).Split('"')[1], CultureInfo.InvariantCulture);
        Assert.NotEqual(0ul, cursor);
        Assert.Equal(await AskAsync(shop, cursor ^ 1), await AskAsync(shop, cursor));

        Task<string> AskAsync(RespClient client, ulong at) =>
            client.AskLineAsync(scan.Replace("CURSOR", $"{at}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task One_application_cannot_take_all_dumps_of_a_node()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        RespClient shop = await cluster.LogInAsync(0, password);
        for (int i = 0; i < 24; i++) await shop.AskAsync("SET", $"k{i}", RandomNumberGenerator.GetHexString(1_000_000));
        using TcpClient first = new() { ReceiveBufferSize = 4_096 }, second = new(), ofNeighbor = new();

        Assert.StartsWith("$", await BeginDumpAsync(first, password), StringComparison.Ordinal);
        Assert.StartsWith("-TRYAGAIN", await BeginDumpAsync(second, password), StringComparison.Ordinal);
        Assert.StartsWith("$", await BeginDumpAsync(ofNeighbor, await cluster.AddAsync("blog")), StringComparison.Ordinal);

        async Task<string> BeginDumpAsync(TcpClient client, string login)
        {
            CancellationToken end = TestContext.Current.CancellationToken;
            await client.ConnectAsync(IPEndPoint.Parse(cluster.Nodes.Api(0)), end);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes($"AUTH {login}\r\nSYNC\r\n"), end);
            using var lines = new StreamReader(client.GetStream(), leaveOpen: true);
            string? line;
            do line = await lines.ReadLineAsync(end);
            while (line is "+OK" or ""); // empty lines keep the client waiting
            return line!;
        }
    }

    /// <summary>Runs rounds until the end, and returns their number.</summary>
    private static async Task<int> RepeatAsync(Func<int, Task> run, CancellationToken end)
    {
        int round = 0;
        while (!end.IsCancellationRequested) await run(round++);
        return round;
    }

    /// <summary>Adds jobs until the quota refuses one.</summary>
    private static async Task ProduceAsync(RespClient producer, List<string> accepted)
    {
        string reply;
        while ((reply = await producer.AskAsync("LPUSH", "{b}wait", $"{accepted.Count}{Payload}"))[0] == ':')
        {
            accepted.Add($"{accepted.Count}");
            Assert.InRange(accepted.Count, 1, 200);
        }

        Assert.StartsWith("-OOM", reply, StringComparison.Ordinal);
    }

    /// <summary>Pops a job, and holds it in a hash until it is done, as Celery does. Returns its id; null if there is none.</summary>
    private static async Task<string?> WorkAsync(RespClient worker)
    {
        string reply = await worker.AskAsync("RPOP", "{b}wait");
        if (reply == "nil") return null;
        string job = reply.Trim('"');
        Assert.Equal(":1", await worker.AskAsync("HSET", "{b}unacked", "job", job + new string('t', 20_000)));
        Assert.Equal(":1", await worker.AskAsync("HDEL", "{b}unacked", "job"));
        return job.TrimEnd('p');
    }

    private static async Task CacheAsync(RespClient cache, int batch) => Assert.Equal(
        ["OK"], (await cache.AskLinesAsync([.. Enumerable.Range(0, KeysOfBatch).Select(i => $"SET {batch}:{i} {Payload}")])).Distinct());

    private static async Task LeakAsync(ApplicationCluster cluster, string password, int round)
    {
        using RespClient refused = await RespClient.OpenAsync(IPEndPoint.Parse(cluster.Nodes.Api(round % 2)));
        await PlayAsync(refused, $"AUTH {password} => -ERR max number of clients reached");
        await Task.Delay(ReconnectPause, TestContext.Current.CancellationToken);
    }

    /// <summary>Opens a new connection, and adds a key.</summary>
    private static async Task UseAsync(ApplicationCluster cluster, string password, int round)
    {
        using RespClient client = await RespClient.OpenAsync(IPEndPoint.Parse(cluster.Nodes.Api(round % 2)));
        await PlayAsync(client, $"AUTH {password} => OK\nSET post:{round} v => OK\nGET post:{round} => \"v\"");
        await Task.Delay(ReconnectPause, TestContext.Current.CancellationToken);
    }
}
