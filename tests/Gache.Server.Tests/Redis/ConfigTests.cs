using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Settings;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>CONFIG SET at one node. End-to-end tests have the cluster.</summary>
public sealed class ConfigTests
{
    [Fact]
    public async Task A_wrong_setting_names_the_cause_and_changes_no_other()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        (string More, string Cause)[] cases =
        [
            ("lua-time-limit", "wrong number"), ("lua-time-limit 5s", "integer"), ("lua-time-limit 99", "between 100 and 300000"),
            ("SLOWLOG-max-len 2", "duplicate"), ("notify-keyspace-events kea", "Invalid event class"),
            ("notify-keyspace-events KEAm", "letter m"), ("appendfsync no", "only these settings"),
            ("maxmemory 1.5gb", "memory value"), ("maxmemory 9999999999gb", "memory value"), ("maxmemory 1mb", "at least 16mb"),
            ("timeout -1", "between 0"), ("evict a*b", "patterns"), ("evict \u00e4:", "UTF-8"), ("set-max-intset-entries x", "integer"),
            ("evict a: maxmemory-policy volatile-lru", "evicts only"), ("lua-time-limit 100 busy-reply-threshold 200", "duplicate"),
            ("client-output-buffer-limit pubsub", "Wrong number"), ("client-output-buffer-limit normal\t1mb\t0\t0", "only the class"),
        ];
        foreach ((string more, string cause) in cases)
            Assert.Contains(cause, await client.AskLineAsync($"CONFIG SET slowlog-max-len 1 {more}"), StringComparison.Ordinal);

        Assert.Equal("OK", await client.AskLineAsync("CONFIG SET hash-max-listpack-entries 0"));
        Assert.Equal("[\"slowlog-max-len\" \"128\"]", await client.AskLineAsync("CONFIG GET slowlog-max-len"));
    }

    [Theory]
    [InlineData("maxmemory", "64MB", "67108864")]
    [InlineData("maxmemory", "1g", "1000000000")]
    [InlineData("timeout", "300", "300")]
    [InlineData("evict", "cache:, DB2", "db0/cache:*,db2/*")]
    [InlineData("maxmemory-policy", "Volatile-LRU", "volatile-lru")]
    [InlineData("maxmemory-policy", "allkeys-lru", "allkeys-lru")]
    [InlineData("list-max-ziplist-size", "-5", "-5")]
    [InlineData("client-output-buffer-limit", "replica 256mb 64mb 60  PUBSUB 1kb 1k 9", "normal 0 0 0 slave 0 0 0 pubsub 1024 1000 9")]
    public async Task Settings_are_read_changed_and_put_back(string name, string value, string shown)
    {
        await using TestNode node = await TestNode.StartRealAsync(all => all with { Live = new(new()) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string before = await client.AskLineAsync("CONFIG GET *");
        Assert.Equal("OK", await client.AskAsync("CONFIG", "SET", name, value));
        Assert.Equal($"[\"{name}\" \"{shown}\"]", await client.AskAsync("CONFIG", "GET", name));
        Assert.Equal("OK", await client.AskAsync(["CONFIG", "SET", .. before.Split('"').Where(static (_, at) => at % 2 == 1)]));
        Assert.Equal(before, await client.AskLineAsync("CONFIG GET *"));
    }

    [Fact]
    public async Task A_node_keeps_its_limits_if_it_cannot_hold_the_new_ones_and_says_so()
    {
        var live = new LiveSettings(new()) { StoreCapacityBytes = 64 << 20 };
        await using TestNode node = await TestNode.StartRealAsync(all => all with { Live = live, Memory = new ByteBudget(100 << 20) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Matches("nothing was changed.*at most 64mb", await client.AskLineAsync("CONFIG SET maxmemory 65mb"));
        Assert.Empty(node.Host.Parts.Alarms.Read());
        Assert.Equal("OK", await client.AskAsync("CONFIG", "SET", "maxmemory", "0", "client-output-buffer-limit", "pubsub 51mb 0 0"));

        live.Merge(live.Known.Cluster.With(SettingId.MaxStoreBytes, 1 << 30, date: 0)); // as from a larger node
        Assert.Equal(64 << 20, live.Values.MaxStoreBytes);
        Assert.Equal(["maxmemory", "subscribers"], node.Host.Parts.Alarms.Read().Select(static alarm => alarm.Subject));
    }

    [Fact]
    public void A_node_that_starts_under_too_high_a_limit_holds_as_much_as_it_can()
    {
        var live = new LiveSettings(new()) { StoreCapacityBytes = 64 << 20, StartedAt = DateTimeOffset.FromUnixTimeMilliseconds(10) };
        live.Merge(ClusterSettings.None.With(SettingId.MaxStoreBytes, 65 << 20, date: 9));
        Assert.Equal(64 << 20, live.Values.MaxStoreBytes);

        live.Merge(ClusterSettings.None.With(SettingId.MaxStoreBytes, 32 << 20, date: 11));
        live.Merge(ClusterSettings.None.With(SettingId.MaxStoreBytes, 65 << 20, date: 12));
        Assert.Equal(32 << 20, live.Values.MaxStoreBytes);
    }

    [Fact]
    public async Task A_policy_replaces_another_one_but_never_widens_a_list()
    {
        await using TestNode node = await TestNode.StartRealAsync(all => all with { Live = new(new()) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        foreach (string policy in (string[])["volatile-lru", "allkeys-lru", "volatile-lru", "allkeys-lru", "noeviction"])
        {
            Assert.Equal("OK", await client.AskLineAsync($"CONFIG SET maxmemory-policy {policy}"));
            Assert.Contains($"maxmemory_policy:{policy}", await client.AskLineAsync("INFO memory"), StringComparison.Ordinal);
        }

        Assert.Null(node.Host.Parts.Live.Values.Evict);
        Assert.Equal("OK", await client.AskLineAsync("CONFIG SET evict db2"));
        Assert.Contains("evicts only", await client.AskLineAsync("CONFIG SET maxmemory-policy allkeys-lru"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_temporary_node_does_not_claim_to_keep_its_data()
    {
        await using TestNode node = await TestNode.StartRealAsync(all => all with { IsTemporary = true, UnixSocket = "/run/s" });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string shown = await client.AskLineAsync("CONFIG GET append* unixsocket");
        Assert.Equal("""["appendonly" "no" "appendfsync" "no" "unixsocket" "/run/s"]""", shown);
        Assert.Contains("aof_enabled:0", await client.AskLineAsync("INFO persistence"), StringComparison.Ordinal);
        Assert.StartsWith("-ERR", await client.AskLineAsync("CONFIG SET appendonly yes"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_timeout_closes_idle_and_silent_clients_but_none_that_waits()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient blocked = await RespClient.OpenAsync(node.EndPoint), monitor = await RespClient.OpenAsync(node.EndPoint);
        await monitor.AskLineAsync("MONITOR");
        await blocked.SendAsync(RespClient.Encode("BLPOP", "jobs", "0"));
        await monitor.ReadAsync();
        using RespClient silent = await RespClient.OpenAsync(node.EndPoint), idle = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await idle.AskLineAsync("CONFIG SET timeout 1"));
        Assert.True(await idle.IsClosedAsync() && await silent.IsClosedAsync());

        LiveSettings live = node.Host.Parts.Live;
        live.Merge(live.Known.Cluster.With(SettingId.IdleSeconds, 0, date: 0)); // a busy machine must not end the next client
        using RespClient later = await RespClient.OpenAsync(node.EndPoint);
        await later.AskLineAsync("LPUSH jobs a");
        Assert.Equal("[\"jobs\" \"a\"]", await blocked.ReadAsync());
        Assert.Contains("LPUSH", await monitor.ReadAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Resetting_the_statistics_changes_INFO_but_no_metric()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] replies = await client.AskLinesAsync("GET a", "GET a", "ECHO", "CONFIG RESETSTAT", "GET a", "INFO all");
        Assert.Matches(@"(?s)total_commands_processed:2\b.*keyspace_misses:1\b.*cmdstat_get:calls=1,", replies[^1]);
        Assert.DoesNotMatch("cmdstat_echo|errorstat_", replies[^1]);
        Assert.Matches("""gache_redis_commands_total\S*"get"\S* 3""", (await node.AskAsync("GET", "/metrics")).Text);
    }

    [Fact]
    public async Task Errors_that_libraries_expect_in_their_greetings_do_not_count_as_errors_of_the_metric()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] replies = await client.AskLinesAsync(
            "client maint_notifications on", "CLIENT CAPA redirect", "CLIENT SETINFO OTHER x", "HELLO 4", "SENTINEL MASTERS");
        Assert.All(replies, static reply => Assert.StartsWith("-", reply, StringComparison.Ordinal));
        Assert.DoesNotMatch("""gache_redis_commands_total\S*"error["]""", (await node.AskAsync("GET", "/metrics")).Text);

        await client.AskLineAsync("CLIENT PAUSE 1");
        string metrics = (await node.AskAsync("GET", "/metrics")).Text;
        Assert.Matches("""gache_redis_commands_total\S*"client",result="error"\S* 1""", metrics);
        Assert.Matches("""gache_redis_commands_total\S*"client",result="probe"\S* 3""", metrics);
    }

    [Fact]
    public async Task The_slow_log_and_the_time_limit_follow_their_settings()
    {
        await using TestNode node =
            await TestNode.StartRealAsync(all => all with { Defaults = new() { MaxCommandTime = TimeSpan.FromMinutes(5) } });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(
            ["OK", "PONG", "PONG", ":2"],
            await client.AskLinesAsync("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2", "PING", "PING", "SLOWLOG LEN"));
        Assert.Equal(
            ["OK", "OK", ":0"], await client.AskLinesAsync("CONFIG SET slowlog-log-slower-than DEFAULT", "SLOWLOG RESET", "SLOWLOG LEN"));

        Assert.Equal(["OK", "QUEUED", "[OK]"], await client.AskLinesAsync("MULTI", "CONFIG SET busy-reply-threshold 100", "EXEC"));
        Assert.Contains("takes too long", await client.AskAsync("EVAL", "while true do end", "0"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_setting_wins_over_one_that_a_node_with_a_fast_clock_has_made()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        ClusterSettings early = ClusterSettings.None.With(SettingId.SlowLogLength, 9, date: long.MaxValue);
        node.Host.Parts.Live.Merge(early);
        Assert.Equal("OK", await client.AskLineAsync("CONFIG SET slowlog-max-len 1"));
        node.Host.Parts.Live.Merge(early);
        Assert.Equal("[\"slowlog-max-len\" \"1\"]", await client.AskLineAsync("CONFIG GET slowlog-max-len"));
    }
}
