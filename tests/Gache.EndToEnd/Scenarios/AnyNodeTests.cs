using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Checks that every request works at every node, however the nodes are started. This includes requests that a client cannot repeat, and
/// scripts in a page that cannot send them elsewhere.
/// </summary>
public sealed class AnyNodeTests
{
    private const string Page = "http://app.example:3000";

    public static TheoryData<Ways> AllWays => [.. Enum.GetValues<Ways>()];

    /// <summary>The ways to start three nodes of one shard.</summary>
    public enum Ways
    {
        /// <summary>With raft ports only.</summary>
        Plain,

        /// <summary>Each node has a cluster port, but none is told another's.</summary>
        ClusterPortsAlone,

        /// <summary>The other nodes name the cluster port of the first one.</summary>
        ClusterMembers,
    }

    [Theory]
    [MemberData(nameof(AllWays))]
    public Task Bodies_without_length_are_taken_by_every_node(Ways way) =>
        StallMeter.RoundWithDiskAsync(Shard.SteadyElectionTimeout, async () =>
    {
        await using Shard shard = await StartAsync(way);
        foreach (Node node in shard.Nodes)
        {
            Answer put = await StreamAsync(node, HttpMethod.Put, $"/key/json-{node.Name}", "{}");
            Assert.True(put.Status == 201, $"{put}");
            Assert.Equal("{}", await shard.ReadAsync(shard.First, $"json-{node.Name}"));

            string batch = $$"""
                {"op":"set","key":"batch-{{node.Name}}","value":"b"}
                {"op":"get","key":"json-{{node.Name}}"}
                """;
            string[] lines = (await StreamAsync(node, HttpMethod.Post, "/batch", batch)).Text.TrimEnd('\n').Split('\n');
            TimeLimitException.ThrowIf(lines.Any(Answer.IsTimeoutLine), string.Join('\n', lines));
            Assert.Equal(2, lines.Length);
            Assert.All(lines, line => Assert.Contains("revision", line, StringComparison.Ordinal));

            string txn = $$"""{"then":[{"op":"set","key":"txn-{{node.Name}}","value":"t"}]}""";
            Assert.Contains("true", (await StreamAsync(node, HttpMethod.Post, "/txn", txn)).Text, StringComparison.Ordinal);
            Assert.Equal("t", await shard.ReadAsync(shard.First, $"txn-{node.Name}"));
        }
    });

    [Theory]
    [MemberData(nameof(AllWays))]
    public Task An_allowed_page_can_read_write_list_and_watch_at_every_node(Ways way) =>
        StallMeter.RoundWithDiskAsync(Shard.SteadyElectionTimeout, async () =>
    {
        await using Shard shard = await StartAsync(way, "--allow-origin", Page);
        (string Name, string Value)[] ofPage = [("Origin", Page), ("Sec-Fetch-Site", "cross-site"), ("Sec-Fetch-Mode", "cors")];
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }); // a redirect would come there as "Origin: null"
        foreach ((string name, string value) in ofPage) http.DefaultRequestHeaders.Add(name, value);
        foreach (Node node in shard.Nodes)
        {
            string key = $"page-{node.Name}";
            Answer put = await AskAsync(HttpMethod.Put, node.Key(key), "v"u8.ToArray());
            Assert.True(put.Status == 201, $"{put}");
            Assert.Equal(Page, put.Headers["Access-Control-Allow-Origin"]);
            Assert.Equal("v", (await AskAsync(HttpMethod.Get, node.Key(key))).Text);
            Assert.Contains(key, (await AskAsync(HttpMethod.Get, $"{node.Url}/keys?prefix=page-")).Text, StringComparison.Ordinal);

            using HttpResponseMessage watch = await http.GetAsync(
                $"{node.Url}/watch?key=seen-{node.Name}", HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);
            TimeLimitException.ThrowIf((int)watch.StatusCode == 503, $"{node.Name} hears no leader");
            Assert.Equal(200, (int)watch.StatusCode);
            await shard.WriteAsync(shard.First, $"seen-{node.Name}", "change");
            using var events = new StreamReader(await watch.Content.ReadAsStreamAsync(TestContext.Current.CancellationToken));
            await Wait.UntilAsync($"{node.Name} reports the change", async () => (await events.ReadLineAsync(TestContext.Current.CancellationToken))?.Contains($"seen-{node.Name}", StringComparison.Ordinal) is true);
            Assert.Equal(204, (await AskAsync(HttpMethod.Delete, node.Key(key))).Status);
            Assert.Null(await shard.ReadAsync(shard.First, key));
        }

        async Task<Answer> AskAsync(HttpMethod method, string url, byte[]? body = null) =>
            (await shard.Client.SendAsync(method, url, body, ofPage)).InTime();
    });

    [Fact]
    public async Task Members_with_cluster_ports_find_each_other_without_configuration()
    {
        await using Shard shard = await StartAsync(Ways.ClusterPortsAlone);
        foreach (Node node in shard.Nodes)
        {
            await node.ReadyAsync(query: "?scope=cluster");
            await Wait.UntilAsync($"{node.Name} hears all three", async () => await AliveAsync(node) == 3); // a node is ready when it can reach the slots' owners, which may be before it hears from all nodes
        }

        static async Task<int> AliveAsync(Node node) => (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text.Split('\n')
            .Where(line => line.StartsWith("gache_gossip_nodes", StringComparison.Ordinal) && line.Contains("state=\"alive\"", StringComparison.Ordinal)).Sum(line => int.Parse(line.Split(' ')[^1], null));
    }

    private static async Task<Shard> StartAsync(Ways way, params string[] extra) => way switch
    {
        Ways.Plain => await Shard.StartAsync(3, [.. Shard.Steady, .. extra]),
        Ways.ClusterPortsAlone => await Shard.StartWithClusterPortsAloneAsync(3, [.. Shard.Steady, .. extra]),
        _ => await Shard.StartOfClusterAsync(3, [.. Shard.Steady, .. extra]),
    };

    /// <summary>Sends a body once, in chunks, as a client does that does not know its length.</summary>
    private static async Task<Answer> StreamAsync(Node node, HttpMethod method, string target, string text) =>
        (await node.Client.SendAsync(method, node.Url + target, Encoding.UTF8.GetBytes(text), ("Transfer-Encoding", "chunked"))).InTime();
}
