using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands;
using Gache.Replication;
using Gache.Server.Tests.Redis;
using Gache.Store.Effects;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>An application at one of its limits costs the others nothing (P10).</summary>
public sealed class LimitTests
{
    private const int QuotaBytes = 1 << 20;

    private static readonly string Job = new('j', 2_000);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task At_the_quota_producers_are_refused_but_workers_and_other_applications_are_not(int node)
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop", $$"""{"memoryBytes":{{QuotaBytes}}}""");
        RespClient producer = await cluster.LogInAsync(node, password), worker = await cluster.LogInAsync(node, password);
        RespClient other = await cluster.LogInAsync(node, await cluster.AddAsync("blog"));
        int jobs = 0;
        string reply;
        while ((reply = await producer.AskAsync("LPUSH", "{b}queue", Job))[0] == ':')
            Assert.InRange(++jobs, 1, QuotaBytes / Job.Length + 2);

        Assert.Matches("^-OOM .*gache app set --memory", reply);
        Assert.InRange(jobs, QuotaBytes / Job.Length * 9 / 10, int.MaxValue);

        // A worker that starts now has popped nothing yet. Its registration fits, even after pages have taken their part.
        for (int i = 0; await producer.AskAsync("SET", $"{{b}}page:{i}", Job) == "OK"; i++) Assert.InRange(i, 0, 40);
        await PlayAsync(worker, "SET {b}mutex v NX PX 60000 => OK\nHSET {b}worker birth now => :1\nSADD {b}workers 1 => :1");
        await PlayAsync(worker, "RPUSH {b}server:queues default => :1\nZADD {b}mail:marker 0 0 => :1\nLPUSH {b}reply.pidbox hello => :1");
        await PlayAsync(producer, "LPUSH {b}queue small => -OOM");
        await PlayAsync(producer, $"SET {{b}}page:99 {Job} => -OOM\nCONFIG GET maxmemory => [\"maxmemory\" \"{QuotaBytes}\"]");
        Assert.Equal(":1", await other.AskAsync("LPUSH", "{b}queue", Job));
        await Polling.UntilAsync(async () => (await cluster.AskAsync(HttpMethod.Get, "/cluster/alarms")).Json.GetRawText()
            is var alarms && alarms.Contains("quota-low", StringComparison.Ordinal) && alarms.Contains("shop", StringComparison.Ordinal));

        // The worker stores each job again, with a stack trace, after the producer has taken the freed space.
        for (int i = 0; i < 10; i++)
        {
            Assert.Contains(Job, await worker.AskLineAsync("RPOP {b}queue"), StringComparison.Ordinal);
            while ((await producer.AskAsync("LPUSH", "{b}queue", Job))[0] == ':') { }
            Assert.StartsWith(":", await worker.AskAsync("ZADD", "{b}later", "1", $"{i}{Job}trace"), StringComparison.Ordinal);
        }

        // A worker's writes end, too.
        for (int i = 0; (await worker.AskAsync("HSET", "{b}unacked", $"{i}", Job))[0] == ':'; i++) Assert.InRange(i, 0, 80);
        await cluster.AskAsync(HttpMethod.Patch, "/apps/shop", $$"""{"memoryBytes":{{2 * QuotaBytes}}}""");
        await PlayAsync(producer, $"SET {{b}}page:99 {Job} => OK");
        await cluster.AskAsync(HttpMethod.Patch, "/apps/shop", $$"""{"memoryBytes":{{QuotaBytes}}}""");
        await PlayAsync(producer, "LPUSH {b}queue v => -OOM\nFLUSHDB => OK\nLPUSH {b}queue v => :1");
    }

    /// <summary>Each web request has a new connection. It ends a session, which gives it an allowance, and enqueues a job.</summary>
    [Fact]
    public async Task Producers_with_short_connections_leave_space_for_workers()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop", $$"""{"memoryBytes":{{QuotaBytes}}}""");
        RespClient worker = await cluster.LogInAsync(0, password);
        for (int jobs = 0; (await worker.AskAsync("LPUSH", "{b}queue", Job))[0] == ':'; jobs++) Assert.InRange(jobs, 0, 1_000);

        for (int requests = 0; ; requests++)
        {
            Assert.InRange(requests, 0, 200);
            using RespClient request = await cluster.LogInAsync(0, password);
            await request.AskLinesAsync(["SET {b}session cart", "DEL {b}session"]);
            if ((await request.AskAsync("LPUSH", "{b}queue", Job))[0] != ':') break;
        }

        await PlayAsync(worker, $"HSET {{b}}worker birth now => :1\nZADD {{b}}retry 1 {Job} => :1");
    }

    [Theory]
    [InlineData(QuotaBytes)]
    [InlineData(10 << 20)] // its first writes are not rehearsed
    public async Task A_pipeline_of_plain_writes_stops_at_the_quota(int quotaBytes)
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", $$"""{"memoryBytes":{{quotaBytes}}}"""));
        int fitting = quotaBytes / Job.Length;

        string[] replies = await shop.AskLinesAsync([.. Enumerable.Range(0, 2 * fitting).Select(static i => $"SET {{b}}{i} {Job}")]);

        Assert.InRange(replies.Count(static reply => reply == "OK"), fitting, fitting * 106 / 100);
    }

    [Fact]
    public async Task Neither_one_large_write_nor_a_move_beside_a_write_passes_the_reserve()
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", $$"""{"memoryBytes":{{QuotaBytes}}}"""));
        string large = new('v', QuotaBytes * 3 / 4);
        Assert.StartsWith("-OOM", await shop.AskAsync("MSET", "{b}one", large, "{b}two", large), StringComparison.Ordinal);

        const string Script = "redis.call('RPOPLPUSH', KEYS[1], KEYS[1]) return redis.call('RPUSH', KEYS[2], ARGV[1])";
        await PlayAsync(shop, "RPUSH {b}ring a b => :2");
        for (int i = 0; (await shop.AskAsync("EVAL", Script, "2", "{b}ring", "{b}results", large[..20_000]))[0] == ':'; i++)
            Assert.InRange(i * 20_000, 0, QuotaBytes / 4 * 5);
    }

    [Fact]
    public async Task The_expiry_of_fields_counts_until_they_go()
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", $$"""{"memoryBytes":{{QuotaBytes}}}"""));
        int batches = 0;
        while (await shop.AskAsync(["HSETEX", "{b}seen", "EX", "900", "FIELDS", "500", .. FieldsOf(batches)]) == ":1") batches++;
        long bytes = long.Parse((await shop.AskLineAsync("MEMORY USAGE {b}seen"))[1..], System.Globalization.CultureInfo.InvariantCulture);
        Assert.InRange(bytes, QuotaBytes, QuotaBytes / 100 * 112);

        await PlayAsync(shop, "HPERSIST {b}seen FIELDS 1 0 => [:1]\nRENAME {b}seen {b}old => OK\nDEL {b}old => :1");
        await Polling.UntilAsync(async () => await UsedBytesAsync(shop) == 0);

        static IEnumerable<string> FieldsOf(int batch) =>
            Enumerable.Range(batch * 500, 500).SelectMany(static id => new[] { $"{id}", "1" });
    }

    [Theory]
    [InlineData("cache:", "noeviction")]
    [InlineData("volatile-lru", "volatile-lru")]
    public async Task A_cache_at_its_quota_evicts_only_its_own_keys_and_refuses_nothing(string evict, string policy)
    {
        await using ApplicationCluster cluster = await StartAsync();
        string options = $$"""{"memoryBytes":{{QuotaBytes}},"evict":"{{evict}}"}""";
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", options));
        RespClient[] others = [await cluster.LogInAsync(0, await cluster.AddAsync("blog", options)), await cluster.LogInAsync(0, "root")];
        foreach (RespClient other in others) await PlayAsync(other, "SET cache:theirs v EX 9000 => OK");
        await PlayAsync(shop, $"SET lock v => OK\nCONFIG GET maxmemory-policy => [\"maxmemory-policy\" \"{policy}\"]");
        await FillAsync(shop, megabytes: 8);
        Assert.InRange(await UsedBytesAsync(shop), QuotaBytes / 2, QuotaBytes + (2 * Job.Length));
        await PlayAsync(shop, "GET lock => \"v\"");
        foreach (RespClient other in others) await PlayAsync(other, "GET cache:theirs => \"v\"");
    }

    [Fact]
    public async Task Far_above_a_lowered_quota_workers_still_take_jobs()
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        await FillAsync(shop, megabytes: 4);
        await PlayAsync(shop, """
            XGROUP CREATE {b}stream g 0 MKSTREAM => OK
            XADD {b}stream 1-1 job v => "1-1"
            LPUSH {b}wait a b => :2
            """);
        await cluster.AskAsync(HttpMethod.Patch, "/apps/shop", $$"""{"memoryBytes":{{QuotaBytes}}}""");
        await PlayAsync(shop, """
            LPUSH {b}wait c => -OOM
            XREADGROUP GROUP g one STREAMS {b}stream > => [["{b}stream" [["1-1"
            XCLAIM {b}stream g another 0 1-1 => [["1-1"
            RPOPLPUSH {b}wait {b}active => "a"
            """);
    }

    [Theory]
    [InlineData(17, "for i = 1, 16 do redis.call('SET', KEYS[1] .. 'large' .. i, string.rep('x', 1000000)) end")]
    [InlineData(3, "for i = 1, 15000 do redis.call('EXPIRE', KEYS[1] .. string.rep('k', 20) .. i, 9000) end redis.call('SET', KEYS[1], 1)")]
    public async Task A_write_waits_for_no_eviction_that_will_not_begin(int quotaMegabytes, string script)
    {
        await using ApplicationCluster cluster = await StartAsync();
        string options = $$"""{"memoryBytes":{{quotaMegabytes << 20}},"evict":"db0"}""";
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", options));
        const string Fill = "for i = 1, 15000 do redis.call('SET', KEYS[1] .. string.rep('k', 20) .. i, string.rep('x', 115)) end";
        await shop.AskAsync("EVAL", Fill, "1", "{b}");
        await PlayAsync(shop, "DBSIZE => :15000");

        string reply = await shop.AskAsync("EVAL", script + " return 1", "1", "{b}");

        // An expiry is no growth that a quota refuses.
        Assert.StartsWith(script.Contains("EXPIRE", StringComparison.Ordinal) ? ":1" : "-OOM", reply, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Writes_that_wait_for_eviction_take_no_place_of_those_that_wait_for_memory_and_pause_between_tries()
    {
        const int Clients = 8, Tries = 20;
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        int[] tries = new int[Clients];
        node.Leader!.ChangeAnswer = answer =>
        {
            for (int i = 0; i < Clients; i++)
                if (answer.Span.IndexOf(Encoding.ASCII.GetBytes($"client{i}")) >= 0) Interlocked.Increment(ref tries[i]);

            return tries.Min() >= Tries ? answer : RequestWire.Encode(Refusal.OfLimit(CommandEnd.AwaitsEviction)!);
        };
        long began = TimeProvider.System.GetTimestamp();

        string[] replies = await Task.WhenAll(Enumerable.Range(0, Clients).Select(async i =>
        {
            using RespClient client = await node.ConnectAsync();
            return await client.AskLineAsync($"GETSET key{i} client{i}");
        }));

        Assert.Equal(Enumerable.Range(0, Clients).Select(static i => $"\"client{i}\""), replies);
        Assert.InRange(tries.Max(), Tries, 5 + (TimeProvider.System.GetElapsedTime(began) / Node.Requests.RequestLoop.PollInterval * 2));
    }

    [Fact]
    public async Task At_the_limit_of_the_node_the_largest_cache_is_evicted()
    {
        await using ApplicationCluster cluster = await StartAsync("--max-memory", "32MiB");
        RespClient large = await cluster.LogInAsync(0, await cluster.AddAsync("large", """{"evict":"cache:"}"""));
        RespClient small = await cluster.LogInAsync(0, await cluster.AddAsync("small", """{"evict":"cache:"}"""));
        RespClient jobs = await cluster.LogInAsync(0, await cluster.AddAsync("jobs"));
        int written = await FillAsync(small, megabytes: 1);
        await FillAsync(large, megabytes: 80);
        await FillAsync(jobs, megabytes: 4);
        await PlayAsync(small, $"DBSIZE => :{written}");
        await PlayAsync(jobs, $"DBSIZE => :{4 * written}");

        string warning = (await cluster.AskAsync(HttpMethod.Patch, "/apps/jobs", """{"memoryBytes":1073741824}""")).Json.GetRawText();
        Assert.Contains("the quotas add up to 1 GiB", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_login_beyond_the_limit_of_connections_is_refused_and_closed()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop", """{"connections":2}""");
        RespClient first = await cluster.LogInAsync(0, password);
        await cluster.LogInAsync(0, password);
        await cluster.LogInAsync(1, password);
        await cluster.LogInAsync(0, await cluster.AddAsync("blog"));
        using RespClient third = await RespClient.OpenAsync(IPEndPoint.Parse(cluster.Nodes.Api(0)));
        await PlayAsync(third, $"AUTH {password} => -ERR max number of clients reached");
        Assert.True(await third.IsClosedAsync());
        await PlayAsync(first, "QUIT => OK");
        await Polling.UntilAsync(async () =>
            Regex.IsMatch(await cluster.GetTextAsync(0, "/metrics"), """gache_app_connections\{[^}]*app="shop"[^}]*\} 1\b"""));
        await cluster.LogInAsync(0, password);
        string served = await cluster.GetTextAsync(0, "/metrics");
        Assert.Matches("""gache_app_refusals_total\{[^}]*app="shop"[^}]*\} 1\b""", served);
        string manual = await File.ReadAllTextAsync(SourceFiles.PathOf("docs/observing.md"), TestContext.Current.CancellationToken);
        Assert.Equal(NamesIn(manual), NamesIn(served));

        static IEnumerable<string> NamesIn(string text) =>
            Regex.Matches(text, "gache_app_[a-z_]+").Select(static one => one.Value).Distinct().Order(StringComparer.Ordinal);
    }

    [Theory]
    [InlineData("""{"memoryBytes":1000}""", "at least 1MiB")]
    [InlineData("""{"evict":"allkeys-lfu"}""", "to evict are not valid")]
    [InlineData("""{"connections":-1}""", "whole number")]
    [InlineData("""{"overflow":"q"}""", "unknown here")]
    [InlineData("""{"rotate":true}""", "unknown here")]
    [InlineData("[]", "JSON object")]
    public void A_wrong_option_is_refused(string body, string text) => Assert.Contains(
        text, Server.Http.Access.ApplicationRequest.Read(Encoding.UTF8.GetBytes(body), takesPasswords: false).Wrong,
        StringComparison.Ordinal);

    /// <summary>Writes new keys with an expiry in deep pipelines, and returns their number. None may be refused.</summary>
    private static async Task<int> FillAsync(RespClient client, int megabytes)
    {
        const int KeysOfMegabyte = 500;
        for (int i = 0; i < megabytes; i++)
        {
            string[] lines = [.. Enumerable.Range(i * KeysOfMegabyte, KeysOfMegabyte).Select(key => $"SET cache:{key} {Job} EX 9000")];
            Assert.Equal(["OK"], (await client.AskLinesAsync(lines)).Distinct());
        }

        return megabytes * KeysOfMegabyte;
    }

    private static async Task<long> UsedBytesAsync(RespClient client) => long.Parse(
        Regex.Match(await ReadInfoAsync(client, "INFO memory keyspace"), @"used_memory:(\d+)").Groups[1].Value,
        System.Globalization.CultureInfo.InvariantCulture);
}
