using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Lifecycle;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks the defaults of new and of upgraded clusters, with whole servers.</summary>
public sealed class DefaultsTests
{
    private const string Old = "cluster, refuses, redirects";
    private const string New = "standalone, flushes, forwards";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", New)]
    [InlineData("--routing redirect", "cluster, flushes, redirects")]
    [InlineData("--redis-mode auto --routing auto --redis-flush=false", Old)]
    public async Task A_joiner_and_a_node_that_only_routes_follow_a_new_cluster_as_soon_as_they_are_ready(string line, string expected)
    {
        await using var nodes = new ServerGroup();
        await nodes.Start(0, [.. First(nodes), .. line.Split(' ', StringSplitOptions.RemoveEmptyEntries)]).IsReadyAsync();

        await nodes.Start(1, Spare(nodes)).IsReadyAsync();
        Assert.Equal(expected, await DescribeAsync(nodes, 1));
        await nodes.Start(2).IsReadyAsync();
        Assert.Equal(expected, await DescribeAsync(nodes, 2));
    }

    [Theory]
    [InlineData("/backup")]
    [InlineData("/keys")]
    [InlineData("/watch?prefix=")]
    public async Task A_follower_serves_a_client_that_follows_no_redirect(string target)
    {
        await using var nodes = new ServerGroup();
        await nodes.StartWithoutClusterPort(0, First(nodes)).IsReadyAsync();
        await nodes.StartWithoutClusterPort(1, Spare(nodes)).IsReadyAsync();
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });

        using HttpResponseMessage answer =
            await http.GetAsync($"http://{nodes.Api(1)}{target}", HttpCompletionOption.ResponseHeadersRead, Cancel);

        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
    }

    [Fact]
    public async Task A_plain_client_sets_lists_and_flushes_the_keys_of_two_shards()
    {
        await using var nodes = new ServerGroup();
        await nodes.StartTwoShardsAsync();
        using RespClient client = await nodes.ConnectAsync(1);

        Assert.Equal("OK", await client.AskLineAsync("MSET a 1 b 2"));
        Assert.Equal([":2", "OK", ":0"], await client.AskLinesAsync("DBSIZE", "FLUSHDB", "EXISTS a b"));
    }

    [Fact]
    public async Task An_upgraded_cluster_keeps_its_mode_and_its_refusal_but_forwards()
    {
        await using var nodes = new ServerGroup();
        CreateOldShard(nodes, nodes.Raft(0));
        ProcessTests.Run first = nodes.Start(0, First(nodes));
        await first.IsReadyAsync();
        await nodes.Start(1, Spare(nodes)).IsReadyAsync();
        await nodes.Start(2).IsReadyAsync();
        Assert.Equal((Old, Old), (await DescribeAsync(nodes, 1), await DescribeAsync(nodes, 2)));

        Assert.Contains("--redis-mode standalone and --redis-flush", await UpgradeAsync(nodes), StringComparison.Ordinal);

        const string Upgraded = "cluster, refuses, forwards";
        foreach (int follower in (int[])[1, 2]) // they apply the change after the leader has answered
            await Polling.UntilAsync(async () => await DescribeAsync(nodes, follower) == Upgraded);
        Assert.DoesNotContain("--", await first.Client.GetStringAsync("/readyz", Cancel), StringComparison.Ordinal); // no alarm
    }

    [Theory]
    [InlineData("none", "-ERR refused")]
    [InlineData("redis", "OK")]
    public async Task An_upgraded_single_node_keeps_only_a_refusal_that_it_had(string profile, string reply)
    {
        await using var nodes = new ServerGroup();
        CreateOldShard(nodes, raftAddress: "");
        await nodes.StartWithoutClusterPort(0, "--profile", profile).IsReadyAsync();
        await UpgradeAsync(nodes);
        await nodes.StopAllAsync();

        await nodes.StartWithoutClusterPort(0).IsReadyAsync();

        using RespClient client = await nodes.ConnectAsync(0);
        Assert.StartsWith(reply, await client.AskLineAsync("FLUSHDB"), StringComparison.Ordinal);
    }

    private static string[] First(ServerGroup nodes) => ["--raft-addr", nodes.Raft(0)];

    /// <summary>Returns the options of a second node that cannot become the leader.</summary>
    private static string[] Spare(ServerGroup nodes) =>
        ["--raft-addr", nodes.Raft(1), "--raft-join", nodes.Api(0), "--spare", "--priority", "0"];

    private static void CreateOldShard(ServerGroup nodes, string raftAddress)
    {
        var folder = new DataFolder(RealFileSystem.Instance, nodes.FolderOf(0));
        var who = new FolderIdentity(new NodeId(1), new ShardId(7), new ClusterId(3));
        var alone = new Configuration([new Member(who.Node, raftAddress, nodes.Api(0))], [who.Node]);
        ReplicaStart.Found(RealFileSystem.Instance, folder, who, alone, null, new LogOptions(), new Random(1), FeatureLevels.Oldest);
        folder.WriteIdentity(who);
    }

    private static async Task<string> UpgradeAsync(ServerGroup nodes)
    {
        using var output = new StringWriter();
        int exitCode = await TypedCommand.RunAsync(["cluster", "upgrade", "--yes", "--at", nodes.Api(0)], output, output);
        Assert.True(exitCode == 0, output.ToString());
        return output.ToString();
    }

    /// <summary>Returns how a node that does not lead appears to clients.</summary>
    private static async Task<string> DescribeAsync(ServerGroup nodes, int node)
    {
        using RespClient redis = await nodes.ConnectAsync(node);
        bool isStandalone = (await redis.AskLineAsync("INFO server")).Contains("redis_mode:standalone", StringComparison.Ordinal);
        bool refuses = (await redis.AskLineAsync("FLUSHDB")).StartsWith("-ERR refused", StringComparison.Ordinal);
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
        using HttpResponseMessage answer = await http.GetAsync($"http://{nodes.Api(node)}/key/a", Cancel);
        string routing = answer.StatusCode == HttpStatusCode.TemporaryRedirect ? "redirects" : "forwards";
        return $"{(isStandalone ? "standalone" : "cluster")}, {(refuses ? "refuses" : "flushes")}, {routing}";
    }
}
