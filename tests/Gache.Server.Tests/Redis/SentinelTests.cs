using System.Collections;
using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Replication;
using Gache.Server.Hosting;
using Gache.Server.Options;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The Sentinel port of one node, whose view of the leader the test sets. An open port gives no right (P13).</summary>
public sealed class SentinelTests
{
    private const string AskAddress = "SENTINEL get-master-addr-by-name jobs";
    private const string Address = "[\"node1.test\" \"8001\"]";

    private readonly int port = Ports.Free();

    private SentinelOptions Options => new(port, "jobs", new HostPort("node1.test", port));

    [Fact]
    public async Task The_leader_is_the_master_in_both_versions_of_the_protocol()
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);
        const string Fields = "\"name\" \"jobs\" \"ip\" \"node1.test\" \"port\" \"8001\"";

        Assert.Equal(Address, await client.AskLineAsync(AskAddress));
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
    [InlineData("SENTINEL MASTER other", "-ERR No such master with that name. The master name is jobs")]
    [InlineData("SENTINEL MASTER", "-ERR unknown subcommand or wrong number")]
    [InlineData("SENTINEL SET jobs quorum 1", "-ERR unknown subcommand")]
    [InlineData("GET a", "-ERR unknown command 'GET': this is a Sentinel port; send data commands to node1.test:8001")]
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
    public async Task A_node_without_a_leader_closes_the_connections_that_look_for_a_master()
    {
        await using TestNode node = await StartAsync();
        using RespClient monitor = await RespClient.OpenAsync(port), subscriber = await RespClient.OpenAsync(port);
        await subscriber.AskLineAsync("SUBSCRIBE +switch-master");
        node.Shard.Status = MemoryShard.Leading() with { Role = ReplicaRole.Follower, IsLeaderHeard = false };

        string[] lines =
        [
            AskAddress, "sentinel masters", "SENTINEL MASTER jobs", "SENTINEL REPLICAS jobs", "SENTINEL SLAVES jobs",
            "SENTINEL SENTINELS jobs", "hello 3", "HELLO 3 AUTH default a", "AUTH a", "PING", "ECHO a",
        ];
        foreach (string line in lines)
        {
            using RespClient client = await RespClient.OpenAsync(port);
            await client.SendAsync(RespClient.Encode(line.Split(' ')));
            Assert.True(await client.IsClosedAsync(), line);
        }

        Assert.StartsWith("-NOQUORUM", await monitor.AskLineAsync("SENTINEL CKQUORUM jobs"), StringComparison.Ordinal);
        Assert.Contains("sentinel_masters:0", await monitor.AskLineAsync("INFO"), StringComparison.Ordinal);
        Assert.Equal("[\"pong\" \"\"]", await subscriber.AskLineAsync("PING"));

        node.Shard.Status = node.Shard.Status with { IsLeaderHeard = true, Leader = new NodeId(99), LeaderApi = "[::1]:8002" };
        Assert.Equal("[\"::1\" \"8002\"]", await monitor.AskLineAsync(AskAddress));
    }

    [Theory]
    [InlineData("ON OPTIN", "OK")]
    [InlineData("ON OPTOUT NOLOOP", "OK")]
    [InlineData("ON BCAST PREFIX a", "OK")]
    [InlineData("OFF", "OK")]
    [InlineData("ON OPTIN OPTOUT", "-ERR You can't specify both")]
    [InlineData("ON REDIRECT 99", "-ERR The client ID")]
    public async Task A_client_may_turn_tracking_on_in_its_handshake(string options, string expected)
    {
        await using TestNode node = await StartAsync();
        using RespClient client = await RespClient.OpenAsync(port);

        string[] replies = await client.AskLinesAsync("HELLO 3", $"CLIENT TRACKING {options}", AskAddress);

        Assert.StartsWith(expected, replies[1], StringComparison.Ordinal);
        Assert.Equal(Address, replies[2]);
    }

    [Fact]
    public async Task Tracking_at_this_port_names_no_key()
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { Sentinel = Options });
        using RespClient atSentinel = await RespClient.OpenAsync(port), atApi = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", (await atSentinel.AskLinesAsync("HELLO 3", "CLIENT TRACKING ON BCAST"))[1]);
        await atApi.AskLinesAsync("HELLO 3", "CLIENT TRACKING ON BCAST", "SET secret 1");

        Assert.Equal("[\"invalidate\" [\"secret\"]]", await atApi.ReadAsync());
        Assert.Equal(["PONG", "PONG"], await atSentinel.AskLinesAsync("PING", "PING"));
    }

    [Theory]
    [InlineData(AskAddress, Address)]
    [InlineData("HELLO 3", "{\"server\"")]
    [InlineData("PSUBSCRIBE *", "[\"psubscribe\"")]
    [InlineData("CLIENT SETNAME app", "OK")]
    [InlineData("AUTH gache_root", "OK")]
    [InlineData("HELLO 3 AUTH default gache_root", "{\"server\"")]
    [InlineData("AUTH wrong", "-WRONGPASS")]
    [InlineData("CLIENT LIST", "-NOPERM")]
    [InlineData("CLIENT KILL TYPE normal", "-NOPERM")]
    [InlineData("CLIENT UNBLOCK 1", "-NOPERM")]
    [InlineData("GET a", "-ERR unknown command")]
    [InlineData("MONITOR", "-ERR unknown command")]
    [InlineData("INFO keyspace memory", "\"\"")]
    public async Task An_open_port_names_the_master_and_gives_no_right(string line, string expected)
    {
        await using TestNode node = await TestNode.StartAsync(settings =>
            settings with { Sentinel = Options with { IsOpen = true }, Access = new AccessOptions(static () => SecuredNode.Key) });
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        using RespClient client = await RespClient.OpenAsync(port), atApi = await RespClient.OpenAsync(node.EndPoint);

        Assert.StartsWith(expected, await client.AskLineAsync(line), StringComparison.Ordinal);
        Assert.All(
            await atApi.AskLinesAsync("GET a", "INFO", "SUBSCRIBE a"),
            static reply => Assert.StartsWith("-NOAUTH", reply, StringComparison.Ordinal));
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
        Assert.Equal((RedisMode.Standalone, true), (options.RedisMode, options.Defaults.IsStandalone));
        Assert.Equal(TimeSpan.FromSeconds(2), options.CloseClientsAfter);
        Assert.Equal(TimeSpan.Zero, OptionsOf("--sentinel-port 26379 --close-clients-after 0").CloseClientsAfter);
        Assert.Equal(TimeSpan.Zero, OptionsOf("-p 8001").CloseClientsAfter);
    }

    [Theory]
    [InlineData("--sentinel-port 8000", "conflicts with another port")]
    [InlineData("--sentinel-name jobs", "needs --sentinel-port")]
    [InlineData("--sentinel-open", "needs --sentinel-port")]
    [InlineData("--sentinel-advertise out.test", "needs --sentinel-port")]
    [InlineData("--sentinel-port 26379 --sentinel-name a,b", "one name")]
    [InlineData("--sentinel-port 26379 --redis-mode cluster", "one server with all keys")]
    [InlineData("--close-clients-after 10ms", "500ms to 5m")]
    public void Options_that_cannot_work_are_refused(string line, string expected) =>
        Assert.Contains(expected, CommandLine.Read(line.Split(' '), new Hashtable(), "1").Text, StringComparison.Ordinal);

    private static ServerOptions OptionsOf(string line) => CommandLine.Read(line.Split(' '), new Hashtable(), "1").Options!;

    private Task<TestNode> StartAsync() => TestNode.StartAsync(settings => settings with { Sentinel = Options });
}
