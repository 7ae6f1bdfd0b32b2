extern alias client;

using System.Collections.Concurrent;
using System.Text.Json;
using client::Gache.Client;
using Gache.EndToEnd.Harness;
using Gache.Extensions;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Configuration;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Checks the packages for .NET against real nodes.</summary>
public sealed class DotnetClientTests
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(3);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task On_a_secured_cluster_a_killed_leader_costs_no_addition_no_event_no_lock_and_no_setting()
    {
        using var folder = new TestFolder();
        await RunToolAsync(folder, "key", "new", "cluster.key");
        Assert.True(Login.TryRead(folder["cluster.key"], out Login? owner, out _));
        string[] withKey = ["--cluster-key", folder["cluster.key"], "--request-timeout", "30s"];
        await using var first = new Node("node1", folder["node1"], null, withKey);
        await using var second = new Node("node2", folder["node2"], first.Api, withKey);
        await using var third = new Node("node3", folder["node3"], first.Api, withKey);
        Node[] nodes = [first, second, third];
        foreach (Node node in nodes) await node.StartReadyAsync();
        string addresses = string.Join(',', nodes.Select(node => node.Api));
        using var administrator = new GacheClient(new GacheClientOptions { Addresses = addresses, WrapHandler = owner.Over });
        await FindLeaderOfThreeVotersAsync(administrator, nodes);
        int users = 0;
        await Wait.UntilAsync("a user has a token", async () => // an election may hide the token of a try
        {
            string[] line = ["access", "add", $"ann{users++}", "--read", "", "--write", "", "--as", "cluster.key", "--out", "ann.curl"];
            await using var tool = new ChildProcess("access", ServerBinary.Cli, [.. line, "--at", first.Api], folder.Path);
            return await tool.ExitAsync(Long) == 0;
        });

        // Secured nodes forward by default. The client learns the owners only because it can ask for a redirect.
        Assert.True(ClusterKey.TryParse(await File.ReadAllTextAsync(folder["cluster.key"], Cancel), out ClusterKey? key, out _));
        using var plain = new Client(key: key);
        await Wait.UntilAsync("a follower redirects on request", async () =>
        {
            Answer[] answers = await Task.WhenAll(
                nodes.Select(node => plain.SendAsync(HttpMethod.Get, node.Key("a"), null, ("Gache-Routing", "redirect"))));
            return answers.Any(answer => answer.Status == 307);
        });

        void LogIn(GacheClientOptions options) => (options.LoginFile, options.Timeout) = (folder["ann.curl"], Long);
        foreach (Node node in nodes) await KnowsTheUserAsync(node, LogIn);
        var options = new GacheClientOptions { Addresses = addresses };
        LogIn(options);
        using var gache = new GacheClient(options);
        await gache.SetAsync("app/Color", "red", cancel: Cancel);
        using var settings = new ConfigurationManager();
        await Task.Run(() => settings.AddGache(addresses, "app/", LogIn), Cancel);
        Assert.Equal("red", settings["Color"]);
        await using IGacheLock held = await gache.LockAsync("lock", new() { Ttl = TimeSpan.FromMinutes(10) }, Cancel);
        await using IAsyncEnumerator<GacheEvent> events = gache.WatchAsync("count", cancel: Cancel).GetAsyncEnumerator(Cancel);
        Assert.True(await events.MoveNextAsync());

        // The additions go on until some have ended after the kill.
        var sums = new ConcurrentBag<long>();
        int enough = int.MaxValue;
        Task[] adders = [.. Enumerable.Range(0, 3).Select(async _ =>
        {
            while (sums.Count < Volatile.Read(ref enough))
            {
                sums.Add((await gache.AddAsync("count", cancel: Cancel)).Sum);
                await Task.Delay(5, Cancel);
            }
        })];
        await Wait.UntilAsync("additions run", () => sums.Count > 10);
        await (await FindLeaderOfThreeVotersAsync(administrator, nodes)).Process.KillAsync();
        Volatile.Write(ref enough, sums.Count + 30);
        await Task.WhenAll(adders);

        Assert.Equal(Enumerable.Range(1, sums.Count).Select(sum => (long)sum), sums.Order());
        Assert.Equal($"{sums.Count}", (await gache.GetAsync("count", Cancel))!.Value.ToString());
        for (int sum = 1; sum <= sums.Count; sum++)
        {
            Assert.True(await events.MoveNextAsync());
            Assert.Equal($"{sum}", events.Current.Entry!.Value.ToString());
        }

        await gache.SetAsync("app/Color", "blue", cancel: Cancel);
        await Wait.UntilAsync("the setting reloads", () => settings["Color"] == "blue");
        Assert.Null(await gache.TryLockAsync("lock", TimeSpan.Zero, cancel: Cancel));
        Task<IGacheLock> waiting = gache.LockAsync("lock", cancel: Cancel);
        Assert.False(held.Lost.IsCancellationRequested);
        if (!await held.ReleaseAsync()) await gache.DeleteAsync("lock", GacheCondition.IfRevision(held.Token), Cancel); // a slow moment
        await using IGacheLock next = await waiting;
        Assert.True(next.Token > held.Token);

        // Another cluster's CA must not be trusted, and the right one is found without a new client.
        Directory.CreateDirectory(folder["other"]);
        await RunToolAsync(folder, "key", "new", "other/cluster.key");
        (options.Addresses, options.CaFile) = (nodes.First(node => node.IsRunning).Api, folder["other/cluster.ca"]);
        using var doubting = new GacheClient(options);
        GacheException refused = await Assert.ThrowsAsync<GacheException>(() => doubting.GetAsync("count", Cancel));
        Assert.Equal(GacheException.CertificateRefused, refused.Code);
        File.Copy(folder["cluster.ca"], options.CaFile, overwrite: true);
        Assert.NotNull(await doubting.GetAsync("count", Cancel));
    }

    [Fact]
    public async Task Every_call_works_with_keys_of_any_bytes()
    {
        await using Shard shard = await Shard.StartAsync(size: 1, "--request-timeout", "30s");
        using var gache = new GacheClient(new GacheClientOptions { Addresses = shard.First.Api, Timeout = Long, TryTimeout = Long });
        byte[] allBytes = [.. Enumerable.Range(0, 256).Select(one => (byte)one)];
        GacheBytes[] keys = [".", "..", "a/../b", "/a//b/", "a\\b", "100%25 +?#&={x}~", "ü\u200E😀", "a.", allBytes, allBytes[1..]];
        TimeSpan hour = TimeSpan.FromHours(1);
        foreach (GacheBytes key in keys)
        {
            GacheResult created = await gache.SetAsync(key, allBytes, condition: GacheCondition.IfMissing, cancel: Cancel);
            GacheResult declined = await gache.SetAsync(key, "", condition: GacheCondition.IfMissing, cancel: Cancel);
            Assert.Equal((true, "precondition-failed", created.Revision), (created.IsNew, declined.Error?.Code, declined.Revision));
            Assert.True((await gache.TouchAsync(key, hour, GacheCondition.IfRevision(created.Revision), Cancel)).Succeeded);
            Assert.Equal((GacheBytes)allBytes, (await gache.GetAsync(key, Cancel))!.Value);
            Assert.True((await gache.ExecuteAsync(GacheOperation.SetKeepingTtl(key, "40"), Cancel)).Succeeded);
            Assert.Equal(42, (await gache.AddAsync(key, 2, cancel: Cancel)).Sum);
            Assert.Equal("out-of-range", (await gache.AddAsync(key, -50, min: 0, cancel: Cancel)).Error?.Code);
            Assert.InRange((await gache.GetAsync(key, Cancel))!.ExpiresIn!.Value, TimeSpan.FromTicks(1), hour + Long);
            Assert.Contains(await gache.ListAsync(key, cancel: Cancel).ToListAsync(Cancel), entry => entry.Key == key);
        }

        var options = new GacheListOptions { IsSorted = true, WithTtl = true, WithValues = true, PageSize = 3 };
        List<GacheEntry> listed = await gache.ListAsync("", options, Cancel).ToListAsync(Cancel);
        Assert.Equal(keys.OrderBy(key => Convert.ToHexString(key.Span), StringComparer.Ordinal), listed.Select(entry => entry.Key));
        Assert.All(listed, entry => Assert.True(entry.Value == "42" && entry.ExpiresIn is not null));

        GacheTransactionResult moved = await gache.TransactAsync(
            new() { If = [new(".", GacheCondition.IfMissing)], Else = [GacheOperation.Add("..", 1), GacheOperation.Get("none")] }, Cancel);
        Assert.Equal((false, 43, null), (moved.Succeeded, moved.Results[0].Sum, moved.Results[1].Entry));
        Assert.Equal((3, 3), (await gache.DeletePrefixAsync("a", true, Cancel), await gache.DeletePrefixAsync("a", false, Cancel)));
        Assert.True((await gache.DeleteAsync(".", cancel: Cancel)).Succeeded);
        Assert.All(await gache.BatchAsync(keys[1..].Select(key => GacheOperation.Delete(key)), Cancel), one => Assert.Null(one.Error));
        Assert.Empty(await gache.ListAsync("", cancel: Cancel).ToListAsync(Cancel));
        Assert.Null(await gache.GetAsync(".", Cancel));
        Assert.Equal("key-empty", (await Assert.ThrowsAsync<GacheException>(() => gache.GetAsync("", Cancel))).Code);
    }

    [Fact]
    public async Task An_idle_client_goes_on_at_nodes_that_did_not_exist_when_it_started()
    {
        await using Shard shard = await Shard.StartAsync(1);
        using var pages = new NodeListSpy();
        using var gache = new GacheClient(new GacheClientOptions { Addresses = shard.First.Api, Timeout = Long, WrapHandler = pages.Over });
        await gache.SetAsync("a", "1", cancel: Cancel);
        await using Node second = shard.Another("node2"), third = shard.Another("node3");
        await Task.WhenAll(second.StartReadyAsync(), third.StartReadyAsync());
        await shard.VotersAsync(3);
        await Wait.UntilAsync("the client has read a list with a new node", () => Task.FromResult(pages.HaveNamed(third.Api)));

        await shard.First.Process.KillAsync();
        Assert.Equal(2, (await gache.AddAsync("a", cancel: Cancel)).Sum);
    }

    private static async Task RunToolAsync(TestFolder folder, params string[] arguments)
    {
        await using var tool = new ChildProcess(arguments[0], ServerBinary.Cli, arguments, folder.Path);
        Assert.True(await tool.ExitAsync(Long) == 0, tool.Log.ToString());
    }

    /// <summary>A node may learn of a new user a second later than the others.</summary>
    private static async Task KnowsTheUserAsync(Node node, Action<GacheClientOptions> logIn)
    {
        var options = new GacheClientOptions { Addresses = node.Api, UsesOnlyGivenAddresses = true };
        logIn(options);
        using var gache = new GacheClient(options);
        await Wait.UntilAsync($"{node.Name} knows the user", async () =>
            await Record.ExceptionAsync(() => gache.GetAsync("a", Cancel)) is not GacheException { Status: 401 });
    }

    private static Task<Node> FindLeaderOfThreeVotersAsync(GacheClient administrator, Node[] nodes) =>
        Wait.ForAsync("three voters have a leader", async () =>
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, "/cluster");
            using HttpResponseMessage answer = await administrator.SendAsync(request, Cancel);
            if (!answer.IsSuccessStatusCode) return null;
            using var page = JsonDocument.Parse(await answer.Content.ReadAsStringAsync(Cancel));
            JsonElement shard = page.RootElement[0];
            int voters = shard.GetProperty("members").EnumerateArray()
                .Count(member => member.GetProperty("role").GetString() is "leader" or "voter");
            return voters == 3 ? nodes.SingleOrDefault(node => node.Api == shard.GetProperty("leader").GetString()) : null;
        });

    /// <summary>Notes the last list of nodes that a client has read.</summary>
    private sealed class NodeListSpy : DelegatingHandler
    {
        private volatile string last = "";

        public NodeListSpy Over(SocketsHttpHandler inner)
        {
            InnerHandler = inner;
            return this;
        }

        public bool HaveNamed(string address) => last.Contains(address, StringComparison.Ordinal);

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            HttpResponseMessage answer = await base.SendAsync(request, cancellationToken);
            if (request.RequestUri!.AbsolutePath == "/nodes") last = await answer.Content.ReadAsStringAsync(cancellationToken);
            return answer;
        }
    }
}
