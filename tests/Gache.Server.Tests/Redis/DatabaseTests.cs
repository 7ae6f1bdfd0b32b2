using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Tests.Access;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Commands on a whole database: they list, count and remove its keys and no others, within the caller's rights (P13).</summary>
public sealed class DatabaseTests
{
    private const string OwnKey = "\0gache/own";

    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(1);

    public static TheoryData<Way> Ways => [Way.Leader, Way.Follower, Way.TwoShards];

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task The_empty_key_is_listed_counted_watched_and_flushed_in_each_database(Way way)
    {
        await using RedisNode node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        foreach (string database in (string[])["0", "1", "15"])
        {
            Assert.Equal("OK", await client.AskAsync("SELECT", database));
            Assert.Equal(("nil", "OK"), (await client.AskAsync("GET", ""), await client.AskAsync("SET", "", "1")));
            Assert.Equal([":1", "[\"\"]", "\"\"", "[]"], await client.AskLinesAsync("DBSIZE", "KEYS *", "RANDOMKEY", "KEYS ?*"));
            if (way != Way.TwoShards) Assert.Equal("[\"\"]", await client.AskLineAsync("EVAL return(redis.call('KEYS','*')) 0"));
            Assert.Equal(("OK", ":2"), (await client.AskAsync("WATCH", ""), await client.AskAsync("INCR", "")));
            Assert.Equal(["OK", "nil"], await client.AskLinesAsync("MULTI", "EXEC"));
        }

        Assert.Equal(["OK", ":0", "OK", ":0"], await client.AskLinesAsync("FLUSHALL", "DBSIZE", "SELECT 0", "DBSIZE"));
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Each_database_lists_and_counts_its_own_keys(Way way)
    {
        await using RedisNode node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("SET a 0", "SET b 0", "SELECT 1", "SET {a}1 1", "HSET {b}1 f 1", "RPUSH {b}2 1", "SELECT 10", "SET c 1");
        foreach ((int database, string[] keys) in ((int, string[])[])[(0, ["a", "b"]), (1, ["{a}1", "{b}1", "{b}2"]), (10, ["c"]), (2, [])])
        {
            Assert.Equal(["OK", $":{keys.Length}"], await client.AskLinesAsync($"SELECT {database}", "DBSIZE"));
            Assert.Equal(keys, Words(await client.AskLineAsync("KEYS *")).Order(StringComparer.Ordinal));
            Assert.Equal(keys, await ScanAsync(client, "COUNT 1"));
            Assert.Contains(Words(await client.AskLineAsync("RANDOMKEY")).Single(), keys.DefaultIfEmpty("nil"));
        }

        await client.AskLineAsync("SELECT 1");
        Assert.Equal(["{b}1", "{b}2"], await ScanAsync(client, "MATCH {b}*"));
        Assert.Equal(["{a}1"], await ScanAsync(client, "TYPE string"));
        Assert.Equal(["{b}1"], await ScanAsync(client, "TYPE HASH COUNT 1"));
        Assert.Equal(["{b}2"], await ScanAsync(client, "TYPE list"));
        Assert.Empty(await ScanAsync(client, "TYPE zset"));
    }

    [Theory]
    [InlineData("*")]
    [InlineData("\0gache/*")]
    public async Task Database_0_shows_no_reserved_key(string pattern)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        await node.Shards[0].FillAsync([OwnKey, "\0gache/1/a"]);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal(["[]", ":0", "nil"], await client.AskLinesAsync($"KEYS {pattern}", "DBSIZE", "RANDOMKEY"));
    }

    [Fact]
    public async Task A_random_key_may_be_any_key()
    {
        await using RedisNode node = await StartAsync(Way.Leader);
        await node.Shards[0].FillAsync([.. Enumerable.Range(0, 20).Select(static i => $"{{a}}{i}"), "b"]);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal(21, (await client.AskLinesAsync([.. Enumerable.Repeat("RANDOMKEY", 600)])).Distinct().Count());
    }

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_flush_removes_the_keys_of_its_databases_and_no_others(Way way)
    {
        await using RedisNode node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        foreach (string prefix in (string[])["", "\0gache/1/", "\0gache/2/", "\0gache/15/"])
            await FillAsync(node, way, Enumerable.Range(0, prefix.Length > 0 ? 20 : 2_500).Select(i => $"{prefix}k{i}"));

        Assert.Equal(["OK", "OK", ":0"], await client.AskLinesAsync("SELECT 1", "FLUSHDB", "DBSIZE"));
        Assert.Equal(["OK", ":2500", "OK", ":0"], await client.AskLinesAsync("SELECT 0", "DBSIZE", "FLUSHDB ASYNC", "DBSIZE"));
        Assert.Equal(["OK", "OK", ":20"], await client.AskLinesAsync("SET a 1", "SELECT 2", "DBSIZE"));
        Assert.Equal(["OK", ":0"], await client.AskLinesAsync("FLUSHALL sync", "DBSIZE"));
        Assert.Equal(["OK", ":0", "OK", ":0"], await client.AskLinesAsync("SELECT 15", "DBSIZE", "SELECT 0", "DBSIZE"));
        Assert.NotNull(await ShardOf(node, way, OwnKey).StoredAsync(Encoding.UTF8.GetBytes(OwnKey)));
    }

    /// <summary>The keys are too many for one slice, also in each of two shards.</summary>
    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_large_flush_is_answered_when_its_keys_are_deleted(Way way)
    {
        await using RedisNode node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync(), watcher = await node.ConnectAsync();
        await client.AskLinesAsync("SELECT 1");
        foreach (int[] keys in Enumerable.Range(0, 40_000).Chunk(1_000))
            Assert.Equal("OK", await client.AskLineAsync($"MSET {string.Join(' ', keys.Select(i => $"{{{keys[0]}}}{i} v"))}"));

        Assert.Equal(["OK", "OK"], await watcher.AskLinesAsync("SELECT 1", "WATCH {0}0"));
        Assert.Equal(["OK", ":0"], await client.AskLinesAsync("FLUSHDB", "DBSIZE"));
        Assert.Equal("nil", (await watcher.AskLinesAsync("MULTI", "SET {0}0 1", "EXEC"))[^1]);
        foreach (IShard shard in node.Shards)
            Assert.False((await shard.InspectOwnAsync(TestNode.Free, static (store, _) => store.HasFlushedKeys)).Seen);
    }

    [Theory]
    [InlineData(Way.Leader, 10)]
    [InlineData(Way.Follower, 10)]
    [InlineData(Way.Leader, 5_000)]
    [InlineData(Way.Follower, 5_000)]
    public async Task A_transaction_flushes_between_its_commands(Way way, int keys)
    {
        await using RedisNode node = await StartAsync(way);
        await FillAsync(node, way, Enumerable.Range(0, keys).Select(static i => $"{i}"));
        using RespClient client = await node.ConnectAsync(), watcher = await node.ConnectAsync();
        await watcher.AskLinesAsync("WATCH 3");
        string[] replies = await client.AskLinesAsync(
            "MULTI", "SET early 1", "MOVE 1 1", "FLUSHDB", "GET 2", "INCR 2", "EXISTS early", "DBSIZE", "KEYS *", "EXEC");
        Assert.Equal("[OK :1 OK nil :1 :0 :1 [\"2\"]]", replies[^1]);
        Assert.Equal("nil", (await watcher.AskLinesAsync("MULTI", "SET 3 1", "EXEC"))[^1]);
        Assert.Equal([":1", "OK", ":1"], await client.AskLinesAsync("DBSIZE", "SELECT 1", "DBSIZE"));
        replies = await client.AskLinesAsync("MULTI", "SELECT 2", "SET a 1", "FLUSHDB ASYNC", "SET b 1", "FLUSHALL", "SET c 1", "EXEC");
        Assert.Equal("[OK OK OK OK OK OK]", replies[^1]);
        replies = await client.AskLinesAsync("KEYS *", "SELECT 1", "DBSIZE", "SELECT 0", "DBSIZE");
        Assert.Equal(["[\"c\"]", "OK", ":0", "OK", ":0"], replies);
    }

    [Fact]
    public async Task A_transaction_whose_flush_needs_two_shards_changes_nothing()
    {
        await using RedisNode node = await StartAsync(Way.TwoShards);
        node.AnnouncedLevel = FeatureLevels.Latest;
        node.AnnounceUpperHalf(shard: 0, epoch: 2); // there and back, so that the node hears from both
        node.AnnounceUpperHalf(shard: 1, epoch: 3);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync("CLIENT STANDALONE", "SET a 1", "MULTI", "DEL a", "FLUSHDB", "EXEC", "EXISTS a");
        Assert.Matches("^-CROSSSLOT .*outside MULTI", replies[^2]);
        Assert.Equal(":1", replies[^1]);
    }

    /// <summary>A shard in memory gets no time entries, so its sweep never ends.</summary>
    [Theory]
    [MemberData(nameof(Ways))]
    public async Task A_large_flush_with_ASYNC_does_not_wait_for_its_sweep(Way way)
    {
        await using RedisNode node = await StartInMemoryAsync(way, WithFlush);
        await FillAsync(node, way, Enumerable.Range(0, 10_000).Select(static i => $"\0gache/1/{i}"));
        using RespClient client = await node.ConnectAsync();
        int reads = node.First.Reads;
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("SELECT 1", "FLUSHDB async"));
        Assert.Equal(reads, node.First.Reads);
        Assert.Equal(":0", await client.AskLineAsync("DBSIZE"));
        Assert.True((await node.Shards[0].InspectOwnAsync(TestNode.Free, static (store, _) => store.HasFlushedKeys)).Seen);
    }

    [Theory]
    [InlineData("FLUSHDB")]
    [InlineData("SELECT 1", "FLUSHALL")]
    [InlineData("MULTI", "DEL a", "FLUSHDB", "EXEC")]
    public async Task Database_0_is_flushed_only_with_the_option(params string[] lines)
    {
        await using RedisNode node = await StartAsync(Way.Leader, static settings => settings);
        await node.Shards[0].FillAsync(["a", "\0gache/1/a"]);
        using RespClient client = await node.ConnectAsync();
        Assert.Matches("^-ERR .*--redis-flush", (await client.AskLinesAsync(lines))[^1]);
        Assert.Equal(["OK", ":1", "OK", ":0"], await client.AskLinesAsync("SELECT 1", "DBSIZE", "FLUSHDB", "DBSIZE"));
        Assert.NotNull(await node.Shards[0].StoredAsync("a"u8.ToArray()));
    }

    [Theory]
    [InlineData("-ERR syntax error", "FLUSHDB now")]
    [InlineData("-ERR syntax error", "FLUSHALL SYNC ASYNC")]
    [InlineData("-ERR syntax error", "SCAN 0 TYPE")]
    [InlineData("-ERR unknown command", "FLUSH.SHARD x")]
    [InlineData("-ERR unknown command", "FLUSH.CHECK x")]
    [InlineData("-ERR unknown command", "FLUSH.QUEUED x")]
    [InlineData("[-ERR syntax error", "MULTI", "FLUSHDB now", "EXEC")]
    [InlineData("-ERR unknown command 'SWAPDB': gache stores the database number in each key", "SWAPDB 0 1")]
    public async Task A_bad_command_is_refused_and_changes_nothing(string error, params string[] lines)
    {
        await using RedisNode node = await StartAsync(Way.Leader);
        await node.Shards[0].FillAsync(["a"]);
        using RespClient client = await node.ConnectAsync();
        Assert.StartsWith(error, (await client.AskLinesAsync(lines))[^1], StringComparison.Ordinal);
        Assert.NotNull(await node.Shards[0].StoredAsync("a"u8.ToArray()));
    }

    [Theory]
    [InlineData(0, "nil")]
    [InlineData(1, "[OK]")]
    public async Task A_flush_breaks_the_watch_of_a_key_that_it_removes(int flushed, string outcome)
    {
        await using RedisNode node = await StartAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        await client.AskLinesAsync("SET a 1", "WATCH a");
        Assert.Equal(["OK", "OK", "OK"], await other.AskLinesAsync($"SELECT {flushed}", "SET a2 1", "FLUSHDB"));
        Assert.Equal(outcome, (await client.AskLinesAsync("MULTI", "SET b 1", "EXEC"))[^1]);
    }

    [Fact]
    public async Task A_flush_that_stops_says_that_nothing_was_changed_only_if_that_is_true()
    {
        await using RedisNode node = await StartInMemoryAsync(Way.TwoShards, WithFlush);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("SET a 1", "SET b 1");
        node.First.RefusalOf = static _ => new Refusal(RefusalCode.NoQuorum, "the reason"); // the second shard has the catalog
        Assert.Matches("^-ERR outcome unknown.*only some keys", await client.AskLineAsync("FLUSHDB"));
        Assert.Equal("-TRYAGAIN the reason", await client.AskLineAsync("FLUSHDB"));
    }

    /// <summary>A millisecond is the time for a thousand keys.</summary>
    [Theory]
    [InlineData(60_000, 3_000, FeatureLevels.Oldest, true)]
    [InlineData(100, 100_001, FeatureLevels.Oldest, false)]
    [InlineData(100, 100_001, FeatureLevels.Latest, true)]
    public async Task A_flush_is_one_entry_unless_it_is_too_large_for_an_old_level(int milliseconds, int keys, uint level, bool isOneEntry)
    {
        await using RedisNode node = await StartInMemoryAsync(
            Way.Leader, all => WithFlush(all) with { Defaults = new() { MaxCommandTime = TimeSpan.FromMilliseconds(milliseconds) } },
            level);
        node.First.Fill(Enumerable.Range(0, keys).Select(static i => $"{(i % 2 == 0 ? "" : "\0gache/7/")}{i}"));
        using RespClient client = await node.ConnectAsync();
        int writes = node.First.Writes;
        Assert.Equal(["OK", "OK", ":0"], await client.AskLinesAsync("FLUSHALL ASYNC", "FLUSHALL ASYNC", "DBSIZE"));
        Assert.Equal(["OK", ":0"], await client.AskLinesAsync("SELECT 7", "DBSIZE"));
        Assert.Equal(isOneEntry, node.First.Writes == writes + 1);
    }

    [Fact]
    public async Task A_transaction_flushes_only_after_an_upgrade()
    {
        await using RedisNode node = await StartInMemoryAsync(Way.Leader, WithFlush, FeatureLevels.Oldest);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync("SET a 1", "MULTI", "FLUSHDB", "EXEC", "EXISTS a");
        Assert.Matches("^-ERR .*gache cluster upgrade", replies[^2]);
        Assert.Equal(":1", replies[^1]);
    }

    /// <summary>The flush takes twice the time after which other commands get "outcome unknown".</summary>
    [Fact]
    public Task A_long_flush_is_answered_at_its_end() => StallMeter.RoundAsync(ShortTimeout, async () =>
    {
        await using RedisNode node = await StartInMemoryAsync(Way.Leader, all => WithFlush(all) with { RedisTimeout = ShortTimeout });
        using RespClient client = await RespClient.OpenTimedAsync(node.Node.EndPoint);
        node.First.Fill(Enumerable.Range(0, 16).Select(database => $"{Encoding.UTF8.GetString(Databases.PrefixOf(database))}a"));
        node.First.GateOf = _ => Task.Delay(ShortTimeout / 8, TestContext.Current.CancellationToken); // a slow leader
        Assert.Equal("OK", await client.AskLineAsync("FLUSHALL"));
    });

    [Fact]
    public async Task Rights_apply_to_keys_as_the_client_names_them()
    {
        byte[][] ofA = ["a"u8.ToArray()];
        await using TestNode node = await SecuredNode.StartRealAsync(
            ("app", new AccessUser { Read = ofA, Write = ofA }), ("reader", new AccessUser { Read = [[]] }),
            ("writer", new AccessUser { Write = [[]] }), ("zero", new AccessUser { Read = [[0]], Write = [[0]] }));
        await node.Served.FillAsync(["\0gache/3/a1", "\0gache/3/b1"]);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] lines = ["KEYS a*", "KEYS b*", "DBSIZE", "RANDOMKEY", "FLUSHDB"];
        Assert.Equal("+--+-", await TryAsync("app"));
        Assert.Equal("[\"a1\"]", await client.AskLineAsync("KEYS a*"));
        Assert.Equal("---+-", await TryAsync("zero"));
        Assert.Equal("++++-", await TryAsync("reader"));
        Assert.Equal("----+", await TryAsync("writer"));
        Assert.Null(await node.Served.StoredAsync("\0gache/3/b1"u8.ToArray()));
        Assert.NotNull(await node.Served.StoredAsync(ReservedKeys.Access.ToArray()));

        async Task<string> TryAsync(string user)
        {
            Assert.Equal(["OK", "OK"], await client.AskLinesAsync($"AUTH {SecuredNode.TokenOf(user)}", "SELECT 3"));
            string[] replies = await client.AskLinesAsync(lines);
            return string.Concat(replies.Select(
                static reply => reply[0] != '-' ? "+" : reply.StartsWith("-NOPERM", StringComparison.Ordinal) ? "-" : reply));
        }
    }

    private static ApiSettings WithFlush(ApiSettings settings) => settings with { AllowsRedisFlush = true };

    private static async Task<RedisNode> StartAsync(Way way, Func<ApiSettings, ApiSettings>? change = null)
    {
        RedisNode node = await RedisNode.StartRealAsync(way, change ?? WithFlush);
        await FillAsync(node, way, [OwnKey]);
        return node;
    }

    private static async Task<RedisNode> StartInMemoryAsync(
        Way way, Func<ApiSettings, ApiSettings> change, uint level = FeatureLevels.Latest)
    {
        RedisNode node = await RedisNode.StartAsync(way, change);
        foreach (MemoryShard shard in (MemoryShard[])[node.First, node.Second])
        {
            shard.LooksAtKeys = true;
            shard.Apply(FeatureLevels.Encode(level));
        }

        await FillAsync(node, way, [OwnKey]);
        return node;
    }

    private static IShard ShardOf(RedisNode node, Way way, string key) => node.Shards[way == Way.TwoShards ? RedisNode.ShardOf(key) : 0];

    private static Task FillAsync(RedisNode node, Way way, IEnumerable<string> keys) =>
        Task.WhenAll(keys.GroupBy(key => ShardOf(node, way, key)).Select(static ofShard => ofShard.Key.FillAsync(ofShard)));

    private static string[] Words(string reply) => reply.Split(['[', ']', '"', ' '], StringSplitOptions.RemoveEmptyEntries);

    private static async Task<string[]> ScanAsync(RespClient client, string options)
    {
        var keys = new List<string>();
        string cursor = "0";
        do
        {
            string[] words = Words(await client.AskLineAsync($"SCAN {cursor} {options}"));
            keys.AddRange(words[1..]);
            cursor = words[0];
            Assert.True(ulong.TryParse(cursor, out _), string.Join(' ', words));
        }
        while (cursor != "0");

        return [.. keys.Order(StringComparer.Ordinal)];
    }
}
