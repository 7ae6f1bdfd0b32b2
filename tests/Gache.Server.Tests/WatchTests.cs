using Gache.Cluster.Watches;
using Gache.Node.Access;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Server.Tests.Access;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks <c>GET /watch</c> as far as the request alone decides. The end-to-end tests check the streams.</summary>
public sealed class WatchTests
{
    [Theory]
    [InlineData("/watch", 400, "parameter-malformed")]
    [InlineData("/watch?key=a&prefix=b", 400, "parameter-malformed")]
    [InlineData("/watch?key=", 400, "key-empty")]
    [InlineData("/watch?key=a&key=b", 400, "parameter-unknown")]
    [InlineData("/watch?key=a&since=5", 400, "parameter-unknown")]
    [InlineData("/watch?prefix=a+b", 400, "parameter-ambiguous")]
    [InlineData("/watch?prefix=&format=xml", 400, "parameter-malformed")]
    [InlineData("/watch?prefix=%zz", 400, "parameter-malformed")]
    [InlineData("/watch?prefix=&from=AAAA", 400, "parameter-malformed")]
    [InlineData("/watch?prefix=&from=", 400, "parameter-malformed")]
    public async Task A_bad_watch_is_refused_with_a_reason(string target, int status, string code)
    {
        await using TestNode node = await StartAsync();
        AssertProblem.Is(await node.AskAsync("GET", target), status, code);
    }

    [Fact]
    public async Task A_prefix_longer_than_any_key_is_414()
    {
        await using TestNode node = await StartAsync();
        AssertProblem.Is(await node.AskAsync("GET", $"/watch?prefix={new string('a', 2_049)}"), 414, "key-too-long");
    }

    [Theory]
    [InlineData("HEAD")]
    [InlineData("POST")]
    [InlineData("DELETE")]
    public async Task Only_GET_watches(string method)
    {
        await using TestNode node = await StartAsync();
        RawAnswer answer = await node.AskAsync(method, "/watch?prefix=");
        Assert.Equal(405, answer.Status);
        Assert.Equal("GET", answer["Allow"]);
    }

    [Fact]
    public async Task A_node_that_starts_or_belongs_to_no_shard_refuses_a_watch_as_surely_not_applied()
    {
        await using TestNode starting = await TestNode.StartAsync();
        AssertProblem.Is(await starting.AskAsync("GET", "/watch?prefix="), 503, "not-serving", isRetryable: true);
    }

    [Fact]
    public async Task A_follower_without_a_cluster_port_names_its_leader()
    {
        await using TestNode node = await TestNode.StartFollowerAsync();
        node.Host.Parts.Watch(() => Watches(node), static () => { });
        RawAnswer answer = await node.AskAsync("GET", "/watch?prefix=a%20b&from=x");
        Assert.Equal(307, answer.Status);
        Assert.Equal($"http://{TestNode.LeaderElsewhere}/watch?prefix=a%20b&from=x", answer["Location"]);
    }

    /// <summary>The follower may have fallen behind, and cannot ask what became of the id. So it must not answer 410.</summary>
    [Fact]
    public async Task A_follower_without_a_cluster_port_and_a_leader_does_not_say_that_an_id_is_too_old()
    {
        await using TestNode node = await TestNode.StartAsync();
        NodeWatches watches = Watches(node);
        node.Host.Parts.Watch(() => watches, watches.Stop);
        string id = WatchCursor.Encode(node.Shard.Status.Cluster, [new SlotPlace(0, Slot.Count - 1, 1, 5)]);
        node.Shard.Status = node.Shard.Status with { Role = ReplicaRole.Follower, IsLeaderHeard = false, LeaderApi = "" };
        AssertProblem.Is(await TickAsync(node.AskAsync("GET", $"/watch?prefix=&from={id}"), watches), 503, "no-leader", isRetryable: true);

        Task<RawAnswer> later = node.AskAsync("GET", $"/watch?prefix=&from={id}");
        watches.Tick();
        node.Shard.Status = node.Shard.Status with { IsLeaderHeard = true, LeaderApi = TestNode.LeaderElsewhere };
        RawAnswer answer = await TickAsync(later, watches);
        Assert.Equal(307, answer.Status);
        Assert.Equal($"http://{TestNode.LeaderElsewhere}/watch?prefix=&from={id}", answer["Location"]);
    }

    /// <summary>A browser's EventSource gives up at any other status. It reconnects after a stream has ended.</summary>
    [Fact]
    public async Task A_browser_whose_watch_cannot_begin_yet_is_told_to_reconnect()
    {
        await using TestNode node = await TestNode.StartAsync(isServing: false);
        ComesBack(await node.AskAsync("GET", "/watch?prefix=", EventSource), "not-serving");

        node.Host.Serve(node.Shard);
        ComesBack(await node.AskAsync("GET", "/watch?prefix=", EventSource), "not-serving"); // the node starts to serve watches last

        NodeWatches watches = Watches(node);
        node.Host.Parts.Watch(() => watches, watches.Stop);
        ReplicaStatus leading = node.Shard.Status;
        node.Shard.Status = leading with { Role = ReplicaRole.Follower, IsLeaderHeard = false, LeaderApi = "" };
        string id = WatchCursor.Encode(leading.Cluster, [new SlotPlace(0, Slot.Count - 1, 1, 5)]);
        ComesBack(await TickAsync(node.AskAsync("GET", "/watch?prefix=", $"{EventSource}Last-Event-ID: {id}\r\n"), watches), "no-leader");
        ComesBack(await TickAsync(node.AskAsync("GET", "/watch?prefix=", EventSource), watches), "no-leader");

        node.Host.Parts.EndWatches();
        ComesBack(await node.AskAsync("GET", "/watch?prefix=", EventSource), "shutting-down");
        AssertProblem.Is(await node.AskAsync("GET", "/watch?prefix=", Program), 503, "shutting-down", isRetryable: true);
    }

    /// <summary>The EventSource of Node.js sends no sign of a browser. Its fetch has the same headers, except that for caches.</summary>
    [Theory]
    [InlineData(false, "not-serving")]
    [InlineData(true, "access-unknown")]
    public async Task An_EventSource_outside_a_browser_is_told_to_reconnect_and_other_programs_get_the_status(bool hasKey, string code)
    {
        const string Fetch = $"{Program}Accept-Language: *\r\nSec-Fetch-Mode: cors\r\nUser-Agent: node\r\n";
        await using TestNode node = await TestNode.StartAsync(
            settings => hasKey ? settings with { Access = new AccessOptions(() => SecuredNode.Key) } : settings, isServing: false);
        if (hasKey) node.Login = SecuredNode.LoginOf("ann");
        ComesBack(await node.AskAsync("GET", "/watch?prefix=", $"{Fetch}Cache-Control: no-cache\r\n"), code);
        AssertProblem.Is(await node.AskAsync("GET", "/watch?prefix=", Fetch), 503, code, isRetryable: true);
    }

    [Fact]
    public async Task A_browser_whose_watch_can_never_begin_is_refused()
    {
        await using TestNode node = await StartAsync();
        AssertProblem.Is(await node.AskAsync("GET", "/watch", EventSource), 400, "parameter-malformed");
        AssertProblem.Is(await node.AskAsync("GET", "/watch?prefix=", $"{EventSource}Last-Event-ID: x\r\n"), 400, "parameter-malformed");
    }

    /// <summary>Another node might not know the page and refuse it. Then the browser would give up.</summary>
    [Fact]
    public async Task A_follower_without_a_cluster_port_does_not_redirect_a_browser()
    {
        await using TestNode node = await TestNode.StartFollowerAsync();
        NodeWatches watches = Watches(node);
        node.Host.Parts.Watch(() => watches, watches.Stop);
        ComesBack(await TickAsync(node.AskAsync("GET", "/watch?prefix=", EventSource), watches), "no-leader");
        Assert.Equal(307, (await node.AskAsync("GET", "/watch?prefix=", Program)).Status); // other programs can be redirected
    }

    private const string Program = "Accept: text/event-stream\r\n";
    private const string EventSource = $"{Program}Accept-Language: en\r\nAccept-Encoding: gzip, deflate\r\n"; // the headers of a browser over plain HTTP, for a page of the same origin

    private static void ComesBack(RawAnswer answer, string code)
    {
        Assert.Equal((200, "text/event-stream; charset=utf-8"), (answer.Status, answer["Content-Type"]));
        string[] lines = answer.Text.Split('\n');
        Assert.StartsWith($": {code}: ", lines[0], StringComparison.Ordinal);
        Assert.Equal(["retry: 1000", ""], lines[1..]); // another empty line would be an event without an id, which deletes the last id
    }

    private static async Task<RawAnswer> TickAsync(Task<RawAnswer> answer, NodeWatches watches)
    {
        while (!answer.IsCompleted)
        {
            watches.Tick();
            await Task.Delay(1);
        }

        return await answer;
    }

    private static async Task<TestNode> StartAsync()
    {
        TestNode node = await TestNode.StartAsync();
        NodeWatches watches = Watches(node);
        node.Host.Parts.Watch(() => watches, watches.Stop);
        return node;
    }

    private static NodeWatches Watches(TestNode node) => new(new WatchesOptions { Status = () => node.Shard.Status, Replica = () => null });
}
