using System.Collections;
using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The Sentinel port of one node, whose view of the leader the test sets.</summary>
public sealed class SentinelTests
{
    private const string AskAddress = "SENTINEL get-master-addr-by-name jobs";

    private readonly int port = Ports.Free();

    [Fact]
    public async Task The_leader_is_the_master_in_both_versions_of_the_protocol()
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);
        const string Fields = "\"name\" \"jobs\" \"ip\" \"node1.test\" \"port\" \"8001\"";

        Assert.Equal("[\"node1.test\" \"8001\"]", await client.AskLineAsync(AskAddress));
        Assert.StartsWith($"[[{Fields}", await client.AskLineAsync("SENTINEL MASTERS"), StringComparison.Ordinal);
        Assert.Contains("\"mode\" \"sentinel\"", await client.AskLineAsync("HELLO 3"), StringComparison.Ordinal);
        Assert.StartsWith($"{{{Fields}", await client.AskLineAsync("SENTINEL MASTER jobs"), StringComparison.Ordinal);
        Assert.Matches("(?s)redis_mode:sentinel.*master0:name=jobs,status=ok,address=node1.test:8001", await client.AskLineAsync("INFO"));
    }

    [Theory]
    [InlineData("ROLE", "[\"sentinel\" [\"jobs\"]]")]
    [InlineData("PING", "PONG")]
    [InlineData("SENTINEL CKQUORUM jobs", "OK ")]
    [InlineData("SENTINEL HELP", "[SENTINEL <subcommand>")]
    [InlineData("SENTINEL GET-MASTER-ADDR-BY-NAME Jobs", "nil")]
    [InlineData("SENTINEL MASTER other", "-ERR No such master with that name. The name here is jobs")]
    [InlineData("SENTINEL MASTER", "-ERR unknown subcommand or wrong number")]
    [InlineData("SENTINEL SET jobs quorum 1", "-ERR unknown subcommand")]
    [InlineData("GET a", "-ERR unknown command 'GET': this is a Sentinel port; keys are at node1.test:8001")]
    [InlineData("PUBLISH +switch-master x", "-ERR unknown command 'PUBLISH'")]
    public async Task The_port_answers_only_as_a_Sentinel(string line, string expected)
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);

        Assert.StartsWith(expected, await client.AskLineAsync(line), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Only_the_newer_name_of_the_question_lists_the_other_members()
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);
        var own = new MemberStatus(node.Shard.Status.Node, "", "node1.test:8001", "leader", null, null);
        node.Shard.Status = node.Shard.Status with { Members = [own, own with { Node = new NodeId(99), ApiAddress = "node2.test:8002" }] };

        string replicas = await client.AskLineAsync("SENTINEL REPLICAS jobs");
        Assert.Matches(@"^\[\[.name. .node2.test:8002.[^\]]* .flags. .slave.[^\]]*]]$", replicas);
        Assert.Equal("[]", await client.AskLineAsync("SENTINEL SLAVES jobs"));
    }

    [Fact]
    public async Task The_port_refuses_HTTP()
    {
        await using TestNode node = await StartAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage answer =
            await http.GetAsync(new Uri($"http://127.0.0.1:{port}/livez"), TestContext.Current.CancellationToken);

        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
    }

    [Fact]
    public async Task A_node_without_a_leader_names_no_master_until_it_has_one()
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);
        node.Shard.Status = MemoryShard.Leading() with { Role = ReplicaRole.Follower, IsLeaderHeard = false };

        Assert.Equal(["nil", "[]"], await client.AskLinesAsync(AskAddress, "SENTINEL MASTERS"));
        Assert.StartsWith("-ERR this node has no leader", await client.AskLineAsync("SENTINEL MASTER jobs"), StringComparison.Ordinal);
        Assert.StartsWith("-NOQUORUM", await client.AskLineAsync("SENTINEL CKQUORUM jobs"), StringComparison.Ordinal);

        node.Shard.Status = node.Shard.Status with { IsLeaderHeard = true, Leader = new NodeId(99), LeaderApi = "[::1]:8002" };
        Assert.Equal("[\"::1\" \"8002\"]", await client.AskLineAsync(AskAddress));
    }

    [Fact]
    public async Task A_port_that_is_in_use_is_named()
    {
        await using TestNode node = await StartAsync();

        IOException failure = await Assert.ThrowsAsync<IOException>(StartAsync);

        string text = BindFailure.Words(failure, OptionsOf($"--sentinel-port {port}"));
        Assert.StartsWith($"the Sentinel port is in use: localhost:{port};", text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_option_turns_on_what_its_clients_need()
    {
        ServerOptions options = OptionsOf("--sentinel-port 26379 --raft-addr localhost:7001 --routing redirect");

        Assert.Equal(new SentinelOptions(26379, "mymaster", new HostPort("localhost", 26379)), options.Sentinel);
        Assert.Equal((RedisMode.Standalone, false), (options.RedisMode, options.MovesRedisClients));
        Assert.Equal(TimeSpan.FromSeconds(2), options.CloseClientsAfter);
        Assert.Equal(TimeSpan.Zero, OptionsOf("--sentinel-port 26379 --close-clients-after 0").CloseClientsAfter);
        Assert.Equal(TimeSpan.Zero, OptionsOf("-p 8001").CloseClientsAfter);
    }

    [Theory]
    [InlineData("--sentinel-port 8000", "already another port")]
    [InlineData("--sentinel-name jobs", "needs --sentinel-port")]
    [InlineData("--sentinel-advertise out.test", "needs --sentinel-port")]
    [InlineData("--sentinel-port 26379 --sentinel-name a,b", "one name")]
    [InlineData("--sentinel-port 26379 --redis-mode cluster", "one server with all keys")]
    [InlineData("--close-clients-after 10ms", "500ms to 5m")]
    public void Options_that_cannot_work_are_refused(string line, string expected) =>
        Assert.Contains(expected, CommandLine.Read(line.Split(' '), new Hashtable(), "1").Text, StringComparison.Ordinal);

    private static ServerOptions OptionsOf(string line) => CommandLine.Read(line.Split(' '), new Hashtable(), "1").Options!;

    private Task<TestNode> StartAsync() =>
        TestNode.StartAsync(settings => settings with { Sentinel = new SentinelOptions(port, "jobs", new HostPort("node1.test", port)) });
}
