using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Transfer;
using Gache.Store;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Keys above 2 KiB and values above 8 MiB, which feature level 5 adds.</summary>
public sealed class LongKeyTests
{
    private static readonly string Longest = "{a}".PadRight(StoreLimits.MaxLongNameBytes, 'k');

    /// <summary>They share a slot, and more than a cursor holds.</summary>
    private static readonly string[] Similar = [.. Enumerable.Range(10, 12).Select(static i => $"{Longest[..3_000]}{i}")];

    [Theory]
    [InlineData(Way.Leader, 0)]
    [InlineData(Way.Follower, 15)]
    public async Task Commands_and_listings_take_the_longest_key(Way way, int database)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient redis = await node.ConnectAsync();
        string other = Longest[..^1] + "x";
        await redis.AskLineAsync($"SELECT {database}");

        Assert.Equal(
            ["nil", "OK", ":2", "[\"2\" nil nil]", ":1", $"[\"{other}\" \"job\"]", "OK", $"[\"{other}\"]", "\"2\"", ":1"],
            await redis.AskLinesAsync(
                $"GET {Longest}", $"SET {Longest} 1 EX 1000", $"INCR {Longest}", $"MGET {Longest} {other} b", $"RPUSH {other} job",
                $"BLPOP {other} 1", $"RENAME {Longest} {other}", $"KEYS {Longest[..5_000]}*", $"GET {other}", $"DEL {other}"));

        Assert.Equal(":0", await redis.AskLineAsync("DBSIZE"));
        Assert.Equal("-ERR a key has at most 65000 bytes", await redis.AskLineAsync($"GET {Longest}k"));
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task The_KEYS_of_a_script_have_any_length_until_it_uses_them_as_keys(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient redis = await node.ConnectAsync();
        string data = new('t', 200_000), store = $"EVAL return(redis.call('INCRBY',KEYS[2],#KEYS[1])) 2 {data} n";

        Assert.Equal([":200000", "OK", "OK", "QUEUED", "[:200000]"], await redis.AskLinesAsync(store, "SELECT 3", "MULTI", store, "EXEC"));
        Assert.StartsWith(
            "-ERR a key has at most 65000 bytes",
            await redis.AskLineAsync($"EVAL return(redis.call('INCR',KEYS[1])) 1 {data}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("&order=key")]
    public async Task Pages_of_HTTP_and_of_SCAN_have_each_long_key_once(string order)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskLinesAsync([.. Similar.Select(static key => $"SET {key} v")]);
        List<string> listed = [], scanned = [];

        for (string? cursor = ""; cursor is not null;)
        {
            JsonElement page = JsonElement.Parse((await node.AskAsync("GET", $"/keys?limit=5{order}{cursor}")).Text);
            listed.AddRange(page.GetProperty("keys").EnumerateArray().Select(static key => key.GetProperty("key").GetString()!));
            cursor = page.TryGetProperty("cursor", out JsonElement next) ? $"&cursor={next.GetString()}" : null;
        }

        for (string cursor = "0"; scanned.Count == 0 || cursor != "0";)
        {
            string[] page = (await redis.AskLineAsync($"SCAN {cursor} COUNT 5")).Split('"');
            scanned.AddRange(page.Where(static text => text.StartsWith('{')));
            cursor = page[1];
        }

        Assert.Equal(Similar, listed);
        Assert.Equal(Similar, scanned);
    }

    [ThoroughFact]
    public async Task The_longest_key_and_the_largest_value_reach_all_listeners_and_outlive_a_move_a_restart_and_an_export()
    {
        await using var group = new ServerGroup();
        string[] options = ["--max-value", "14MiB", "--redis-notify", "KEA", "--routing", "proxy", "--redis-mode", "standalone"];
        await group.StartTwoShardsAsync(options);
        using RespClient redis = await group.ConnectAsync(0), subscriber = await group.ConnectAsync(0), cache = await group.ConnectAsync(0);
        string value = new('v', StoreLimits.MaxValueBytes), hash = Longest[..^1] + "h";
        await subscriber.AskLineAsync("PSUBSCRIBE __keyspace@0__:*k");
        await cache.AskLinesAsync("HELLO 3", "CLIENT TRACKING ON", $"GET {Longest}");
        using var http = new HttpClient();
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using var watch = new StreamReader(await http.GetStreamAsync(new Uri($"http://{group.Api(0)}/watch?prefix=%7Ba"), cancel));
        await ReadEventAsync();

        Assert.Equal("OK", await redis.AskAsync("SET", Longest, value, "EX", "1000"));
        Assert.Equal(":1", await redis.AskAsync("HSET", hash, "field", value));

        Assert.Contains($"__keyspace@0__:{Longest}\"", await subscriber.ReadAsync(), StringComparison.Ordinal);
        Assert.Contains($"\"{Longest}\"", await cache.ReadAsync(), StringComparison.Ordinal);
        JsonElement change = await ReadEventAsync();
        Assert.True((Longest, value) == (change.GetProperty("key").GetString(), change.GetProperty("value").GetString()));
        await AssertStoredAsync(redis);

        await group.MoveAsync("15495", to: 0);
        using var file = new MemoryStream();
        Assert.Equal(0, (await TransferRig.RunAsync([], file, ["export", "--at", group.Api(1)])).ExitCode);
        Assert.Equal(":2", await redis.AskAsync("DEL", Longest, hash));
        Assert.Equal("copied=2", (await TransferRig.RunAsync(file.ToArray(), ["import", "-", "--json", "--at", group.Api(1)])).Counts);
        await group.StopAllAsync();
        await group.StartTwoShardsAsync(options);
        using RespClient later = await group.ConnectAsync(1);
        await AssertStoredAsync(later);

        async Task AssertStoredAsync(RespClient client)
        {
            Assert.True($"\"{value}\"" == await client.AskAsync("GET", Longest));
            Assert.True($"\"{value}\"" == await client.AskAsync("HGET", hash, "field"));
        }

        async Task<JsonElement> ReadEventAsync()
        {
            while (await watch.ReadLineAsync(cancel) is { } line)
                if (line.StartsWith("data: ", StringComparison.Ordinal)) return JsonElement.Parse(line[6..]);

            throw new EndOfStreamException("the watch has ended");
        }
    }
}
