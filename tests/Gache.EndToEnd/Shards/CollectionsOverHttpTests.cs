using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Checks how HTTP clients and watchers see the collections of another shard.</summary>
public sealed class CollectionsOverHttpTests
{
    private const string Tag = "%7Bb%7D"; // the first shard has {b}

    [Fact]
    public async Task A_node_sees_the_collections_of_another_shard()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, "--routing", "proxy");
        (Node owner, Node other) = (cluster.Nodes[0], cluster.Nodes[1]);
        using RespClient redis = await RespClient.OpenAsync(owner.Port), events = await RespClient.OpenAsync(owner.Port);
        Assert.Equal("OK", await events.AskLineAsync("CONFIG SET notify-keyspace-events EA"));
        await events.AskLineAsync("SUBSCRIBE __keyevent@0__:set");
        await using Watching here = new([owner], $"prefix={Tag}"), there = new([other], $"prefix={Tag}");
        await using Watching bare = new([other], $"prefix={Tag}&values=false");
        await Task.WhenAll(here.StandsAsync(), there.StandsAsync(), bare.StandsAsync());

        string[] items = [.. Enumerable.Range(0, 20_000).Select(static i => $"{i}")];
        await redis.AskAsync(["HSET", "{b}hash", .. items[..400]]);
        await Wait.UntilAsync("the other node tells the hash", () => there.Changes.Any());
        await redis.AskLinesAsync("SADD {b}set a b", "HSET {b}small f v", "SET {b}text v");
        byte[] packed = (await GetAsync(other, $"/key/{Tag}hash")).Body;
        Assert.Equal(9 + items[..400].Sum(static item => 4 + item.Length), packed.Length);
        Assert.Equal("[\"message\" \"__keyevent@0__:set\" \"{b}text\"]", await events.ReadAsync());
        foreach (Watching watch in new[] { here, there, bare })
        {
            await Wait.UntilAsync("all changes are told", () => Task.FromResult(watch.Changes.Count() == 4));
            string[] told = [.. watch.Changes.Select(static one => Describe(one.Data))];
            string[] values = watch == bare ? ["", "", "", ""] : [" value", "", " value", " value"];
            Assert.Equal([$"hash 200{values[0]}", $"set 2{values[1]}", $"hash 1{values[2]}", $" {values[3]}"], told);
        }

        Assert.All([here, there], watch => Assert.Equal(packed, BytesOf(watch.Changes.First().Data)));
        Assert.Equal("key-is-collection", (await GetAsync(other, $"/key/{Tag}set")).Code);
        Assert.Equal("set 2", Describe((await GetAsync(other, $"/keys?prefix={Tag}set")).Json.GetProperty("keys")[0]));
        Assert.Equal("set 2", Describe((await GetAsync(other, $"/key/{Tag}set?format=json")).Json));

        // The replica packs only a part of these at once.
        await redis.AskAsync(["RPUSH", "{b}list", .. items]);
        string lines = string.Join('\n', "list list list set list".Split(' ').Select(key => $$"""{"op":"get","key":"{b}{{key}}"}"""));
        string[] results = (await PostAsync(other, "/batch", lines)).Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        const string List = "list 20000 value";
        Assert.Equal([List, List, List, "set 2", List], results.Select(static line => Describe(JsonElement.Parse(line))));

        Answer before = await GetAsync(owner, $"/key/{Tag}list?level=stale&min-revision=1");
        Task<Answer> waiting = cluster.Client.SendAsync(
            HttpMethod.Get, $"{other.Url}/key/{Tag}list?wait=1m", null, ("If-None-Match", before.ETag!));
        await redis.AskLineAsync("RPUSH {b}list x");
        Assert.Equal([.. before.Body, 1, 0, 0, 0, (byte)'x'], (await waiting).Body);

        Task<Answer> GetAsync(Node node, string target) => cluster.Client.SendAsync(HttpMethod.Get, node.Url + target);

        Task<Answer> PostAsync(Node node, string target, string body) =>
            cluster.Client.SendAsync(HttpMethod.Post, node.Url + target, Encoding.UTF8.GetBytes(body));
    }

    [Fact]
    public async Task A_watcher_sees_a_string_with_items_as_a_value()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, "--routing", "proxy", "--max-value", "8MiB");
        (Node owner, Node other) = (cluster.Nodes[0], cluster.Nodes[1]);
        using RespClient redis = await RespClient.OpenAsync(other.Port), events = await RespClient.OpenAsync(owner.Port);
        await events.AskLinesAsync("CONFIG SET notify-keyspace-events EA", "SUBSCRIBE __keyevent@0__:setbit");
        await using Watching there = new([other], $"prefix={Tag}");
        await there.StandsAsync();

        Assert.Equal(":0", await redis.AskLineAsync("SETBIT {b}bits 160000 1"));
        await Wait.UntilAsync("the change is told", () => Task.FromResult(there.Changes.Any()));
        Answer listing = await cluster.Client.SendAsync(HttpMethod.Get, $"{other.Url}/keys?prefix={Tag}&values=true");
        foreach (JsonElement key in new[] { there.Changes.First().Data, listing.Json.GetProperty("keys")[0] })
        {
            Assert.Equal("  value", Describe(key));
            Assert.Equal([.. new byte[20_000], 0x80], BytesOf(key));
        }

        Assert.Equal("[\"message\" \"__keyevent@0__:setbit\" \"{b}bits\"]", await events.ReadAsync());
        Assert.Equal(":0", await redis.AskLineAsync("SETBIT {b}bits 79999999 1"));
        await Wait.UntilAsync("the long string is told", () => Task.FromResult(there.Changes.Count() == 2));
        Assert.Equal("string 10000000", Describe(there.Changes.Last().Data));
    }

    private static byte[] BytesOf(JsonElement key) => key.GetProperty("value").GetProperty("base64").GetBytesFromBase64();

    private static string Describe(JsonElement key) =>
        $"{Field(key, "type")} {Field(key, "count")}{(Field(key, "value") is null ? "" : " value")}";

    private static JsonElement? Field(JsonElement key, string name) => key.TryGetProperty(name, out JsonElement found) ? found : null;
}
