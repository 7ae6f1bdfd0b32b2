using System.Diagnostics;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>Holds P13 with real processes: what an administrator changes is in force at every node, and a shard that is down closes no other.</summary>
public sealed class AccessChangesTests : IDisposable
{
    private readonly TestFolder folder = new();
    private readonly ClusterKey key = ClusterKey.Create();
    private readonly HttpClient owner;

    public AccessChangesTests()
    {
        File.WriteAllText(folder["key"], key.ToSecretPem());
        owner = new HttpClient(PeerHttp.Secure(new SocketsHttpHandler { UseProxy = false }, () => key));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_revoked_token_is_refused_at_nine_nodes_within_a_second_and_its_watches_end()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(3, [.. Shard.Steady, "--cluster-key", folder["key"]]);
        await GiveAnnAsync(cluster.Nodes[4], """{"read":["a/"]}""");
        TimeSpan promised = TimeSpan.FromSeconds(1);
        await StallMeter.RoundWithDiskAsync(promised, async () =>
        {
            using HttpClient ann = await LoginAsync(cluster.Nodes[0], "ann");
            foreach (Node node in cluster.Nodes) await Wait.UntilAsync($"{node.Name} knows the token", async () => await StatusAsync(ann, node.Key("a/1")) == 404);
            StreamReader[] watches = [.. await Task.WhenAll(cluster.Nodes.Select(async node => new StreamReader(await WatchAsync(ann, node))))];

            await RevokeAsync(cluster.Nodes[8]);
            long began = Stopwatch.GetTimestamp();
            await Task.WhenAll(cluster.Nodes.Select(node => Wait.UntilAsync($"{node.Name} refuses the token", async () => await StatusAsync(ann, node.Key("a/1")) == 401)));
            TimeSpan took = Stopwatch.GetElapsedTime(began);
            foreach (StreamReader watch in watches)
            {
                Assert.Contains("access-changed", await watch.ReadToEndAsync(Cancel), StringComparison.Ordinal);
                watch.Dispose();
            }

            TimeLimitException.ThrowIfLonger(took, promised);
        });
    }

    [Fact]
    public async Task A_Redis_client_that_is_told_of_one_server_gets_the_keys_of_all_shards()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(1, "--cluster-key", folder["key"]);
        Node node = cluster.Nodes[1];
        await GiveAnnAsync(node, """{"read":["a/"],"write":["a/"]}""");
        using HttpClient ann = await LoginAsync(node, "ann");
        using RespClient redis = await RespClient.OpenAsync(node.Port);
        await Wait.UntilAsync("the node knows the token", async () =>
            await redis.AskAsync("AUTH", ann.DefaultRequestHeaders.Authorization!.Parameter!) == "OK");
        string[] keys = [.. Enumerable.Range(0, 50).Select(static number => $"a/{number}")];
        foreach (string name in keys) await Wait.UntilAsync("a key is set", async () => await redis.AskAsync("SET", name, "v") == "OK");
        Assert.Contains("redis_mode:standalone", await redis.AskAsync("INFO"), StringComparison.Ordinal);
        Assert.Equal(keys.Order(), WordsOf(await redis.RepeatAsync("KEYS", "a/*")).Order());

        var scanned = new List<string>();
        string cursor = "0";
        do
        {
            string[] page = WordsOf(await redis.RepeatAsync("SCAN", cursor, "MATCH", "a/*", "COUNT", "7"));
            cursor = page[0];
            scanned.AddRange(page[1..]);
        }
        while (cursor != "0");
        Assert.Equal(keys.Order(), scanned.Order());

        static string[] WordsOf(string reply) => reply.Split(['[', ']', '"', ' '], StringSplitOptions.RemoveEmptyEntries);
    }

    [Fact]
    public async Task While_the_shard_with_the_rights_is_down_other_nodes_use_their_copy_even_after_a_restart()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(1, "--cluster-key", folder["key"]);
        (Node keeper, Node other) = (cluster.Nodes[0], cluster.Nodes[1]); // the rights are in slot 2955
        string name = Enumerable.Range(0, 1000).Select(number => $"a/{number}").First(one => ShardedCluster.ShardOf(Gache.Store.Slots.Slot.Of(Encoding.UTF8.GetBytes(one))) == 1);
        await GiveAnnAsync(other, """{"read":["a/"],"write":["a/"]}""");
        using HttpClient ann = await LoginAsync(other, "ann");
        await Wait.UntilAsync("the node knows the token", async () => await StatusAsync(ann, other.Key(name)) == 404);
        Assert.Equal(200, (int)(await ann.PostAsync(other.Key(name), new StringContent("v"), Cancel)).StatusCode);

        await keeper.Process.KillAsync();
        Assert.Equal("v", await ann.GetStringAsync(other.Key(name), Cancel));
        Assert.Equal(503, await PutAsync(other, "bob", "{}"));

        await other.StopAsync();
        other.Start();
        await Wait.UntilAsync("the node has taken its saved copy", async () => await StatusAsync(ann, other.Key(name)) == 200);
        Assert.Equal(401, (await other.Client.SendAsync(HttpMethod.Get, other.Key(name))).Status);

        await keeper.StartReadyAsync();
        await GiveAnnAsync(other, """{"write":["a/"]}""");
        await Wait.UntilAsync("the change is in force", async () => await StatusAsync(ann, other.Key(name)) == 403);
    }

    /// <summary>
    /// The node wakes up with a read and a write that wait for a change. The change arrives before the node can hear of the revocation.
    /// </summary>
    [Fact]
    public async Task A_node_that_was_paused_ends_what_waits_there_for_a_client_whose_token_was_revoked_meanwhile()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(1, "--cluster-key", folder["key"]);
        (Node keeper, Node paused) = (cluster.Nodes[0], cluster.Nodes[1]); // the rights are in slot 2955
        string name = Enumerable.Range(0, 1000).Select(number => $"a/{number}").First(one => ShardedCluster.ShardOf(Gache.Store.Slots.Slot.Of(Encoding.UTF8.GetBytes(one))) == 1);
        await GiveAnnAsync(keeper, """{"read":["a/"],"write":["a/"]}""");
        TimeSpan margin = TimeSpan.FromSeconds(0.5); // after this further delay, the node gives up its question about the rights
        await StallMeter.RoundWithDiskAsync(margin, async () =>
        {
            using HttpClient ann = await LoginAsync(keeper, "ann");
            using HttpResponseMessage stored = await StoreAsync(keeper.Key(name), "before"); // this also opens the connection for the change
            await Wait.UntilAsync("the node knows the token", async () => await StatusAsync(ann, paused.Key(name)) == 200);
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{paused.Key(name)}?wait=60s") { Headers = { IfNoneMatch = { stored.Headers.ETag! } } };
            using var write = new HttpRequestMessage(HttpMethod.Put, request.RequestUri) { Headers = { IfNoneMatch = { stored.Headers.ETag! } }, Content = new StringContent("late") };
            Task<HttpResponseMessage> wait = ann.SendAsync(request, Cancel), writes = ann.SendAsync(write, Cancel);
            await UntilWaitingAsync(paused, 2);

            paused.Process.Send(UnixSignal.Stop);
            await Task.Delay(TimeSpan.FromSeconds(1), Cancel); // the pause, in which the node's question about the rights ends without news
            await RevokeAsync(keeper);
            Task<HttpResponseMessage> change = owner.PostAsync(keeper.Key(name), new StringContent("after"), Cancel); // a forwarded request does not wait for the present rights
            await Task.Delay(TimeSpan.FromMilliseconds(100), Cancel); // until the change is in the node's receive buffer
            keeper.Process.Send(UnixSignal.Stop);
            paused.Process.Send(UnixSignal.Continue);
            await Task.WhenAny(wait, Task.Delay(TimeSpan.FromMilliseconds(200), Cancel)); // a node that does not ask again answers at once
            keeper.Process.Send(UnixSignal.Continue);
            using HttpResponseMessage changed = await change, answer = await wait, written = await writes;
            bool hasGivenUp = new[] { changed, answer, written }.Any(static one => (int)one.StatusCode is 503 or 504);
            bool isServed = answer.IsSuccessStatusCode || written.IsSuccessStatusCode;
            TimeLimitException.ThrowIf(hasGivenUp && !isServed, "the node gave up its question about the rights");
            Assert.Equal((200, 401, 401), ((int)changed.StatusCode, (int)answer.StatusCode, (int)written.StatusCode));
            Assert.Equal("after", await ReadAsync(paused.Key(name)));
        });
    }

    /// <summary>
    /// The write waits at the leader of another shard, and the node that the client asked cannot end it there while it is paused.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_forwarded_write_that_waits_is_not_carried_out_after_its_token_was_revoked(bool isPaused)
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(1, "--cluster-key", folder["key"]);
        (Node keeper, Node leader, Node asked) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]); // the rights are in slot 2955
        string name = Enumerable.Range(0, 1000).Select(number => $"a/{number}").First(one => ShardedCluster.ShardOf(Gache.Store.Slots.Slot.Of(Encoding.UTF8.GetBytes(one))) == 1);
        await GiveAnnAsync(keeper, """{"read":["a/"],"write":["a/"]}""");
        using HttpClient ann = await LoginAsync(keeper, "ann");
        (await StoreAsync(leader.Key(name), "held")).Dispose();
        await Wait.UntilAsync("the node knows the token", async () => await StatusAsync(ann, asked.Key(name)) == 200);
        using var request = new HttpRequestMessage(HttpMethod.Put, $"{asked.Key(name)}?wait=60s") { Headers = { IfNoneMatch = { EntityTagHeaderValue.Any } }, Content = new StringContent("late") };
        Task<HttpResponseMessage> wait = ann.SendAsync(request, Cancel);
        await UntilWaitingAsync(leader, 1);

        if (isPaused) asked.Process.Send(UnixSignal.Stop);
        await RevokeAsync(keeper);
        await UntilWaitingAsync(leader, 0);
        Assert.Equal(204, (int)(await owner.DeleteAsync(leader.Key(name), Cancel)).StatusCode);
        if (isPaused) asked.Process.Send(UnixSignal.Continue);

        using HttpResponseMessage answer = await wait;
        Assert.True((int)answer.StatusCode is 401 or 504, $"{answer.StatusCode}"); // 504 if the leader stood still for half a second
        Assert.Equal(404, await StatusAsync(owner, leader.Key(name)));
    }

    public void Dispose()
    {
        owner.Dispose();
        folder.Dispose();
    }

    /// <summary>Waits until so many requests wait for keys at a node.</summary>
    private Task UntilWaitingAsync(Node node, int count) => Wait.UntilAsync($"{count} requests wait at {node.Name}", async () => (await owner.GetStringAsync($"{node.Url}/metrics", Cancel)).Split('\n')
        .Any(line => line.StartsWith("gache_server_requests_waiting", StringComparison.Ordinal) && line.EndsWith($" {count}", StringComparison.Ordinal)));

    private Task GiveAnnAsync(Node node, string rights) => Wait.UntilAsync("ann has rights", async () => await PutAsync(node, "ann", rights) == 200);

    private Task<HttpResponseMessage> StoreAsync(string url, string value) => Wait.ForAsync("a value is stored", async () =>
        await owner.PostAsync(url, new StringContent(value), Cancel) is { IsSuccessStatusCode: true } stored ? stored : null);

    private Task<string> ReadAsync(string url) => Wait.ForAsync("a value is read", async () =>
    {
        using HttpResponseMessage read = await owner.GetAsync(url, Cancel);
        return read.IsSuccessStatusCode ? await read.Content.ReadAsStringAsync(Cancel) : null;
    });

    private Task RevokeAsync(Node node) => Wait.UntilAsync("ann's tokens are revoked", async () =>
    {
        using HttpResponseMessage revoked = await owner.DeleteAsync($"{node.Url}/access/ann/tokens", Cancel);
        return (int)revoked.StatusCode == 204;
    });

    private async Task<int> PutAsync(Node node, string user, string rights)
    {
        using HttpResponseMessage answer = await owner.PutAsync($"{node.Url}/access/{user}", new StringContent(rights), Cancel);
        return (int)answer.StatusCode;
    }

    private static async Task<int> StatusAsync(HttpClient client, string url)
    {
        try
        {
            using HttpResponseMessage answer = await client.GetAsync(url, Cancel);
            return (int)answer.StatusCode;
        }
        catch (HttpRequestException)
        {
            return 0; // it is not up yet
        }
    }

    private static Task<Stream> WatchAsync(HttpClient client, Node node) => Wait.ForAsync($"{node.Name} starts a watch", async () =>
    {
        try
        {
            return await client.GetStreamAsync($"{node.Url}/watch?prefix=a/", Cancel);
        }
        catch (HttpRequestException)
        {
            return null; // a shard has no leader for a moment
        }
    });

    private async Task<HttpClient> LoginAsync(Node node, string user)
    {
        string made = await Wait.ForAsync($"{node.Name} makes a token", async () =>
        {
            using HttpResponseMessage answer = await owner.PostAsync($"{node.Url}/access/{user}/tokens", null, Cancel);
            return (int)answer.StatusCode == 201 ? await answer.Content.ReadAsStringAsync(Cancel) : null;
        });
        using JsonDocument token = JsonDocument.Parse(made);
        var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token.RootElement.GetProperty("token").GetString());
        return client;
    }
}
