using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Holds P12 with real processes: nodes with the cluster's key make a cluster, and nobody else takes part. A running cluster gets the key without a pause.</summary>
public sealed class SecureClusterTests : IDisposable
{
    private readonly TestFolder folder = new();
    private readonly ClusterKey key = ClusterKey.Create();

    public SecureClusterTests() => File.WriteAllText(folder["key"], key.ToSecretPem());

    private string[] WithKey => ["--cluster-key", folder["key"]];

    [Fact, ShortForm]
    public async Task Three_nodes_with_the_key_serve_its_owner_and_refuse_everybody_else()
    {
        await using var first = new Node("node1", folder["node1"], null, WithKey);
        await using var second = new Node("node2", folder["node2"], first.Api, WithKey);
        await using var third = new Node("node3", folder["node3"], first.Api, WithKey);
        foreach (Node node in new[] { first, second, third }) await node.StartReadyAsync();

        using var owner = new Client(key: key);
        Assert.Equal(200, (await Wait.ForAnswerAsync(() => owner.FollowAsync(HttpMethod.Post, first.Key("a"), "1"u8.ToArray()))).Status);
        foreach (Node node in new[] { first, second, third }) Assert.Equal("1", (await Wait.ForAnswerAsync(() => owner.FollowAsync(HttpMethod.Get, node.Key("a")))).Text);

        await using (var bench = new ChildProcess("bench", ServerBinary.Bench, ["bench", second.Api, "--as", folder["key"], "-c", "2", "--keys", "50", "--warm-up", "0", "--seconds", "4", "--only", "PSet,PGet"], folder.Path))
            Assert.True(await bench.ExitAsync(TimeSpan.FromMinutes(2)) == 0, $"{bench.Log}");

        Assert.Equal(401, (await first.Client.SendAsync(HttpMethod.Get, first.Key("a"))).Status);
        Assert.Equal(401, (await first.Client.SendAsync(HttpMethod.Post, $"{first.Url}/join", "{}"u8.ToArray())).Status);
        using var stranger = new HttpClient(PeerHttp.Secure(new SocketsHttpHandler { UseProxy = false }, ClusterKey.Create));
        HttpRequestException refused = await Assert.ThrowsAsync<HttpRequestException>(() => stranger.GetStringAsync(first.Key("a"), TestContext.Current.CancellationToken));
        Assert.Contains("another cluster's key", refused.ToString(), StringComparison.Ordinal);

        await using var clear = new Node("clear", folder["clear"], first.Api);
        clear.Start();
        await Wait.UntilAsync("the members say why they refuse a node without the key, or it does not get in", async () =>
            (await clear.Client.SendAsync(HttpMethod.Get, $"{clear.Url}/readyz")).Status == 503);
        Assert.DoesNotContain("joined shard", clear.Process.Log.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_running_cluster_gets_the_key_node_by_node_and_loses_no_write()
    {
        await using var first = new Node("node1", folder["node1"]);
        await using var second = new Node("node2", folder["node2"], first.Api);
        await using var third = new Node("node3", folder["node3"], first.Api);
        Node[] nodes = [first, second, third];
        foreach (Node node in nodes) await node.StartReadyAsync();
        List<string> written = [];
        await WriteClearAsync("begin");
        foreach (string[] arguments in new[] { [.. WithKey, "--insecure-cluster"], WithKey })
        {
            foreach (Node node in nodes)
            {
                await node.StopAsync();
                node.More = arguments;
                await node.StartReadyAsync();
                if (arguments.Length > WithKey.Length) await WriteClearAsync($"{node.Name}-over");
            }
        }

        using var owner = new Client(key: key);
        foreach (Node node in nodes)
        {
            foreach (string name in written) Assert.Equal(name, (await Wait.ForAnswerAsync(() => owner.FollowAsync(HttpMethod.Get, node.Key(name)))).Text);
            Assert.Equal(401, (await node.Client.SendAsync(HttpMethod.Get, node.Key("begin"))).Status);
        }

        async Task WriteClearAsync(string name)
        {
            foreach (Node node in nodes)
            {
                string one = $"{name}-{node.Name}";
                await Wait.UntilAsync($"{one} is written", async () => (await node.Client.FollowAsync(HttpMethod.Put, node.Key(one), Encoding.UTF8.GetBytes(one))).Status is 200 or 201);
                written.Add(one);
            }
        }
    }

    public void Dispose() => folder.Dispose();
}
