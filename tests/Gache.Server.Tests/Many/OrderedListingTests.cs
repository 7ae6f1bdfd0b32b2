using System.Text.Json;
using Gache.Node.Batches;
using Gache.Replication;
using Gache.Replication.Reads;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Checks <c>order=key</c> and <c>ttl=true</c> of GET /keys, and their calls between nodes.</summary>
public sealed class OrderedListingTests
{
    [Fact]
    public async Task Pages_come_in_byte_order_and_only_the_last_has_no_cursor()
    {
        await using TestNode node = await StartAsync();
        string[] keys = [.. Enumerable.Range(0, 30).Select(i => $"user{i}").Order(StringComparer.Ordinal)];
        node.Shard.Fill([.. keys, "use", "uses"]);
        string cursor = "";
        foreach (string[] expected in keys.Chunk(10))
        {
            JsonElement page = await AskAsync(node, $"/keys?prefix=user&limit=10{cursor}&order=key");
            Assert.Equal(expected, page.GetProperty("keys").EnumerateArray().Select(key => key.GetProperty("key").GetString()));
            cursor = page.TryGetProperty("cursor", out JsonElement next) ? $"&cursor={next.GetString()}" : "";
        }

        Assert.Empty(cursor);
    }

    [Theory]
    [InlineData("slot")]
    [InlineData("key")]
    public async Task Only_keys_that_expire_tell_their_time_and_only_if_asked(string order)
    {
        await using TestNode node = await StartAsync();
        await node.AskAsync("POST", "/key/%7Bt%7Da?ttl=30s", body: "v");
        await node.AskAsync("POST", "/key/%7Bt%7Db", body: "v");
        node.Shard.Time += 1_000;

        Assert.Equal(
            """[{"key":"{t}a","revision":1,"expiresInMs":29000,"value":"v"},{"key":"{t}b","revision":2,"value":"v"}]""",
            (await AskAsync(node, $"/keys?order={order}&ttl=true&values=true")).GetProperty("keys").GetRawText());
        Assert.DoesNotContain("expiresInMs", (await node.AskAsync("GET", $"/keys?order={order}")).Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("order=key", "GET", "")]
    [InlineData("order=key", "DELETE", "")]
    [InlineData("order=slot", "GET", "&order=key")]
    public async Task A_cursor_of_the_other_order_is_refused(string first, string method, string second)
    {
        await using TestNode node = await StartAsync();
        node.Shard.Fill(["a1", "a2"]);
        string? cursor = (await AskAsync(node, $"/keys?prefix=a&limit=1&{first}")).GetProperty("cursor").GetString();

        RawAnswer answer = await node.AskAsync(method, $"/keys?prefix=a&cursor={cursor}{second}");

        AssertProblem.Is(answer, 400, "parameter-malformed");
        Assert.Contains("order=key", answer.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refused_page_has_the_cursor_to_continue_from()
    {
        await using TestNode node = await StartAsync();
        node.Shard.Fill(["a"]);
        node.Shard.Refusal = new Refusal(RefusalCode.NoQuorum, "nobody confirms");
        JsonElement refused = await AskAsync(node, "/keys?order=key");
        Assert.Equal("no-quorum", refused.GetProperty("code").GetString());
        node.Shard.Refusal = null;

        JsonElement page = await AskAsync(node, $"/keys?order=key&cursor={refused.GetProperty("cursor").GetString()}");

        Assert.Equal(1, page.GetProperty("keys").GetArrayLength());
    }

    [Fact]
    public void Calls_are_read_back_and_refused_if_they_are_cut()
    {
        var sent = new OrderedQuery("p"u8.ToArray(), "pa"u8.ToArray(), SlotSet.Of(3, 9), 17, 1_000);
        ReadOnlyMemory<byte> query = OrderedWire.Encode(sent with { Until = "pz"u8.ToArray(), WithExpiry = true });
        ScannedKey[] keys = [new("pb"u8.ToArray(), 7, null) { ExpiresInMilliseconds = 0 }, new("pc"u8.ToArray(), 8, "v"u8.ToArray())];
        ReadOnlyMemory<byte> page = OrderedWire.Encode(new Inspected<OrderedPage>(new(keys, SlotSet.Of(3, 4), "pd"u8.ToArray()), null));

        Assert.Equal(query.ToArray(), OrderedWire.Encode(OrderedWire.ReadQuery(query.Span)!).ToArray());
        Assert.Equal(page.ToArray(), OrderedWire.Encode(OrderedWire.ReadPage(page)!.Value).ToArray());
        for (int length = 0; length < query.Length; length++) Assert.Null(OrderedWire.ReadQuery(query.Span[..length]));
        for (int length = 0; length < page.Length; length++) Assert.Null(OrderedWire.ReadPage(page[..length]));
    }

    private static async Task<JsonElement> AskAsync(TestNode node, string target)
    {
        using var json = JsonDocument.Parse((await node.AskAsync("GET", target)).Body);
        return json.RootElement.Clone();
    }

    private static async Task<TestNode> StartAsync()
    {
        TestNode node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
        return node;
    }
}
