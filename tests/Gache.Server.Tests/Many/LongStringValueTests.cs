using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Server.Tests.Redis;
using Gache.Server.Tests.Transfer;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Many;

/// <summary>Checks the default of the largest value, and that a string with items is a string for every request.</summary>
public sealed class LongStringValueTests
{
    private const string Get = """{"op":"get","key":"k"}""";
    private const string Txn = $$"""{"then":[{{Get}}]}""";

    private static readonly string Text = "a" + new string('\0', 19_999) + "z";

    [Fact]
    public async Task The_default_limit_takes_a_large_value()
    {
        RealShard shard = await RealShard.StartAsync();
        await using TestNode node = await TestNode.StartAsync(RealShard.WithLongTimeout(ByDefault), real: shard);
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await Polling.UntilAsync(() => node.Served.Status.HasCaughtUp);
        string large = new('x', (1 << 20) + 1);
        Assert.Equal("OK", await redis.AskAsync("SET", "k", large));
        Assert.Equal(200, (await node.AskAsync("PUT", "/key/k", body: large)).Status);
        await redis.AskLineAsync("APPEND k y");
        Assert.Equal(large + "y", (await node.AskAsync("GET", "/key/k")).Text);
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task Plain_commands_and_scans_see_a_string(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient redis = await node.ConnectAsync();
        string first = new('a', 20_000), all = $"\"{first}z\"";
        await redis.AskLinesAsync($"SET k {first}", "APPEND k z");

        Assert.Equal(["nil", all, "nil", all], await redis.AskLinesAsync("GET none", "GET k", "GET none", "GET k"));
        Assert.Equal("[\"0\" [\"k\"]]", await redis.AskLineAsync("SCAN 0 TYPE string COUNT 100"));
        Assert.Equal("-ERR value is not an integer or out of range", await redis.AskLineAsync("INCR k"));
        Assert.Equal("nil", (await redis.AskLinesAsync("WATCH k", "SETRANGE k 0 a", "MULTI", "GET k", "EXEC"))[^1]);
        Assert.Equal("OK", await redis.AskLineAsync("SET k v XX"));
        Assert.Equal("\"v\"", await redis.AskLineAsync("GET k"));
    }

    [Fact]
    public async Task HTTP_sees_an_ordinary_value()
    {
        await using TestNode node = await StartAsync("SET k a", "SETRANGE k 20000 z");
        RawAnswer read = await node.AskAsync("GET", "/key/k");
        Assert.Equal(Text, read.Text);
        Assert.Equal(Text, (await node.AskAsync("POST", "/key/k?touch=1h&value=true")).Text);
        JsonElement[] shown =
        [
            Json(await node.AskAsync("POST", "/batch", body: Get)),
            Json(await node.AskAsync("POST", "/txn", body: Txn)).GetProperty("results")[0],
            Json(await node.AskAsync("GET", "/keys?values=true")).GetProperty("keys")[0],
            Json(await node.AskAsync("GET", "/key/k?format=json")).GetProperty("items")[0],
        ];
        Assert.All(shown, one => Assert.Equal((Text, false), (one.GetProperty("value").GetString(), one.TryGetProperty("type", out _))));
        Assert.DoesNotContain("\"type\"", (await node.AskAsync("GET", "/keys")).Text, StringComparison.Ordinal);
        AssertProblem.Is(await node.AskAsync("POST", "/key/k?add=1"), 409, "not-a-number");
        Assert.Equal(200, (await node.AskAsync("PUT", "/key/k", $"If-Match: {read["ETag"]}\r\n", "v")).Status);
    }

    [Fact]
    public async Task HTTP_refuses_a_string_above_the_largest_value()
    {
        await using TestNode node = await StartAsync("SETRANGE k 14680064 z");
        AssertProblem.Is(await node.AskAsync("GET", "/key/k"), 409, "answer-too-large");
        AssertProblem.Is(await node.AskAsync("GET", "/key/k?format=json"), 409, "answer-too-large");
        AssertProblem.Is(await node.AskAsync("POST", "/txn", body: Txn), 409, "answer-too-large");
        JsonElement line = Json(await node.AskAsync("POST", "/batch", body: Get));
        Assert.Equal("answer-too-large", line.GetProperty("error").GetProperty("code").GetString());
        string listing = (await node.AskAsync("GET", "/keys?values=true")).Text;
        Assert.Contains("\"type\":\"string\",\"count\":14680065}", listing, StringComparison.Ordinal);
    }

    /// <summary>No reply holds the longer one, so it is read in pieces.</summary>
    [Theory]
    [InlineData(9_000_000)]
    [InlineData(26_000_000)]
    public async Task Export_and_import_carry_a_long_string_in_parts(int offset)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader, ByDefault);
        using RespClient redis = await node.ConnectAsync();
        string[] at = ["--at", $"127.0.0.1:{node.Node.EndPoint.Port}"];
        await redis.AskLinesAsync("SETRANGE k 262143 @@", $"SETRANGE k {offset} @");
        using var file = new MemoryStream();
        Assert.Equal(0, (await TransferRig.RunAsync([], file, ["export", .. at])).ExitCode);
        await redis.AskLineAsync("DEL k");

        Assert.Equal("copied=1", (await TransferRig.RunAsync(file.ToArray(), ["import", "-", "--json", .. at])).Counts);

        Assert.Equal([$":{offset + 1}", ":3", "\"@@\""], await redis.AskLinesAsync("STRLEN k", "BITCOUNT k", "GETRANGE k 262143 262144"));
        Assert.Equal("equal=1", (await TransferRig.RunAsync(file.ToArray(), ["import", "-", "--json", "--verify", .. at])).Counts);
    }

    private static ApiSettings ByDefault(ApiSettings settings) =>
        settings with { MaxValueBytes = StoreLimits.MaxValueBytes, HasDefaultMaxValue = true };

    private static JsonElement Json(RawAnswer answer) => JsonElement.Parse(answer.Text);

    private static async Task<TestNode> StartAsync(params string[] lines)
    {
        TestNode node = await TestNode.StartRealAsync(ByDefault);
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskLinesAsync(lines);
        return node;
    }
}
