using System.Text.Json;
using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>Checks what follows from an application's single slot: it moves as a whole, and scans must cope with its size.</summary>
public sealed class MovedApplicationTests
{
    [Fact]
    public async Task Writers_workers_subscribers_and_transactions_go_on_through_moves()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string password = await cluster.AddAsync("shop");
        RespClient twin = await cluster.LogInAsync(0, await cluster.AddAsync("twin"));
        RespClient[] clients = await Task.WhenAll(Enumerable.Range(0, 6).Select(i => cluster.LogInAsync(i % 2, password)));
        (RespClient subscriber, RespClient worker, RespClient producer, RespClient idle) = (clients[0], clients[1], clients[2], clients[3]);
        await twin.AskLineAsync("SET jobs mine");
        await subscriber.AskLineAsync("SUBSCRIBE news");
        Task<string> blocked = idle.AskLineAsync("BLPOP late 0");
        await FillAsync(producer, 5_000);

        Task moves = MoveThereAndBackAsync();
        Task<int>[] writers = [WriteAsync(clients[4], "a"), WriteAsync(clients[5], "b")];
        for (int job = 1; !moves.IsCompleted; job++)
        {
            Task<string> popped = worker.AskLineAsync("BLPOP jobs 0");
            string[] replies = await producer.AskLinesAsync("MULTI", "INCR count", $"RPUSH jobs {job}", $"PUBLISH news {job}", "EXEC");
            Assert.StartsWith($"[:{job} :1 ", replies[^1], StringComparison.Ordinal);
            Assert.Contains($"\"{job}\"", await popped, StringComparison.Ordinal);
            Assert.Contains($"\"{job}\"", await subscriber.ReadAsync(), StringComparison.Ordinal);
        }

        await moves;
        await PlayAsync(producer, $"DBSIZE => :{5_001 + (await Task.WhenAll(writers)).Sum()}\nRPUSH late x => :1");
        Assert.Contains("\"x\"", await blocked, StringComparison.Ordinal);
        await PlayAsync(twin, "GET jobs => \"mine\"\nDBSIZE => :1");

        async Task<int> WriteAsync(RespClient writer, string prefix)
        {
            int count = 0;
            for (; !moves.IsCompleted; count += 200) await FillAsync(writer, 200, $"{prefix}{count}:");
            return count;
        }

        async Task MoveThereAndBackAsync()
        {
            string[] said = new string[3];
            for (int i = 0; i < said.Length; i++) said[i] = await cluster.TypeAsync($"app move shop {cluster.Nodes.Api(i % 2)} --yes");
            Assert.All(said[1..], static text => Assert.Contains("moves the application shop (", text, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task The_queue_of_a_spread_application_is_named_and_blocks_nothing_after_its_removal()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.AddAsync("shop");
        RespClient queue = await cluster.LogInAsync(0, await cluster.AddAsync("mail", """{"spread":true}"""));
        for (int i = 0; i < 600; i++) await queue.AskLinesAsync("MULTI", $"SET job:{i} 1", "RPUSH waiting 1", "EXEC");

        string plans = "";
        for (int node = 0; node < 2; node++)
            plans += await cluster.TypeAsync($"cluster move 0-8191,12000-16383 --to {cluster.Nodes.Api(node)} --dry-run");

        Assert.Contains("applications: mail", plans, StringComparison.Ordinal);
        Assert.Contains("are spread", await cluster.TypeAsync($"app move mail {cluster.Nodes.Api(0)}", 1), StringComparison.Ordinal);
        JsonElement shop = (await cluster.AskAsync(HttpMethod.Get, "/apps")).Json.GetProperty("applications")[1];
        Assert.Matches($@"mail .* all\b.*\s+shop .* {shop.GetProperty("shard").GetString()![..8]}", await cluster.TypeAsync("app list"));

        await cluster.TypeAsync("app remove mail --yes");
        for (int node = 0; node < 2; node++)
        {
            string plan = await cluster.TypeAsync($"cluster rebalance --weight {cluster.Nodes.Api(node)}=3 --dry-run");
            Assert.DoesNotContain("used together", plan, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deletion_by_pattern_at_alternating_nodes_reads_each_key_once(bool isScript)
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        RespClient[] nodes = [await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password)];
        await FillAsync(nodes[0], 6_000);
        string[] before = isScript ? ["EVAL", "return redis.call('SCAN', unpack(ARGV))", "0"] : ["SCAN"];
        List<string> found = [];
        int calls = 0;
        for (string? cursor = null; cursor != "0"; calls++)
        {
            string[] page = [.. (await nodes[calls % 2].AskAsync([.. before, cursor ?? "0"])).Split('"').Where((_, i) => i % 2 == 1)];
            (cursor, string[] keys) = (page[0], page[1..]);
            found.AddRange(keys);
            Assert.InRange(keys.Length, 0, 1_100);
            if (keys.Length > 0) await nodes[0].AskAsync(["DEL", .. keys[(keys.Length / 2)..]]); // with the key of the cursor
        }

        Assert.Equal((6_000, 6_000), (found.Count, found.Distinct().Count()));
    }

    [Theory]
    [InlineData("RANDOMKEY")]
    [InlineData("EVAL return(redis.call('RANDOMKEY')) 0")]
    public async Task A_random_key_comes_from_all_parts_of_a_large_slot(string command)
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        RespClient[] nodes = [await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password)];
        foreach (string prefix in (string[])["a", "b", "c"]) await FillAsync(nodes[0], 2_000, prefix);
        await PlayAsync(nodes[0], "SELECT 1 => OK\nSET z 1 => OK\nSELECT 0 => OK");
        foreach (RespClient node in nodes)
        {
            HashSet<char> parts = [];
            for (int i = 0; i < 100; i++) parts.Add((await node.AskLineAsync(command))[1]);
            Assert.Equal("abc", string.Concat(parts.Order()));
        }
    }

    private static async Task FillAsync(RespClient client, int count, string prefix = "k") => Assert.All(
        await client.AskLinesAsync([.. Enumerable.Range(0, count).Select(i => $"SET {prefix}{i} 1")]),
        static reply => Assert.Equal("OK", reply));
}
