using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Server.Tests.Access;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Searches at real replicas: they see all earlier writes (P6), and need the rights to their prefixes (P13).</summary>
public sealed class SearchTests : SearchScenarios
{
    private protected override async Task<SearchServer> StartAsync(Way way)
    {
        RedisNode node = await RedisNode.StartRealAsync(way, static usual => usual with { AllowsRedisFlush = true });
        return new SearchServer(node.ConnectAsync, node.DisposeAsync);
    }

    [Fact]
    public async Task Hashes_of_each_form_and_size_are_found_with_all_their_fields()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader, static usual => usual with { MaxValueBytes = 2 << 20 });
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync(Create);
        foreach ((int fields, int blanks) in ((int, int)[])[(1, 0), (12, 0), (600, 0), (1, 1_100_000)])
        {
            string word = $"w{fields}x{blanks}";
            IEnumerable<string> numbers = Enumerable.Range(0, 2 * fields).Select(static i => $"{i}");
            await client.AskAsync(["HSET", $"d:{word}", "t", new string(' ', blanks) + word, .. numbers]);
            string[] replies = await client.AskLinesAsync($"FT.SEARCH i {word}", $"HGETALL d:{word}");
            Assert.Equal($"[:1 \"d:{word}\" {replies[1]}]", replies[0]);
        }
    }

    [Fact]
    public async Task Searches_that_each_need_the_free_heap_take_turns()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader, static usual => usual with { Memory = new(6 << 20) });
        string query = await PrepareLargeGroupsAsync(node);
        string[] replies = await Task.WhenAll(Enumerable.Range(0, 3).Select(async _ =>
        {
            using RespClient dashboard = await node.ConnectAsync();
            return await dashboard.AskLineAsync(query);
        }));
        Assert.All(replies, static reply => Assert.StartsWith("[:2000 ", reply, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_part_and_a_merge_may_each_outlast_the_request_timeout()
    {
        var timeout = TimeSpan.FromSeconds(2);
        await using RedisNode node =
            await RedisNode.StartRealAsync(Way.Leader, usual => usual with { Memory = new(6 << 20), RedisTimeout = timeout });
        string query = await PrepareLargeGroupsAsync(node);
        HashSet<bool> delayed = [];
        CommandParts parts = node.Node.Host.Parts.Commands;
        parts.Limits = parts.Limits! with { LongTime = TimeSpan.FromMinutes(1), HasFreeMemory = CollectSlowly };
        using RespClient client = await node.ConnectAsync();
        Assert.StartsWith("[:2000 ", await client.AskLineAsync(query), StringComparison.Ordinal);
        Assert.Equal(2, delayed.Count);

        bool CollectSlowly(long bytes)
        {
            if (delayed.Add(Environment.StackTrace.Contains("WriteReply", StringComparison.Ordinal))) Thread.Sleep(timeout * 1.25);
            return true;
        }
    }

    [Fact]
    public async Task A_setting_is_obeyed_or_refused_unless_it_is_tuning()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        const string Compared = "FT.SEARCH i @n>0 NOCONTENT";
        (string Command, string Reply)[] steps =
        [
            (Create, "OK"), ("HSET d:a n 1", ":1"), (Compared, "-Syntax error"),
            ("FT.CONFIG SET default_dialect 2", "OK"), (Compared, "[:1 \"d:a\"]"), ($"{Compared} DIALECT 1", "-Syntax error"),
            ("CONFIG GET search-default-dialect", "[\"search-default-dialect\" \"2\"]"),
            ("CONFIG SET search-max-search-results 20", "OK"), ($"{All} LIMIT 0 20", "[:1"), ("FT.AGGREGATE i * LIMIT 0 21", "[:1"),
            ($"{All} LIMIT 0 21", "-LIMIT exceeds maximum of 20"), ($"{All} LIMIT 21 1", "-OFFSET exceeds maximum of 20"),
            ("FT.CONFIG SET MAXSEARCHRESULTS -1", "OK"), ($"{All} LIMIT 0 21", "[:1"),
            ("FT.CONFIG GET MAXSEARCHRESULTS", "[[\"MAXSEARCHRESULTS\" \"unlimited\"]]"),
            ("FT.CONFIG SET TIMEOUT 100", "OK"), ("FT.CONFIG GET TIMEOUT", "[[\"TIMEOUT\" \"100\"]]"), ("FT.CONFIG SET TIMEOUT x", "-ERR"),
            ("FT.CONFIG SET MINPREFIX 2", "OK"), ("FT.CONFIG SET MINPREFIX 1", "-ERR"), ("FT.CONFIG SET NONE 1", "-Invalid option"),
        ];
        foreach ((string command, string reply) in steps)
            Assert.StartsWith(reply, await client.AskLineAsync(command), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("+@all -@dangerous", false)]
    [InlineData("+@search +@read +ft.config", false)]
    [InlineData("+ft.config +config|set", true)]
    public async Task Only_a_user_with_CONFIG_SET_changes_the_results_of_others(string rules, bool mayChange)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient owner = await RespClient.OpenAsync(node.EndPoint), tenant = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await owner.AskLineAsync($"ACL SETUSER blog on >p ~blog:* {rules}"));
        Assert.Equal("OK", await tenant.AskLineAsync("AUTH blog p"));
        string[] harmless = ["DEFAULT_DIALECT 1", "MAXSEARCHRESULTS -1", "MAXAGGREGATERESULTS unlimited", "TIMEOUT 0", "MINPREFIX 2"];
        foreach (string setting in harmless) Assert.Equal("OK", await tenant.AskLineAsync($"FT.CONFIG SET {setting}"));

        string before = await owner.AskLineAsync("FT.CONFIG GET *");
        foreach (string setting in (string[])["DEFAULT_DIALECT 3", "MAXSEARCHRESULTS 10", "MAXAGGREGATERESULTS 10"])
            Assert.Matches(mayChange ? "^OK" : @"^-NOPERM .*'config\|set'", await tenant.AskLineAsync($"FT.CONFIG SET {setting}"));

        Assert.Equal(mayChange, before != await owner.AskLineAsync("FT.CONFIG GET *"));
        Assert.Equal("OK", await owner.AskLineAsync("FT.CONFIG SET DEFAULT_DIALECT 2"));
        Assert.Matches(mayChange ? "^OK" : "^-NOPERM", await tenant.AskLineAsync("FT.CONFIG SET DEFAULT_DIALECT default"));
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task The_setting_that_apply_stores_for_old_data_changes_no_reply(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        if (way == Way.TwoShards)
        {
            node.Node.Shard.Status = node.Node.Shard.Status with { FeatureLevel = FeatureLevels.Latest };
            node.AnnouncedLevel = FeatureLevels.Latest;
            node.AnnounceUpperHalf(shard: 0, epoch: 2); // there and back, so that the node hears from both
            node.AnnounceUpperHalf(shard: 1, epoch: 3);
        }

        await client.AskLinesAsync("CLIENT STANDALONE", "FT.CREATE i SCHEMA t TEXT", "HSET a t lamp", "HSET b t lamp", "HSET c t sofa");
        string[] missing = ["FT.INFO x", "FT.TAGVALS x t", "FT.ALTER x SCHEMA ADD u TAG", "FT.ALIASLIST x"];
        string[] scored = ["FT.SEARCH i lamp SCORER {0} WITHSCORES", "FT.AGGREGATE i lamp SCORER {0} ADDSCORES SORTBY 1 @__score"];
        node.Node.Host.Parts.Live.Merge(ClusterSettings.OfLegacySearch);

        Assert.Equal("[]", await client.AskLineAsync("CONFIG GET search-legacy"));
        Assert.Equal(await client.AskLineAsync("CONFIG SET nothing yes"), await client.AskLineAsync("CONFIG SET search-legacy yes"));
        Assert.All(await client.AskLinesAsync(missing), static reply => Assert.Equal("-Unknown index name. x: no such index", reply));
        foreach (string query in scored) Assert.NotEqual(await ScoreAsync(query, "BM25STD"), await ScoreAsync(query, "bm25"));

        Task<string> ScoreAsync(string query, string scorer) => client.AskLineAsync(query.Replace("{0}", scorer, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_user_needs_the_rights_to_all_prefixes_of_an_index()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(
            ("app", new AccessUser { Read = [[.. "d:"u8], [.. "own:"u8]], Write = [[.. "own:"u8]] }),
            ("owner", new AccessUser { Read = [[]], Write = [[]] }));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", SecuredNode.TokenOf("owner"));
        await client.AskLinesAsync(Create, "FT.CREATE wide PREFIX 2 d: d SCHEMA t TAG", "FT.ALIASADD alias wide", "HSET d:a n 1");
        await client.AskAsync("AUTH", SecuredNode.TokenOf("app"));
        Assert.Equal(["[:1 \"d:a\"]", "OK"], await client.AskLinesAsync(All, "FT.CREATE own PREFIX 1 own: SCHEMA t TAG"));
        string[] forbidden =
        [
            "FT.SEARCH wide *", "FT.SEARCH alias *", "FT.INFO wide", "FT.TAGVALS wide t", "FT.AGGREGATE wide *", "FT.DROPINDEX i DD",
            "FT.DROPINDEX i", "FT.CREATE all SCHEMA t TAG", "FT.ALIASUPDATE alias own", "FT.ALIASDEL alias",
            "FT.CONFIG SET TIMEOUT 1", "FT.ADD own d:a 1 REPLACE FIELDS n 2", "FT.DEL own d:a", "FT.ADD i own:a 1 FIELDS n 2",
        ];
        Assert.All(await client.AskLinesAsync(forbidden), static reply => Assert.StartsWith("-NOPERM", reply, StringComparison.Ordinal));
    }

    /// <summary>Returns a query whose part and whose merge each hold 4 MiB.</summary>
    private static async Task<string> PrepareLargeGroupsAsync(RedisNode node)
    {
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync(Create);
        const string Fill = "for i = ARGV[1], ARGV[1] + 99 do redis.call('HSET', 'd:' .. i, 'n', i) end";
        for (int first = 0; first < 2_000; first += 100) await client.AskAsync("EVAL", Fill, "0", $"{first}");
        string reducers = string.Join(' ', Enumerable.Range(0, 64).Select(static i => $"REDUCE COUNT 0 AS c{i}"));
        return $"FT.AGGREGATE i * GROUPBY 1 @n {reducers} LIMIT 0 1";
    }
}
