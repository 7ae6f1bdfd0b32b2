using Xunit;

namespace Gache.Server.Tests;

/// <summary>Keys with a time to live.</summary>
public sealed class ExpiryTests
{
    [Theory]
    [InlineData("1500ms", 1_500)]
    [InlineData("30s", 30_000)]
    [InlineData("5m", 300_000)]
    [InlineData("2h", 7_200_000)]
    [InlineData("7d", 604_800_000)]
    [InlineData("45", 45_000)]
    [InlineData("1ms", 1)]
    [InlineData("3650d", 315_360_000_000)]
    public async Task A_key_exists_for_its_time_and_reports_the_remaining_time(string ttl, long milliseconds)
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Time = 1_000;
        Assert.Equal(201, (await node.AskAsync("PUT", $"/key/a?ttl={ttl}", body: "v")).Status);
        RawAnswer read = await node.AskAsync("GET", "/key/a");
        Assert.Equal(("v", $"{milliseconds}"), (read.Text, read["Gache-Expires-In"]));
        node.Shard.Time = 1_000 + (ulong)milliseconds - 1;
        Assert.Equal("1", (await node.AskAsync("HEAD", "/key/a"))["Gache-Expires-In"]);
        node.Shard.Time = 1_000 + (ulong)milliseconds;
        AssertProblem.Is(await node.AskAsync("GET", "/key/a"), 404, "key-not-found");
        AssertProblem.Is(await node.AskAsync("PUT", "/key/a", "If-Match: *\r\n", "v"), 412, "precondition-failed");
        Assert.Equal(201, (await node.AskAsync("PUT", "/key/a", "If-None-Match: *\r\n", "v")).Status);
    }

    [Fact]
    public async Task A_refused_lock_says_how_long_it_is_still_held()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Time = 1_000;
        Assert.Equal(201, (await node.AskAsync("PUT", "/key/a?ttl=30s", "If-None-Match: *\r\n", "one")).Status);
        node.Shard.Time = 3_500;
        RawAnswer refused = await node.AskAsync("PUT", "/key/a?ttl=30s", "If-None-Match: *\r\n", "other");
        Assert.Equal((412, "\"1\"", "27500"), (refused.Status, refused["ETag"], refused["Gache-Expires-In"]));
        Assert.Contains("expires in 27.5 s", refused.Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("ttl=")]
    [InlineData("ttl=0")]
    [InlineData("ttl=0ms")]
    [InlineData("ttl=-1s")]
    [InlineData("ttl=1.5s")]
    [InlineData("ttl=1 s")]
    [InlineData("ttl=1w")]
    [InlineData("ttl=s")]
    [InlineData("ttl=1S")]
    [InlineData("ttl=3651d")]
    [InlineData("ttl=99999999999999999999s")]
    [InlineData("ttl=18446744073709551615d")]
    [InlineData("ttl=Keep")]
    [InlineData("touch=keep")]
    [InlineData("touch=")]
    public async Task A_malformed_time_is_400_and_nothing_is_done(string query)
    {
        await using TestNode node = await TestNode.StartAsync();
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?" + query.Replace(" ", "%20", StringComparison.Ordinal), body: query.StartsWith("touch", StringComparison.Ordinal) ? "" : "v"), 400, "ttl-malformed");
        Assert.Equal(0, node.Shard.Writes);
    }

    [Fact]
    public async Task A_write_without_a_ttl_makes_the_key_permanent_and_keep_leaves_the_remaining_time()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.AskAsync("POST", "/key/a?ttl=10s", body: "v");
        node.Shard.Time = 4_000;
        Assert.Equal(200, (await node.AskAsync("PUT", "/key/a?ttl=keep", body: "w")).Status);
        Assert.Equal("6000", (await node.AskAsync("GET", "/key/a"))["Gache-Expires-In"]);
        await node.AskAsync("POST", "/key/a", body: "x");
        Assert.Null((await node.AskAsync("GET", "/key/a"))["Gache-Expires-In"]);
        await node.AskAsync("PUT", "/key/new?ttl=keep", body: "w");
        Assert.Null((await node.AskAsync("GET", "/key/new"))["Gache-Expires-In"]);
    }

    [Fact]
    public async Task A_touch_sets_the_time_without_a_value_and_changes_no_revision()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.AskAsync("POST", "/key/a", body: "v");
        RawAnswer touched = await node.AskAsync("POST", "/key/a?touch=30s", "If-Match: \"1\"\r\n");
        Assert.Equal((200, "", "\"1\""), (touched.Status, touched.Text, touched["ETag"]));
        RawAnswer read = await node.AskAsync("GET", "/key/a");
        Assert.Equal(("v", "\"1\"", "30000"), (read.Text, read["ETag"], read["Gache-Expires-In"]));
        AssertProblem.Is(await node.AskAsync("POST", "/key/none?touch=30s"), 404, "key-not-found");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s", "If-Match: \"2\"\r\n"), 412, "precondition-failed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s", body: "v"), 400, "body-malformed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s&ttl=1s"), 400, "parameter-malformed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s&add=1"), 400, "parameter-malformed");
        AssertProblem.Is(await node.AskAsync("PUT", "/key/a?touch=30s"), 400, "parameter-unknown");
    }

    /// <summary>A session with sliding expiry needs only one request for each page.</summary>
    [Theory]
    [InlineData(5)]
    [InlineData(200_000)]
    public async Task A_touch_can_read_the_value_as_a_GET_does(int length)
    {
        await using TestNode node = await TestNode.StartAsync();
        string value = new('v', length);
        await node.AskAsync("POST", "/key/a?ttl=1s", body: value);

        RawAnswer touched = await node.AskAsync("POST", "/key/a?touch=30s&value=true", "If-Match: \"1\"\r\n");
        Assert.Equal((200, value, "\"1\"", "application/octet-stream"), (touched.Status, touched.Text, touched["ETag"], touched["Content-Type"]));
        Assert.InRange(long.Parse(touched["Gache-Expires-In"]!, null), 1_001, 30_000);
        Assert.Equal("", (await node.AskAsync("POST", "/key/a?touch=30s&value=false")).Text);

        AssertProblem.Is(await node.AskAsync("POST", "/key/none?touch=30s&value=true"), 404, "key-not-found");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s&value=true", "If-Match: \"2\"\r\n"), 412, "precondition-failed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?touch=30s&value=yes"), 400, "parameter-malformed");
        AssertProblem.Is(await node.AskAsync("POST", "/key/a?value=true", body: "v"), 400, "parameter-malformed");
        Assert.Equal(value, (await node.AskAsync("GET", "/key/a")).Text);
    }

    [Fact]
    public async Task A_counter_gets_its_time_to_live_when_it_is_created_and_keeps_it()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Equal("1", (await node.AskAsync("POST", "/key/c?add=1&ttl=10s")).Text);
        node.Shard.Time = 4_000;
        Assert.Equal("2", (await node.AskAsync("POST", "/key/c?add=1&ttl=10s")).Text);
        Assert.Equal("6000", (await node.AskAsync("GET", "/key/c"))["Gache-Expires-In"]);
        node.Shard.Time = 10_000;
        Assert.Equal("1", (await node.AskAsync("POST", "/key/c?add=1")).Text);
    }

    [Fact]
    public async Task Another_ttl_under_the_same_idempotency_key_is_422()
    {
        await using TestNode node = await TestNode.StartAsync();
        Assert.Equal(201, (await node.AskAsync("PUT", "/key/a?ttl=1s", "Idempotency-Key: k\r\n", "v")).Status);
        Assert.Equal(201, (await node.AskAsync("PUT", "/key/a?ttl=1000ms", "Idempotency-Key: k\r\n", "v")).Status); // the same time
        AssertProblem.Is(await node.AskAsync("PUT", "/key/a?ttl=2s", "Idempotency-Key: k\r\n", "v"), 422, "idempotency-key-reused");
        AssertProblem.Is(await node.AskAsync("PUT", "/key/a", "Idempotency-Key: k\r\n", "v"), 422, "idempotency-key-reused");
    }
}
