using Gache.EndToEnd.Harness;
using Gache.Store.Commands;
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
        ];
        foreach ((string more, string cause) in cases)
            Assert.Contains(cause, await client.AskLineAsync($"CONFIG SET slowlog-max-len 1 {more}"), StringComparison.Ordinal);

        Assert.Equal("OK", await client.AskLineAsync("CONFIG SET hash-max-listpack-entries 0"));
        Assert.Equal("[\"slowlog-max-len\" \"128\"]", await client.AskLineAsync("CONFIG GET slowlog-max-len"));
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

    [Fact]
    public async Task Below_level_4_only_notifications_can_be_set_and_the_log_gets_nothing()
    {
        await using TestNode node = await TestNode.StartAsync(real: await RealShard.StartAsync(FeatureLevels.Third));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Contains("cluster upgrade", await client.AskLineAsync("CONFIG SET slowlog-max-len 1"), StringComparison.Ordinal);
        Assert.Equal(
            ["OK", "[\"notify-keyspace-events\" \"AKEm\"]"],
            await client.AskLinesAsync("CONFIG SET notify-keyspace-events KEAm", "CONFIG GET notify*"));
        Assert.Equal(0, node.Served.Counters.Proposals);
    }
}
