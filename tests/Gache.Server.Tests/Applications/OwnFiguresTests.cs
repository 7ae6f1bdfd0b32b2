using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Metrics;
using Gache.Server.Tests.Access;
using Gache.Store;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: INFO, MONITOR, CONFIG, the metrics and the list show an application its own figures, and those of no other.</summary>
public sealed class OwnFiguresTests
{
    [Fact]
    public async Task Requests_of_the_key_api_count_as_calls_hits_and_misses()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string login = $"shop:{await cluster.AddAsync("shop")}";
        await cluster.AskAsync(HttpMethod.Post, "/key/a", "1", login);
        foreach (string name in (string[])["a", "a", "b"]) await cluster.AskAsync(HttpMethod.Get, $"/key/{name}", login: login);

        const string Label = "{app=\"shop\"}";
        string[] lines = [$"gache_app_calls_total{Label} 4", $"gache_app_hits_total{Label} 2", $"gache_app_misses_total{Label} 1"];
        await Polling.UntilAsync(async () => !lines.Except((await cluster.GetTextAsync(0, "/metrics")).Split('\n')).Any());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_node_shows_an_application_its_figures_of_the_whole_cluster(bool spreads)
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string options = $$"""{"memoryBytes":1048576,"evict":"db1","spread":{{(spreads ? "true" : "false")}}}""";
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop", options), await cluster.AddAsync("blog", options));
        RespClient[] shop = [await cluster.LogInAsync(0, ofShop), await cluster.LogInAsync(1, ofShop)];
        RespClient blog = await cluster.LogInAsync(0, ofBlog), root = await cluster.LogInAsync(0, "root");
        await PlayAsync(root, "GET a => nil\nSET gone 1 PX 1 => OK");
        await PlayAsync(blog, "GET a => nil");
        await PlayAsync(shop[0], "MSET a 1 b 2 => OK\nMGET a b c => [\nSET gone 1 PX 1 => OK\nLPUSH a x => -WRONGTYPE\nSELECT 1 => OK");
        await PlayAsync(shop[1], "GET a => \"1\"\nMULTI => OK\nGET d => QUEUED\nEXEC => [nil]");
        for (int i = 0; i < 40; i++) await PlayAsync(shop[0], $"SET {{t}}{i} {new string('v', 50_000)} => OK");

        foreach (RespClient client in shop)
        {
            string info = "";
            await Polling.UntilAsync(async () => FigureIn(info = await ReadInfoAsync(client, "INFO all"), "expired_keys") == 1
                && FigureIn(info, "evicted_keys") + FigureIn(info, "db1:keys") == 40
                && FigureIn(info, "used_memory") <= 1_048_576 / 100 * 90); // only then has the eviction ended
            Assert.Equal((3, 2, 2), (FigureIn(info, "keyspace_hits"), FigureIn(info, "keyspace_misses"), FigureIn(info, "db0:keys")));
            Assert.Equal((2, 1), (FigureIn(info, "cmdstat_get:calls"), FigureIn(info, "errorstat_WRONGTYPE:count")));
            Assert.InRange(FigureIn(info, "evicted_keys"), 15, 39);
            Assert.InRange(FigureIn(info, "used_memory"), 50_000, 1_400_000);
            Assert.InRange(FigureIn(info, "total_net_input_bytes"), 2_000_000, 2_100_000);
            Assert.InRange(FigureIn(info, "total_net_output_bytes"), 200, 2_000_000);
        }

        Assert.Matches(@"(?s)HITS +EVICTED +EXPIRED.*blog .* 0 % +0 +0 .*shop .* 60 % +[1-3]\d +1 ", await cluster.TypeAsync("app list"));
        JsonElement listed = (await cluster.AskAsync(HttpMethod.Get, "/apps")).Json.GetProperty("applications")[1];
        Assert.InRange(listed.GetProperty("receivedBytes").GetInt64(), 2_000_000, 2_100_000);
        string metrics = await cluster.GetTextAsync(0, "/metrics");
        Assert.Contains("gache_app_hits_total{app=\"shop\"} 2\n", metrics, StringComparison.Ordinal);
        Assert.Contains("gache_app_hits_total{app=\"blog\"} 0\n", metrics, StringComparison.Ordinal);
        string ofTeam = await cluster.GetTextAsync(1, "/metrics", ofShop);
        Assert.Contains("gache_app_hits_total{app=\"shop\"} 1\n", ofTeam, StringComparison.Ordinal);
        Assert.DoesNotMatch("blog|gache_(?!app_)", ofTeam);

        await PlayAsync(shop[1], "CONFIG RESETSTAT => OK");
        Assert.Equal((0, 0, 0), await CacheFiguresAsync(shop[0]));
        Assert.Equal((1, 0, 0), await CacheFiguresAsync(blog));
        Assert.DoesNotMatch("db0|cmdstat_set|errorstat_|used_cpu", await blog.AskLineAsync("INFO all"));
        Assert.InRange((await CacheFiguresAsync(root)).Misses, 3, 9);

        static async Task<(long Misses, long Evicted, long Expired)> CacheFiguresAsync(RespClient client)
        {
            string stats = await client.AskLineAsync("INFO stats");
            return (FigureIn(stats, "keyspace_misses"), FigureIn(stats, "evicted_keys"), FigureIn(stats, "expired_keys"));
        }
    }

    [Fact]
    public async Task The_metrics_have_a_bounded_number_of_applications_and_keep_those_in_use()
    {
        await using TestNode node = await SecuredNode.StartRealAsync();
        AccessDocument document = AccessDocument.Empty;
        for (int id = 1; id <= ApplicationMetrics.MaxApplications + 44; id++) document = document.With(new Application(new(id, $"a{id}")));
        await SecuredNode.StoreAsync(node, document);
        node.Host.Parts.Usage.CountersOf(300).CountCall(0, hasFailed: false, isRefused: false);
        string page = new ApplicationMetrics(node.Host.Parts).Write(Scope.All, isOpenMetrics: true);
        Assert.Equal(ApplicationMetrics.MaxApplications, Regex.Count(page, "gache_app_keys{"));
        Assert.Matches("(?s)# TYPE gache_app_calls counter.*gache_app_calls_total{app=\"a300\"} 1\n.*gache_app_omitted 44\n", page);
    }

    [Fact]
    public async Task Each_monitor_gets_the_commands_of_its_own_scope_from_all_nodes()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string[] passwords = [await cluster.AddAsync("shop"), await cluster.AddAsync("blog", """{"spread":true}"""), "root"];
        List<(RespClient Monitor, RespClient Client)> all = [];
        foreach (string password in passwords) all.Add((await cluster.LogInAsync(0, password), await cluster.LogInAsync(1, password)));
        foreach ((RespClient monitor, _) in all) await PlayAsync(monitor, "MONITOR => OK");
        for (int i = 0; i < all.Count; i++)
            await PlayAsync(all[i].Client, $"SELECT 3 => OK\nEVAL return(redis.call('SET',KEYS[1],{i})) 1 k => OK");

        for (int i = 0; i < all.Count; i++)
        {
            await PlayAsync(all[i].Client, "ECHO last => \"last\"");
            List<string> lines = [];
            while (lines.Count < 4) lines.Add(await all[i].Monitor.ReadAsync());

            // The script's line comes from the key's node. A monitor waits only 100 ms for a node, so that line has no fixed place.
            string ofScript = Assert.Single(lines, static line => line.Contains(" lua] ", StringComparison.Ordinal));
            Assert.Matches($@"\[3 lua\] .SET. .k. .{i}.", ofScript);
            lines.Remove(ofScript);
            foreach ((string line, string expected) in lines.Zip(["SELECT", $@"\[3 127.*EVAL.*,{i}\)", "last"]))
                Assert.Matches(expected, line);
        }
    }

    [Fact]
    public async Task An_application_may_repeat_its_settings_and_may_always_flush()
    {
        await using ApplicationCluster cluster = await StartAsync("--redis-flush=false");
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", """{"memoryBytes":67108864}"""));
        await PlayAsync(await cluster.LogInAsync(0, "root"), "CONFIG SET maxmemory-policy allkeys-lru => OK\nFLUSHDB => -ERR refused");
        await PlayAsync(shop, """
            CONFIG SET MaxMemory-Policy NoEviction => OK
            CONFIG SET maxmemory 64mb appendonly yes notify-keyspace-events Ex => OK
            CONFIG GET notify-keyspace-events => ["notify-keyspace-events" "xE"]
            CONFIG SET maxmemory-policy allkeys-lru => -NOPERM
            CONFIG SET notify-keyspace-events KA maxmemory 1gb => -NOPERM
            CONFIG SET nothing 1 => -NOPERM
            CONFIG SET maxmemory 64mb => OK
            CONFIG GET notify-keyspace-events => ["notify-keyspace-events" "xE"]
            SET a 1 => OK
            FLUSHDB => OK
            SET b 1 => OK
            FLUSHALL => OK
            DBSIZE => :0
            """);
    }

    private static long FigureIn(string info, string name) => long.Parse(
        Regex.Match(info, $@"(?<![a-z_]){name}[:=](\d+)") is { Success: true } found ? found.Groups[1].Value : "-1",
        CultureInfo.InvariantCulture);
}
