using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Redis;
using Gache.Store;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;
using static Gache.Server.Tests.Many.Collections;
using static Gache.Server.Tests.Polling;

namespace Gache.Server.Tests.Many;

/// <summary>Checks how requests that know only values see collections.</summary>
public sealed class CollectionValueTests
{
    private static readonly string[] Many = Items(400);

    /// <summary>Each key with its type, its count, and the value that clients get.</summary>
    private static readonly (string Key, string? Type, int? Count, byte[]? Value)[] Keys =
    [
        ("hash", "hash", 200, Packed(ValueKind.Hash, Many)), ("list", "list", 400, Packed(ValueKind.List, Many)),
        ("small", "hash", 1, Packed(ValueKind.Hash, ["f", "v"])), ("set", "set", 2, null), ("zset", "zset", 1, null),
        ("stream", "stream", 1, null), ("text", null, null, "v"u8.ToArray()),
    ];

    [Fact]
    public async Task A_read_gives_the_packed_bytes_or_tells_type_and_count()
    {
        await using TestNode node = await StartAsync();
        foreach ((string key, string? type, int? count, byte[]? value) in Keys)
        {
            RawAnswer answer = await node.AskAsync("GET", $"/key/{key}"), head = await node.AskAsync("HEAD", $"/key/{key}");
            RawAnswer touched = await node.AskAsync("POST", $"/key/{key}?touch=1h&value=true");
            Assert.Equal((answer.Status, answer["Content-Length"], answer["ETag"]), (head.Status, head["Content-Length"], head["ETag"]));
            if (value is not null)
            {
                Assert.Equal(value, answer.Body);
                Assert.Equal(value, touched.Body);
                continue;
            }

            AssertProblem.Is(answer, 409, "key-is-collection");
            AssertProblem.Is(touched, 409, "key-is-collection", outcome: "unknown");
            Assert.Equal($$"""{"type":"{{type}}","count":{{count}}}""", Json(answer.Text).GetProperty("collection").GetRawText());
        }

        await UntilAsync(() => node.Shard.HeldBytes == 0);
    }

    [Theory]
    [InlineData(0, 200)]
    [InlineData(-1, 409)]
    public async Task The_largest_value_limits_reads_and_batches_but_not_transactions(int spareBytes, int status)
    {
        await using TestNode node = await StartAsync(Packed(ValueKind.List, Many).Length + spareBytes);
        const string Get = """{"op":"get","key":"list"}""";

        Assert.Equal(status, (await node.AskAsync("GET", "/key/list")).Status);
        Assert.Equal(status, Json((await node.AskAsync("POST", "/batch", body: Get)).Text).GetProperty("status").GetInt32());
        AssertShows(Keys[1], Json((await node.AskAsync("POST", "/txn", body: $$"""{"then":[{{Get}}]}""")).Text).GetProperty("results")[0]);
    }

    [Fact]
    public async Task Conditions_counters_and_Redis_reads_pack_nothing()
    {
        await using TestNode node = await StartAsync();
        string tag = (await node.AskAsync("GET", "/key/list"))["ETag"]!;
        long work = node.Shard.PackingWork;
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);

        Assert.Equal(304, (await node.AskAsync("GET", "/key/list", $"If-None-Match: {tag}\r\n")).Status);
        AssertProblem.Is(await node.AskAsync("GET", "/key/hash", $"If-Match: {tag}\r\n"), 412, "precondition-failed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/list?add=1"), 409, "not-a-number");
        Assert.StartsWith("-WRONGTYPE", await redis.AskLineAsync("GET list"), StringComparison.Ordinal);
        Assert.Equal(["-WR", "\"v\"", "-WR"], (await redis.AskLinesAsync("GET hash", "GET text", "GET set")).Select(one => one[..3]));
        Assert.Equal("[nil \"v\" nil]", await redis.AskLineAsync("MGET list text stream"));
        Assert.Equal("[\"0\" [\"list\"]]", await redis.AskLineAsync("SCAN 0 TYPE list COUNT 100"));
        Assert.Equal(work, node.Shard.PackingWork);
    }

    [Fact]
    public async Task Listings_batches_and_transactions_give_the_same_bytes_with_type_and_count()
    {
        await using TestNode node = await StartAsync();
        string[] gets = [.. Keys.Select(static one => $$"""{"op":"get","key":"{{one.Key}}"}""")];
        string txn = $$"""{"then":[{{string.Join(',', gets)}}]}""";
        await node.AskAsync("POST", "/txn", "Idempotency-Key: once\r\n", txn);

        RawAnswer batch = await node.AskAsync("POST", "/batch", body: string.Join('\n', gets));
        JsonElement full = Json((await node.AskAsync("GET", "/keys?values=true")).Text);
        JsonElement names = Json((await node.AskAsync("GET", "/keys")).Text);
        await RunAsync(node.Shard, "DEL list set");
        JsonElement kept = Json((await node.AskAsync("POST", "/txn", "Idempotency-Key: once\r\n", txn)).Text).GetProperty("results");

        Assert.Equal("3", batch["Gache-Failed-Lines"]);
        foreach ((int i, var key) in Keys.Index())
        {
            AssertShows(key, Find(full, key.Key));
            AssertShows(key with { Value = null }, Find(names, key.Key));
            foreach (JsonElement result in new[] { Json(batch.Text.Split('\n')[i]), kept[i] })
            {
                AssertShows(key, result);
                Assert.Equal(key.Value is null ? 409 : 200, result.GetProperty("status").GetInt32());
            }
        }

        static JsonElement Find(JsonElement page, string key) =>
            page.GetProperty("keys").EnumerateArray().Single(one => one.GetProperty("key").GetString() == key);
    }

    [Fact]
    public async Task A_transaction_that_reads_too_large_a_list_changes_nothing()
    {
        await using TestNode node = await StartAsync();
        await RunAsync(node.Shard, "RPUSH list", new string('x', 2 << 20));
        const string Txn = """{"then":[{"op":"delete","key":"text"},{"op":"get","key":"list"}]}""";

        AssertProblem.Is(await node.AskAsync("POST", "/txn", body: Txn), 409, "answer-too-large");
        Assert.NotNull(node.Shard.Stored("text"u8));
    }

    [Fact]
    public async Task A_page_ends_when_it_has_tried_to_pack_much()
    {
        using var shard = new MemoryShard { LooksAtKeys = true };
        foreach (string key in (string[])["a", "b", "c"]) await RunAsync(shard, $"RPUSH {key}", Items(KeyValueStore.MaxPackingWork / 2));
        var query = new ScanQuery(default, ScanPosition.Start, Slot.Count - 1, 10, 1 << 20, WithValues: true) { MaxPackedBytes = 100_000 };

        ScanPage page = (await shard.InspectLatestAsync(TestNode.Free, store => store.Scan(query))).Seen!;

        Assert.Equal((2, ScanEnd.Bound), (page.Keys.Count, page.End));
        Assert.All(page.Keys, static key => Assert.Null(key.Value));
    }

    [Theory]
    [InlineData("zset", "zset")]
    [InlineData("hash", "small")]
    [InlineData("string", "text")]
    public async Task A_scan_at_a_follower_finds_a_type(string type, string key)
    {
        await using TestNode node = await TestNode.StartAsync();
        using var leader = new MemoryShard { LooksAtKeys = true };
        await RunAsync(leader, "HSET small f v");
        await RunAsync(leader, "SET text v");
        await RunAsync(leader, "ZADD zset 1 a");
        LeaderCalls.Follow(node, leader);
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);

        Assert.Equal($"[\"0\" [\"{key}\"]]", await redis.AskLineAsync($"SCAN 0 TYPE {type} COUNT 100"));
    }

    private static JsonElement Json(string text) => JsonElement.Parse(text);

    private static void AssertShows((string Key, string? Type, int? Count, byte[]? Value) expected, JsonElement shown)
    {
        Assert.Equal(expected.Type, shown.TryGetProperty("type", out JsonElement type) ? type.GetString() : null);
        Assert.Equal(expected.Count, shown.TryGetProperty("count", out JsonElement count) ? count.GetInt32() : null);
        Assert.Equal(expected.Value, shown.TryGetProperty("value", out JsonElement value) ? Gache.Node.Json.JsonBytes.Read(value) : null);
    }

    private static async Task<TestNode> StartAsync(int maxValueBytes = 1 << 20)
    {
        TestNode node = await TestNode.StartAsync(settings => settings with { MaxValueBytes = maxValueBytes });
        node.Shard.LooksAtKeys = true;
        node.Shard.Apply(Store.Commands.FeatureLevels.Encode(Store.Commands.FeatureLevels.Oldest));
        await RunAsync(node.Shard, "HSET hash", Many);
        await RunAsync(node.Shard, "RPUSH list", Many);
        foreach (string line in (string[])["HSET small f v", "SADD set a b", "ZADD zset 1 a", "XADD stream * f v", "SET text v"])
            await RunAsync(node.Shard, line);

        return node;
    }
}
