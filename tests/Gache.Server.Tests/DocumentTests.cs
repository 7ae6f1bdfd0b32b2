using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Access;
using Gache.Server.Tests.Redis;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>JSON documents over HTTP, and the right to read them (P13).</summary>
public sealed class DocumentTests
{
    private const string Shop = """{"theme":"dark","limits":{"cart":20}}""";
    private const string Json = "Content-Type: application/json\r\n";
    private const string Part = "Content-Range: bytes 90-90/91\r\n";
    private const string Get = """{"op":"get","key":"shop"}""";

    private static readonly (string Method, string Target, string Body)[] ReadsInJson =
    [
        ("GET", "/keys?values=true", ""), ("GET", "/key/shop?format=json", ""), ("POST", "/batch", Get),
        ("POST", "/txn", $$"""{"then":[{{Get}}]}"""),
    ];

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Writes_keep_their_conditions_and_the_TTL(Way way)
    {
        await using RedisNode redis = await RedisNode.StartRealAsync(way);
        using RespClient client = await redis.ConnectAsync();
        TestNode node = redis.Node;
        RawAnswer made = await node.AskAsync("PUT", "/key/shop?type=json&ttl=1h", "If-None-Match: *\r\n", Shop);
        RawAnswer patched = await node.AskAsync("PATCH", "/key/shop", IfMatch(made), """{"theme":null,"limits":{"day":1.0}}""");
        RawAnswer late = await node.AskAsync("PATCH", "/key/shop", IfMatch(made), """{"late":1}""");
        Assert.Equal((201, 200, 412, patched["ETag"]), (made.Status, patched.Status, late.Status, late["ETag"]));
        Assert.Equal(
            ["[\"limits\"]", "\"1.0\"", ":3600"], await client.AskLinesAsync("JSON.OBJKEYS shop", "JSON.GET shop limits.day", "TTL shop"));

        Assert.Equal(200, (await node.AskAsync("POST", "/key/shop?type=json&ttl=keep", IfMatch(patched), "[ 1,\r\n2 ]\r\n")).Status);
        Assert.Equal(["\"[1,2]\"", ":3600", ":1"], await client.AskLinesAsync("JSON.GET shop", "TTL shop", "SADD set a"));
        foreach (string key in (string[])["shop", "set"])
        {
            Assert.Equal(200, (await node.AskAsync("PUT", $"/key/{key}?type=json", body: "7")).Status);
            Assert.Equal(["\"7\"", ":-1"], await client.AskLinesAsync($"JSON.GET {key}", $"TTL {key}"));
        }
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task A_document_that_is_read_and_written_back_stays_one(Way way)
    {
        await using RedisNode redis = await RedisNode.StartRealAsync(way);
        using RespClient client = await redis.ConnectAsync();
        TestNode node = redis.Node;
        RawAnswer first = await node.AskAsync("PUT", "/key/shop?type=json", body: Shop), last = first;
        (string Method, string Type, string Body)[] writes =
        [
            ("PUT", Json, """{"a":1}"""),
            ("POST", "content-type: Application/JSON ; charset=utf-8\r\n", "\u00EF\u00BB\u00BF[ 1,\r\n2 ]\r\n"), // the bytes of a BOM
            ("PUT", "Content-Type: application/ld+json\r\n", "7"),
        ];
        foreach ((string method, string type, string body) in writes)
        {
            last = await node.AskAsync(method, "/key/shop?ttl=1h", type + IfMatch(last), body);
            Assert.Equal((200, "ReJSON-RL"), (last.Status, await client.AskLineAsync("TYPE shop")));
        }

        Assert.Equal(412, (await node.AskAsync("PUT", "/key/shop", Json + IfMatch(first), "8")).Status);
        string both = $"If-Match: {first["ETag"]}, {last["ETag"]}\r\n";
        Assert.Equal(200, (await node.AskAsync("PUT", "/key/shop?ttl=keep", Json + both, "9")).Status);
        Assert.Equal(["\"9\"", ":3600"], await client.AskLinesAsync("JSON.GET shop", "TTL shop"));
    }

    [Theory]
    [InlineData("?type=json", "", "Content-Type: text/plain\r\nIf-Match: TAG\r\n", "[ 1 ]")]
    [InlineData("?type=json", "", Json, "[ 1 ]")]
    [InlineData("?type=json", "", Json + "If-Match: *\r\n", "[ 1 ]")]
    [InlineData("?type=json", "", Json + "If-Match: TAG\r\n", "[ 1")]
    [InlineData("?type=json", "", Json + "If-Match: TAG\r\nIdempotency-Key: a\r\n", "[ 1 ]")]
    [InlineData("?type=json", "?wait=1s", Json + "If-Match: TAG\r\n", "[ 1 ]")]
    [InlineData("", "", Json + "If-Match: TAG\r\n", "[ 1 ]")]
    [InlineData("", "", Json + "If-Match: TAG, \"999\"\r\n", "[ 1 ]")]
    public async Task Any_other_write_stores_its_bytes_as_a_string(string firstQuery, string query, string headers, string body)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        RawAnswer made = await node.AskAsync("PUT", $"/key/shop{firstQuery}", body: Shop);
        headers = headers.Replace("TAG", made["ETag"], StringComparison.Ordinal);

        RawAnswer put = await node.AskAsync("PUT", $"/key/shop{query}", headers, body);

        RawAnswer read = await node.AskAsync("GET", "/key/shop");
        Assert.Equal((200, body, "application/octet-stream"), (put.Status, read.Text, read["Content-Type"]));
    }

    [Fact]
    public async Task Only_one_of_the_patches_with_the_same_revision_succeeds()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        RawAnswer made = await node.AskAsync("POST", "/key/shop?type=json", body: Shop);
        RawAnswer[] all = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => node.AskAsync("PATCH", "/key/shop", IfMatch(made), "[]")));
        RawAnswer won = Assert.Single(all, static one => one.Status != 412);
        Assert.All(all, one => Assert.Equal(won["ETag"], one["ETag"]));
    }

    [Fact]
    public async Task Each_read_gives_the_document()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        RawAnswer made = await node.AskAsync("POST", "/key/shop?type=json", body: Shop);
        (string Query, string Text)[] reads =
            [("", Shop), ("path=limits.cart", "20"), ("path=theme&level=stale", "\"dark\""), ("path=$..cart", "[20]"), ("path=$.x", "[]")];
        foreach ((string query, string text) in reads)
        {
            RawAnswer read = await node.AskAsync("GET", $"/key/shop?{query}");
            Assert.Equal((text, "application/json", made["ETag"]), (read.Text, read["Content-Type"], read["ETag"]));
        }

        foreach ((string method, string target, string body) in ReadsInJson)
        {
            string text = (await node.AskAsync(method, target, body: body)).Text;
            Assert.Contains("\"type\":\"ReJSON-RL\"", text, StringComparison.Ordinal);
            Assert.Contains(Shop.Replace("\"", "\\\"", StringComparison.Ordinal), text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_refused_request_names_its_cause_and_changes_nothing()
    {
        await using TestNode node = await TestNode.StartRealAsync(static all => all with { MaxValueBytes = 1_000 });
        await node.AskAsync("POST", "/key/shop?type=json", body: Shop);
        await node.AskAsync("POST", "/key/plain", "Content-Type: application/json\r\n", Shop);
        (string Request, string Headers, string Code)[] cases =
        [
            ("PATCH shop {a:1}", "", "body-malformed"), ("POST shop?type=json ", "", "body-malformed"),
            ($"PATCH shop {new string('[', 200)}{new string(']', 200)}", "", "body-malformed"),
            ($"PATCH shop {{\"a\":\"{new string('x', 980)}\"}}", "", "value-too-large"),
            ("PATCH shop 1", "Idempotency-Key: a\r\n", "header-unsupported"), ("PATCH shop?wait=1s 1", "", "parameter-unknown"),
            ("""PATCH shop [{"op":"remove","path":"/a"}]""", "", "patch-unsupported"),
            ("PATCH shop []", "Content-Type: application/json-patch+json\r\n", "patch-unsupported"),
            ("PUT shop 1", Part, "header-unsupported"), ("POST shop 1", Part, "header-unsupported"),
            ("PUT shop?type=json 1", Part, "header-unsupported"), ("PATCH shop 1", Part, "header-unsupported"),
            ("PUT shop?type=json&wait=1s 1", "If-Match: *\r\n", "parameter-malformed"), ("PATCH shop?x=1 1", "", "parameter-unknown"),
            ("PATCH shop 1", "If-Match: \"other\"\r\n", "precondition-failed"), ("POST shop?add=1 ", "", "not-a-number"),
            ("PATCH none {}", "", "key-not-found"), ("PATCH plain {}", "", "not-a-document"), ("GET plain?path=a ", "", "not-a-document"),
            ("GET shop?path=a ", "", "path-not-found"), ("GET shop?path=$%5B ", "", "parameter-malformed"),
        ];
        foreach ((string request, string headers, string code) in cases)
        {
            string[] parts = request.Split(' ');
            RawAnswer answer = await node.AskAsync(parts[0], $"/key/{parts[1]}", headers, parts[2]);
            Assert.Equal((request, code), (request, JsonElement.Parse(answer.Text).GetProperty("code").GetString()));
            if (code == "patch-unsupported") Assert.Equal((415, "application/merge-patch+json"), (answer.Status, answer["Accept-Patch"]));
        }

        Assert.Equal(400, (await node.AskAsync("POST", "/redis/set/shop", Part, "1")).Status);
        Assert.Equal(Shop, (await node.AskAsync("GET", "/key/shop")).Text);
    }

    [Theory]
    [InlineData("bytes 0-2/3", "123", true)]
    [InlineData("bytes=0-3/3", "123", true)]
    [InlineData("bytes */3", "123", true)]
    [InlineData("bytes 0--1/0", "", true)]
    [InlineData("items 0-9/100", "123", true)]
    [InlineData("bytes 0-2/4", "123", false)]
    [InlineData("bytes 1-3/4", "123", false)]
    [InlineData("bytes 0-3/4", "123", false)]
    [InlineData("bytes 0-2/*", "123", false)]
    [InlineData("bytes */3", "", false)]
    [InlineData("bytes", "123", false)]
    public async Task A_range_is_stored_only_if_it_covers_the_whole_value(string range, string body, bool isStored)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        string header = $"Content-Range: {range}\r\n";
        foreach ((string method, string path) in ((string, string)[])[("PUT", "/key/k"), ("POST", "/key/k"), ("POST", "/redis/set/k")])
        {
            if (body == "" && path != "/key/k") continue; // that route takes an empty body for a missing argument
            await node.AskAsync("POST", "/key/k", body: "old");
            Assert.Equal(isStored, (await node.AskAsync(method, path, header, body)).Status != 400);
            Assert.Equal(isStored ? body : "old", (await node.AskAsync("GET", "/key/k")).Text);
        }

        // These bodies are not values.
        Assert.Equal("1", (await node.AskAsync("POST", "/key/n?add=1", header)).Text);
        Assert.Equal(200, (await node.AskAsync("POST", "/redis", header, """["PING"]""")).Status);
    }

    [Fact]
    public async Task A_whole_upload_from_a_pipe_is_stored()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RawConnection curl = await node.ConnectAsync();
        await curl.SendAsync("PUT /key/k HTTP/1.1\r\nHost: localhost\r\nContent-Range: bytes 0--2/-1\r\n"
            + "Transfer-Encoding: chunked\r\n\r\n3\r\n123\r\n0\r\n\r\n");
        Assert.Equal(201, (await curl.ReadAsync()).Status);
        Assert.Equal("123", (await node.AskAsync("GET", "/key/k")).Text);
    }

    [Theory]
    [InlineData("+json.get", true)]
    [InlineData("-json.get", false)]
    public async Task Only_documents_need_the_right_to_read_documents(string rule, bool isShown)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskLinesAsync($"JSON.SET shop $ {Shop}", "SET plain light", $"ACL SETUSER u on >p ~* +@all -@json {rule}");
        string login = PasswordTests.Basic("u", "p");
        (string, string, string)[] reads =
            [.. ReadsInJson, ("GET", "/key/shop", ""), ("GET", "/key/shop?path=theme", ""), ("POST", "/key/shop?touch=1h&value=true", "")];
        foreach ((string method, string target, string body) in reads)
        {
            RawAnswer answer = await node.AskAsync(method, target, login, body);
            Assert.True(isShown == answer.Text.Contains("dark", StringComparison.Ordinal), target);
        }

        Assert.Contains("light", (await node.AskAsync("GET", "/keys?values=true", login)).Text, StringComparison.Ordinal);
        Assert.Equal(403, (await node.AskAsync("PATCH", "/key/shop", login, "{}")).Status);
        Assert.Equal(403, (await node.AskAsync("PUT", "/key/shop?type=json", login, "{}")).Status);
        string again = login + Json + IfMatch(await node.AskAsync("GET", "/key/shop"));
        Assert.Equal(403, (await node.AskAsync("PUT", "/key/shop", again, "{}")).Status);
    }

    private static string IfMatch(RawAnswer earlier) => $"If-Match: {earlier["ETag"]}\r\n";
}
