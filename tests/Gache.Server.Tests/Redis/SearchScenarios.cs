using System.Runtime.InteropServices;
using System.Text;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The searches that must behave alike for the ordinary users and inside an application.</summary>
public abstract class SearchScenarios
{
    protected const string Create = "FT.CREATE i PREFIX 1 d: SCHEMA t TEXT n NUMERIC";
    protected const string All = "FT.SEARCH i * NOCONTENT SORTBY n";

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Each_search_of_a_pipeline_sees_the_commands_before_it(Way way)
    {
        await using SearchServer node = await StartAsync(way);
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
        await using SearchServer node = await StartAsync(way);
        using RespClient first = await node.ConnectAsync(), second = await node.ConnectAsync();
        await first.AskLinesAsync("CLIENT STANDALONE", Create);
        await second.AskLineAsync("CLIENT STANDALONE");
        for (int i = 0; i < 10; i++)
        {
            string marker = i % 2 == 0 ? "a" : "b"; // of different shards
            Assert.Equal("OK", await first.AskLineAsync($"SET {marker} 1"));
            Task flushing = first.AskLinesAsync(flush.Split('|'));
            for (bool hasEnded = false; await second.AskLineAsync($"EXISTS {marker}") != ":0"; hasEnded = flushing.IsCompleted)
                Assert.False(hasEnded);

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
        await using SearchServer node = await StartAsync(Way.Leader);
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
        await using SearchServer node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync("CLIENT STANDALONE");
        string text = string.Join(',', Enumerable.Range(0, 1_000));
        await client.AskLinesAsync([.. Enumerable.Range(0, 1_000).Select(i => $"HSET d:{i} t {text}")]);
        string[] replies = await client.AskLinesAsync(Create, "FT.INFO i", "FT.SEARCH i * LIMIT 0 0", "FT.INFO i");
        Assert.Matches("num_docs :1000 .* indexing :1 percent_indexed \"0", replies[1]);
        Assert.Matches("num_docs :1000 .* indexing :0 percent_indexed \"1\"", replies[3]);
    }

    /// <summary>The parts take many slices, and the merge has a thread of its own (P18).</summary>
    [Fact]
    public async Task Broad_searches_of_two_shards_are_merged()
    {
        await using SearchServer node = await StartAsync(Way.TwoShards);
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
        await using SearchServer node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync("FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM 16384 DISTANCE_METRIC L2");
        for (int i = 0; i < 120; i++) await client.AskAsync("HSET", $"k{i}", "v", Vector(i));
        string[] query = ["*=>[KNN 2 @v $q AS d]", "PARAMS", "2", "q", Vector(70.4f), "SORTBY", "d", "NOCONTENT", "DIALECT", "2"];
        Assert.Equal("[:2 \"k70\" \"k71\"]", await client.AskAsync(["FT.SEARCH", "i", .. query]));

        static string Vector(float each) => Encoding.Latin1.GetString(MemoryMarshal.AsBytes<float>([.. Enumerable.Repeat(each, 16_384)]));
    }

    [Fact]
    public async Task A_drop_deletes_only_the_documents_of_its_index_although_the_alias_moves()
    {
        await using SearchServer node = await StartAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        await client.AskLinesAsync(Create, "FT.CREATE next PREFIX 1 e: SCHEMA n TAG", "FT.ALIASADD live i", "HSET e:1 n 1");
        await client.AskAsync("EVAL", "for i = 1, 5000 do redis.call('HSET', 'd:' .. i, 'n', i) end", "0");
        Task<string> dropping = client.AskLineAsync("FT.DROPINDEX live DD");
        while (!dropping.IsCompleted && await other.AskLineAsync("DBSIZE") == ":5001") await Task.Yield();
        Assert.Equal(["OK", "OK"], await Task.WhenAll(other.AskLineAsync("FT.ALIASUPDATE live next"), dropping));
        Assert.Equal(["[next]", ":1"], await client.AskLinesAsync("FT._LIST", "DBSIZE"));
    }

    [Fact]
    public async Task Transactions_and_scripts_name_the_way_to_search()
    {
        await using SearchServer node = await StartAsync(Way.Leader);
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
        await using SearchServer node = await StartAsync(way);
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

    private protected abstract Task<SearchServer> StartAsync(Way way);

    /// <summary>A server without keys and indexes, as its clients see it.</summary>
    private protected sealed class SearchServer(Func<Task<RespClient>> connect, Func<ValueTask> end) : IAsyncDisposable
    {
        public Task<RespClient> ConnectAsync() => connect();

        public ValueTask DisposeAsync() => end();
    }
}
