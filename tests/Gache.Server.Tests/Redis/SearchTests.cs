using System.Runtime.InteropServices;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Server.Tests.Access;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Searches at real replicas: they see all earlier writes (P6), and need the rights to their prefixes (P13).</summary>
public sealed class SearchTests
{
    private const string Create = "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC";
    private const string All = "FT.SEARCH i * NOCONTENT SORTBY n";

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Each_search_of_a_pipeline_sees_the_commands_before_it(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way, static usual => usual with { AllowsRedisFlush = true });
        using RespClient client = await node.ConnectAsync();
        (string Command, string Reply)[] steps =
        [
            ("CLIENT STANDALONE", "OK"), ("HSET d:{a} n 1", ":1"), ("HSET other n 2", ":1"), (Create, "OK"), (All, "[:1 \"d:{a}\"]"),
            ("HSET d:{b} n 0", ":1"), (All, "[:2 \"d:{b}\" \"d:{a}\"]"), (Create, "-Index already exists"),
            ("RENAME d:{a} d:{a}2", "OK"), ("SET d:{b} text", "OK"), (All, "[:1 \"d:{a}2\"]"),
            ("SELECT 1", "OK"), ("HSET d:c n 1", ":1"), ("FLUSHDB", "OK"), ("SELECT 0", "OK"), (All, "[:1 \"d:{a}2\"]"),
            ("HSET d:invalid n x", ":1"), ("HSET d:{b}2 n 1", ":1"), ("FT.DROPINDEX i DD", "OK"), ("FT._LIST", "[]"),
            ("EXISTS d:{a}2 d:{b}2", ":0"), ("EXISTS d:{b} d:invalid other", ":3"),
            (Create, "OK"), ("FLUSHALL", "OK"), ("FT._LIST", "[]"),
        ];
        Assert.Equal(steps.Select(static step => step.Reply), await client.AskLinesAsync([.. steps.Select(static step => step.Command)]));
    }

    [Theory]
    [InlineData(Way.Leader, "MULTI|FLUSHDB|EXEC")]
    [InlineData(Way.Follower, "FLUSHDB")]
    [InlineData(Way.TwoShards, "FLUSHALL")]
    public async Task An_index_survives_a_flush_that_its_client_has_seen(Way way, string flush)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way, static usual => usual with { AllowsRedisFlush = true });
        using RespClient first = await node.ConnectAsync(), second = await node.ConnectAsync();
        await first.AskLinesAsync("CLIENT STANDALONE", Create);
        await second.AskLineAsync("CLIENT STANDALONE");
        for (int i = 0; i < 10; i++)
        {
            string marker = i % 2 == 0 ? "a" : "b"; // of different shards
            Assert.Equal("OK", await first.AskLineAsync($"SET {marker} 1"));
            Task flushing = first.AskLinesAsync(flush.Split('|'));
            while (await second.AskLineAsync($"EXISTS {marker}") != ":0") Assert.False(flushing.IsFaulted);
            Assert.Equal("OK", await second.AskLineAsync(Create));
            await flushing;
            Assert.Equal("[:0]", await second.AskLineAsync(All));
        }
    }

    /// <summary>A leader deletes expired keys only every 50 ms, so most of these searches come before that.</summary>
    [Theory]
    [InlineData("PEXPIREAT", "")]
    [InlineData("HPEXPIREAT", " FIELDS 1 n")]
    public async Task A_search_counts_nothing_whose_time_is_over(string expire, string fields)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync(Create);
        for (int i = 0; i < 10; i++)
        {
            long date = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 10;
            await client.AskLinesAsync("HSET d:a t x n 1", $"{expire} d:a {date}{fields}");
            SpinWait.SpinUntil(() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() > date);
            Assert.Equal("[:0]", await client.AskLineAsync("FT.SEARCH i * FILTER n 1 1 LIMIT 0 0"));
        }
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.TwoShards)]
    public async Task Info_counts_all_documents_and_shows_progress_during_a_build(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync("CLIENT STANDALONE");
        string text = string.Join(',', Enumerable.Range(0, 1_000));
        await client.AskLinesAsync([.. Enumerable.Range(0, 1_000).Select(i => $"HSET d:{i} t {text}")]);
        string[] replies = await client.AskLinesAsync(Create, "FT.INFO i", "FT.SEARCH i * LIMIT 0 0", "FT.INFO i");
        Assert.Matches("num_docs :1000 .* indexing :1 percent_indexed \"0", replies[1]);
        Assert.Matches("num_docs :1000 .* indexing :0 percent_indexed \"1\"", replies[3]);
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

    /// <summary>The parts take many slices, and the merge has a thread of its own (P18).</summary>
    [Fact]
    public async Task Broad_searches_of_two_shards_are_merged()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync(Create);
        string word = new('x', 8_000);
        await client.AskLinesAsync([.. Enumerable.Range(100, 200).Select(i => $"HSET d:{i} n {i} t {word}{i}")]);
        Assert.Equal("[:1 \"d:299\"]", await client.AskLineAsync("FT.SEARCH i *299 NOCONTENT"));
        string top = await client.AskLineAsync("FT.AGGREGATE i * GROUPBY 1 @t REDUCE SUM 1 @n AS s SORTBY 2 @s DESC LIMIT 1 1");
        Assert.Equal($"[:200 [\"t\" \"{word}298\" \"s\" \"298\"]]", top);
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.TwoShards)]
    public async Task Many_vectors_are_compared_outside_the_step(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync("FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 16384 DISTANCE_METRIC L2");
        for (int i = 0; i < 120; i++) await client.AskAsync("HSET", $"k{i}", "v", Vector(i));
        string[] query = ["*=>[KNN 2 @v $q AS d]", "PARAMS", "2", "q", Vector(70.4f), "SORTBY", "d", "NOCONTENT", "DIALECT", "2"];
        Assert.Equal("[:2 \"k70\" \"k71\"]", await client.AskAsync(["FT.SEARCH", "i", .. query]));

        static string Vector(float each) => Encoding.Latin1.GetString(MemoryMarshal.AsBytes<float>([.. Enumerable.Repeat(each, 16_384)]));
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
    public async Task A_drop_deletes_only_the_documents_of_its_index_although_the_alias_moves()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        await client.AskLinesAsync(Create, "FT.CREATE next PREFIX 1 e: SCHEMA n TAG", "FT.ALIASADD live i", "HSET e:1 n 1");
        await client.AskAsync("EVAL", "for i = 1, 5000 do redis.call('HSET', 'd:' .. i, 'n', i) end", "0");
        Task<string> dropping = client.AskLineAsync("FT.DROPINDEX live DD");
        while (!dropping.IsCompleted && await other.AskLineAsync("DBSIZE") == ":5001") await Task.Yield();
        Assert.Equal(["OK", "OK"], await Task.WhenAll(other.AskLineAsync("FT.ALIASUPDATE live next"), dropping));
        Assert.Equal(["[next]", ":1"], await client.AskLinesAsync("FT._LIST", "DBSIZE"));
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
    public async Task Transactions_and_scripts_name_the_way_to_search()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync("EVAL return(redis.call('FT.INFO','i')) 0", "FT.SUGADD s a 1", "MULTI", All);
        Assert.Contains("scripts cannot search", replies[0], StringComparison.Ordinal);
        Assert.Contains("suggestions", replies[1], StringComparison.Ordinal);
        Assert.Contains("transaction=False", replies[3], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task The_commands_of_RediSearch_1_write_and_remove_hashes(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("CLIENT STANDALONE", Create, "SET d:s text");
        foreach (string key in (string[])["d:{a}", "d:{b}"])
        {
            (string Command, string Reply)[] steps =
            [
                ($"FT.ADD none {key} 1.0 FIELDS n 1", "-Unknown Index name"),
                ($"FT.ADD i {key} 1.0 REPLACE NOCREATE FIELDS n 1", "-Document does not exist"),
                ($"FT.ADD i {key} 1.0 FIELDS n 1 old x", "OK"), (All, $"[:1 \"{key}\"]"),
                ($"FT.ADD i {key} 1.0 FIELDS n 2", "-Document already exists"),
                ($"FT.ADD i {key} 1.0 REPLACE FIELDS n 2 odd", "-Fields must"),
                ($"FT.ADD i {key} 0.5 REPLACE FIELDS n 2", "-ERR gache does not support scores"),
                ($"FT.ADD i {key} 1.0 REPLACE PARTIAL FIELDS n 3", "OK"), ($"HMGET {key} n old", "[\"3\" \"x\"]"),
                ($"FT.ADD i {key} 1.0 replace fields n 4", "OK"), ($"HGETALL {key}", "[\"n\" \"4\"]"),
                ($"FT.DEL i {key}", ":1"), ($"FT.DEL i {key} DD", ":0"), ("FT.ADD i d:s 1 REPLACE FIELDS n 1", "-WRONGTYPE"),
            ];
            string[] replies = await client.AskLinesAsync([.. steps.Select(static step => step.Command)]);
            Assert.All(steps.Zip(replies), static step => Assert.StartsWith(step.First.Reply, step.Second, StringComparison.Ordinal));
        }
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
