using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Redis;
using Gache.Store.Slots;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: an application searches as the ordinary users do, and no scope sees the indexes of another.</summary>
public sealed class ApplicationSearchTests(ApplicationSearchTests.Neighbours neighbours)
    : SearchScenarios, IClassFixture<ApplicationSearchTests.Neighbours>
{
    private const string Found = $"{All} => [:2 \"d:{{b}}\" \"d:{{a}}\"]\nFT.SEARCH live lamp NOCONTENT => [:1 \"d:{{a}}\"]";

    private const string Fill = $$"""
        {{Create}} => OK
        FT.ALIASADD live i => OK
        HSET d:{a} n 2 t lamp => :2
        HSET d:{b} n 1 t sofa => :2
        """;

    private ApplicationCluster Cluster => neighbours.Cluster;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_application_finds_no_name_count_or_cursor_of_its_neighbours(bool spreads)
    {
        Added own = await neighbours.AddAsync(spreads);
        RespClient client = await Cluster.LogInAsync(0, own.Password), other = await Cluster.LogInAsync(1, own.Password);
        foreach (string line in (string[])["MODULE LIST", "HELLO 2", "INFO modules"])
            Assert.Contains("search", await client.AskLineAsync(line), StringComparison.Ordinal);

        await PlayAsync(client, """
            FT._LIST => []
            FT.SEARCH i * => -No such index
            FT.INFO live => -Unknown index name
            FT.ALIASDEL live => -Alias does not exist
            FT.DROPINDEX i DD => -Unknown Index name
            FT.CREATE i SCHEMA n NUMERIC SORTABLE => OK
            FT.SEARCH i * => [:0]
            SELECT 1 => OK
            FT.CREATE j SCHEMA n TAG => -Cannot create index on db != 0
            HSET elsewhere n 0 => :1
            SELECT 0 => OK
            HSET first n 1 => :1
            HSET second n 2 => :1
            HSET wrong n x => :1
            FT.CONFIG SET TIMEOUT 7 => OK
            FT.CONFIG SET TIMEOUT x => -ERR
            FT.CONFIG SET DEFAULT_DIALECT 1 => OK
            FT.CONFIG SET DEFAULT_DIALECT 2 => -NOPERM
            FT.CONFIG GET TIMEOUT => [["TIMEOUT" "500"]]
            """);
        Assert.Equal(":1", await client.AskAsync("HSET", "", "n", "3"));
        await PlayAsync(other, "FT.SEARCH i * NOCONTENT SORTBY n => [:3 \"first\" \"second\" \"\"]");
        string info = await other.AskLineAsync("FT.INFO i");
        Assert.Matches("num_docs :3 .*\"wrong\"", info);
        Assert.DoesNotContain("gache/", info, StringComparison.Ordinal);

        foreach (string keeps in (string[])["", " _KEYS"])
        {
            string page = await client.AskLineAsync($"FT.AGGREGATE i * LOAD 1 @__key SORTBY 1 @n WITHCURSOR COUNT 1{keeps}");
            string read = $"FT.CURSOR READ i {page[(page.LastIndexOf(':') + 1)..^1]}";
            foreach (RespClient twin in neighbours.Twins) await PlayAsync(twin, $"{read} => -Cursor not found");
            await PlayAsync(other, $"{read} => [[:1 [\"__key\" \"second\"");
        }

        await neighbours.CheckAsync();
    }

    [Fact]
    public async Task A_later_application_with_the_same_name_gets_no_index_and_no_cursor()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient root = await cluster.LogInAsync(0, "root");
        string cursor = "1";
        foreach (string options in (string[])["{}", """{"spread":true}"""])
        {
            RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", options));
            await PlayAsync(shop, $"FT._LIST => []\nFT.CURSOR READ i {cursor} => -Cursor not found\n{Fill}\n{Found}");
            cursor = (await shop.AskLineAsync("FT.AGGREGATE i * LOAD 1 @n WITHCURSOR COUNT 1")).Split(':')[^1].TrimEnd(']');
            await PlayAsync(root, "CONFIG SET json no => -ERR JSON stays on, because an application has search indexes");
            await cluster.TypeAsync("app remove shop --yes");
            for (int node = 0; node < 2; node++) await Polling.UntilAsync(async () => await IndexBytesAsync(cluster, node) == 0);
        }

        await PlayAsync(root, "CONFIG SET json no => OK"); // so no catalog is left
    }

    [Fact]
    public async Task Indexes_move_with_their_slot_and_outlive_a_restart()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        Added shop = await AddAsync(cluster, "shop", "{}"), blog = await AddAsync(cluster, "blog", """{"spread":true}""");
        await PlayAsync(await cluster.LogInAsync(0, shop.Password), $"{Fill}\n{Found}");
        Assert.Equal(0, await IndexBytesAsync(cluster, 1 - shop.Node));

        await MoveAsync(shop.Slot);
        await PlayAsync(await cluster.LogInAsync(0, shop.Password), Found);
        await Polling.UntilAsync(async () => await IndexBytesAsync(cluster, shop.Node) == 0);

        await PlayAsync(await cluster.LogInAsync(0, blog.Password), Fill);
        await MoveAsync(CatalogKeys.HomeSlotOf(Store.Scope.Ordinary));
        await cluster.Nodes.StopAllAsync();
        await cluster.Nodes.StartTwoShardsAsync("--requirepass", "root", "--cluster-key", cluster.PathOf("key"), "--insecure-cluster");
        foreach (Added one in (Added[])[shop, blog]) await PlayAsync(await cluster.LogInAsync(1, one.Password), Found);

        Task MoveAsync(int slot) => cluster.TypeAsync($"cluster move {slot} --to {cluster.Nodes.Api(1 - NodeOf(slot))} --yes");
    }

    [Fact]
    public async Task Indexes_count_for_the_quota_and_a_build_beyond_it_fails_alone()
    {
        Added own = await neighbours.AddAsync("""{"memoryBytes":1048576}""");
        RespClient client = await Cluster.LogInAsync(0, own.Password);
        await client.AskLinesAsync([.. Enumerable.Range(0, 100).Select(static i => $"HSET d:{i} t {Words(i)}")]);
        string fields = string.Join(' ', Enumerable.Range(0, 400).Select(static i => $"f{i} TAG"));
        await PlayAsync(client, $"""
            FT.CREATE wide PREFIX 1 none: SCHEMA {fields} => OK
            FT.SEARCH wide * => -ERR the index 'wide' does not fit into memory. Delete keys, drop an index, or raise the application's quota
            FT.DROPINDEX wide => OK
            {Create} => OK
            FT.SEARCH i w7x7 NOCONTENT => [:1 "d:7"]
            """);
        int count = 100;
        while (await client.AskLineAsync($"HSET d:{count} t {Words(count)}") == ":1") count++;
        Assert.InRange(count * Words(count).Length, 0, 300 << 10);
        await PlayAsync(client, $"HSET d:9999 t {Words(9999)} => -OOM\nFT.SEARCH i * LIMIT 0 0 => [:{count}]\nFT.DROPINDEX i => OK");
        await Polling.UntilAsync(async () => await client.AskLineAsync($"HSET d:9999 t {Words(9999)}") == ":1");
        await neighbours.CheckAsync();

        static string Words(int document) => string.Join(',', Enumerable.Range(0, 30).Select(i => $"w{document}x{i}"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_import_brings_the_indexes_of_its_application_from_a_server_or_a_backup(bool spreads)
    {
        (Added source, Added target) = (await neighbours.AddAsync(spreads), await neighbours.AddAsync(!spreads));
        RespClient from = await Cluster.LogInAsync(0, source.Password), to = await Cluster.LogInAsync(1, target.Password);
        await PlayAsync(from, $"{Fill}\nFT.CREATE own SCHEMA f TAG => OK");
        string url = $"redis://:{source.Password}@{Cluster.Nodes.Api(0)}", backup = Cluster.PathOf($"{source.Name}.gache");
        await Cluster.TypeAsync($"import --from {url} --app {target.Name}");
        await PlayAsync(to, $"FT._LIST => [i own]\n{Found}");
        string warning = await Cluster.TypeAsync($"export {Cluster.PathOf($"{source.Name}.rdb")} --app {source.Name}");
        Assert.Contains("search indexes are not copied", warning, StringComparison.Ordinal);

        await Cluster.TypeAsync($"backup {backup}");
        await PlayAsync(from, "FLUSHALL => OK\nFT._LIST => []");
        await Cluster.TypeAsync($"import {backup} --app {source.Name}");
        await PlayAsync(from, $"FT._LIST => [i own]\n{Found}");
        await neighbours.CheckAsync();
    }

    /// <summary>The application is in the slot of the client's node, in that of the other node, or spread.</summary>
    private protected override async Task<SearchServer> StartAsync(Way way)
    {
        Added own = await neighbours.AddAsync(spreads: way == Way.TwoShards);
        int node = way == Way.Leader ? own.Node : 1 - own.Node;
        return new SearchServer(() => Cluster.LogInAsync(node, own.Password), async () => await neighbours.CheckAsync());
    }

    private static int NodeOf(int slot) => slot / (Slot.Count / 2);

    private static async Task<Added> AddAsync(ApplicationCluster cluster, string name, string options)
    {
        JsonElement added = (await cluster.AskAsync(HttpMethod.Put, $"/apps/{name}", options)).Json;
        return new(name, added.GetProperty("password").GetString()!, added.TryGetProperty("slot", out var slot) ? slot.GetInt32() : 0);
    }

    private static async Task<double> IndexBytesAsync(ApplicationCluster cluster, int node)
    {
        string[] lines = (await cluster.GetTextAsync(node, "/metrics")).Split('\n');
        string line = lines.Single(static one => one.StartsWith("gache_store_index_size", StringComparison.Ordinal));
        return double.Parse(line[(line.LastIndexOf('}') + 1)..].Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);
    }

    internal sealed record Added(string Name, string Password, int Slot)
    {
        public int Node => NodeOf(Slot);
    }

    /// <summary>Two shards on which the ordinary users and an application of each kind have the names that the tests use.</summary>
    public sealed class Neighbours : IAsyncLifetime
    {
        private int added;

        internal ApplicationCluster Cluster { get; private set; } = null!;

        internal List<RespClient> Twins { get; } = [];

        public async ValueTask InitializeAsync()
        {
            Cluster = await StartWithKeyAsync();
            string[] passwords = ["root", (await AddAsync(spreads: false)).Password, (await AddAsync(spreads: true)).Password];
            foreach (string password in passwords) Twins.Add(await Cluster.LogInAsync(0, password));
            foreach (RespClient twin in Twins) await PlayAsync(twin, Fill);
        }

        public ValueTask DisposeAsync() => Cluster.DisposeAsync();

        internal Task<Added> AddAsync(bool spreads) => AddAsync(spreads ? """{"spread":true}""" : "{}");

        internal Task<Added> AddAsync(string options) => ApplicationSearchTests.AddAsync(Cluster, $"app{++added}", options);

        /// <summary>Checks that no test has changed their indexes or their results.</summary>
        internal async Task CheckAsync()
        {
            foreach (RespClient twin in Twins) await PlayAsync(twin, $"FT._LIST => [i]\n{Found}");
        }
    }
}
