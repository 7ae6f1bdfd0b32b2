using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Health;
using Xunit;

namespace Gache.Server.Tests;

/// <summary><c>/livez</c> and <c>/readyz</c>.</summary>
public sealed class HealthTests
{
    [Fact]
    public async Task A_node_that_hears_its_leader_and_is_up_to_date_is_ready()
    {
        Assert.Equal((200, "ready\n"), await ReadyAsync(status => status));
        Assert.Equal((200, "ready\n"), await ReadyAsync(status => status with { ShardCommitIndex = 9_000, IsStopped = true }));
        Assert.Equal((200, "ready\n"), await ReadyAsync(status => status with { ShardCommitIndex = 1_010, ShardCommitIndexSecondAgo = 1_000 }));
        Assert.Equal((200, "ready\nmachines that may still fail: 0\n"), await ReadyAsync(status => status, "/readyz?scope=cluster"));
    }

    [Fact]
    public async Task The_reasons_why_a_node_is_not_ready_are_one_a_line()
    {
        Assert.Equal((503, "no leader\n"), await ReadyAsync(status => status with { IsLeaderHeard = false }));
        Assert.Equal(
            (503, "no leader\nbehind by 1200 entries\n"), await ReadyAsync(status => status with { IsLeaderHeard = false, ShardCommitIndex = 1_210, ShardCommitIndexSecondAgo = 1_200 }));
        Assert.Equal(
            (503, "joining; nobody answers\n"),
            await ReadyAsync(status => status with
            {
                Shard = default,
                Role = ReplicaRole.Outside,
                IsLeaderHeard = false,
                MayServe = false,
                Alarms = [new(AlarmCode.NoShard, "joining; nobody answers")],
            }));
    }

    [Theory]
    [InlineData(ReplicaRole.Leader, LeaderCondition.WaitsForMajority, false, 503,
        "this node is the leader, but has executed no write", "MTU")]
    [InlineData(ReplicaRole.Follower, LeaderCondition.WaitsForDisk, false, 503, "the leader at n1:8000 has executed no write", "disk")]
    [InlineData(ReplicaRole.Follower, LeaderCondition.RefusesWrites, false, 200, "ready\nwarning: the leader at n1:8000", "refuses writes")]
    [InlineData(ReplicaRole.Follower, LeaderCondition.Serves, true, 503, "behind by", "has applied none")]
    public async Task It_says_when_the_leader_or_this_member_gets_nowhere(
        ReplicaRole role, LeaderCondition condition, bool isStalled, int expected, string begin, string cause)
    {
        (int code, string text) = await ReadyAsync(
            status => status with { Role = role, LeaderApi = "n1:8000", LeaderCondition = condition, IsStalled = isStalled });
        Assert.Equal(expected, code);
        Assert.StartsWith(begin, text, StringComparison.Ordinal);
        Assert.Contains(cause, text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_leader_it_says_which_members_are_missing()
    {
        MemberStatus Member(int n, bool? isReachable) => new(new NodeId((ulong)n), $"127.0.0.1:{7000 + n}", $"127.0.0.1:{8000 + n}", "voter", null, isReachable);
        MemberStatus[] members = [Member(1, true), Member(2, false), Member(3, null), .. Enumerable.Range(4, 9).Select(n => Member(n, false))];

        Assert.Equal(
            (503, "no leader; not reachable: 127.0.0.1:8002, 127.0.0.1:8004, 127.0.0.1:8005, 127.0.0.1:8006, 127.0.0.1:8007, 127.0.0.1:8008, 127.0.0.1:8009, 127.0.0.1:8010 and 2 more\n"),
            await ReadyAsync(status => status with { IsLeaderHeard = false, Members = members }));
        members = [Member(1, true), Member(2, false) with { Fault = "no route" }, Member(3, false), Member(4, false) with { Fault = "no route" }];
        Assert.Equal(
            (503, "no leader; not reachable: 127.0.0.1:8002, 127.0.0.1:8004 (no route), 127.0.0.1:8003\n"),
            await ReadyAsync(status => status with { IsLeaderHeard = false, Members = members }));
        Assert.Equal((200, "ready\n"), await ReadyAsync(status => status with { Members = members })); // a leader that lost some members still has a majority
    }

    /// <summary>A ready node has applied everything that was committed a second ago, or all but 1,000 entries.</summary>
    [Theory]
    [InlineData(1_000, 1_000, 0ul, true)] // by entries
    [InlineData(9_000, 5_000, 5_000ul, true)] // by time: under load a thousand entries are few
    [InlineData(9_000, 4_999, 5_000ul, false)]
    [InlineData(9_000, 5_000, null, false)] // it has not listened for a second: nothing is known of then
    public async Task A_node_is_ready_within_a_thousand_entries_or_a_second(ulong committed, ulong applied, ulong? secondAgo, bool isReady)
    {
        (int status, string text) = await ReadyAsync(leading =>
            leading with { ShardCommitIndex = committed, AppliedIndex = applied, ShardCommitIndexSecondAgo = secondAgo });
        Assert.Equal(isReady ? (200, "ready\n") : (503, $"behind by {committed - applied} entries\n"), (status, text));
    }

    [Fact]
    public async Task A_node_that_loads_a_snapshot_or_has_not_caught_up_since_its_start_is_not_ready()
    {
        Assert.Equal((503, "loading a snapshot from the leader\n"), await ReadyAsync(status => status with { IsLoading = true }));
        Assert.Equal((503, "building the search indexes\n"), await ReadyAsync(status => status with { IsRebuildingIndexes = true }));
        Assert.Equal(
            (503, "catching up after startup: behind by 2 entries\n"),
            await ReadyAsync(status => status with { HasCaughtUp = false, ShardCommitIndex = 12 }));
        Assert.Equal(
            (503, "no leader\ncatching up after startup: behind by 0 entries\n"),
            await ReadyAsync(status => status with { Role = ReplicaRole.Outside, IsLeaderHeard = false, HasCaughtUp = false }));
    }

    [Fact]
    public async Task Warnings_for_operators_do_not_make_a_node_unready()
    {
        Assert.Equal(
            (200, "ready\nwarning: clocks disagree\n"),
            await ReadyAsync(status => status with { Alarms = [new(AlarmCode.SlowLeader, "clocks disagree")] }));
    }

    [Fact]
    public async Task An_unknown_scope_is_refused()
    {
        await using TestNode node = await TestNode.StartAsync();
        AssertProblem.Is(await node.AskAsync("GET", "/readyz?scope=world"), 400, "parameter-unknown");
    }

    /// <summary>The requests that load balancers send by default, or when only the path is configured.</summary>
    [Theory]
    [InlineData("OPTIONS / HTTP/1.0\r\n\r\n")] // HAProxy: option httpchk
    [InlineData("OPTIONS /readyz HTTP/1.0\r\n\r\n")] // HAProxy: option httpchk /readyz
    [InlineData("OPTIONS /readyz?scope=node HTTP/1.0\r\n\r\n")]
    [InlineData("OPTIONS / HTTP/1.1\r\nHost: localhost\r\nOrigin: http://localhost\r\n\r\n")] // no preflight without a method
    [InlineData("OPTIONS * HTTP/1.0\r\nHost: 127.0.0.1:8000\r\nConnection: close\r\n\r\n")] // Apache: hcmethod=OPTIONS
    [InlineData("HEAD /readyz HTTP/1.0\r\n\r\n")]
    [InlineData("GET /readyz HTTP/1.0\r\n\r\n")]
    [InlineData("GET /readyz HTTP/1.0\r\nConnection: close\r\nUser-Agent: nginx/1.22.1 (health-check)\r\n\r\n")]
    [InlineData("GET /readyz HTTP/1.1\r\nHost: 127.0.0.1:8000\r\nUser-Agent: kube-probe/1.30\r\nAccept: */*\r\nConnection: close\r\n\r\n")]
    [InlineData("GET /readyz HTTP/1.1\r\nHost: 127.0.0.1:8000\r\nUser-Agent: Go-http-client/1.1\r\nAccept-Encoding: gzip\r\n\r\n")] // Traefik
    public async Task The_health_check_of_a_load_balancer_gets_the_answer_of_readyz(string request)
    {
        await using TestNode node = await TestNode.StartAsync();
        bool isHead = request.StartsWith("HEAD", StringComparison.Ordinal);
        Assert.Equal((200, isHead ? "" : "ready\n"), await SendAsync(node, request));

        node.Shard.Status = MemoryShard.Leading() with { IsLeaderHeard = false };
        Assert.Equal((503, isHead ? "" : "no leader\n"), await SendAsync(node, request));
    }

    [Fact]
    public async Task A_node_that_starts_or_stops_is_not_ready_for_a_load_balancer()
    {
        await using TestNode node = await TestNode.StartAsync(isServing: false);
        Assert.Equal((503, "starting\n"), await SendAsync(node, "OPTIONS / HTTP/1.0\r\n\r\n"));
        node.Host.Serve(node.Shard);
        Assert.Equal((200, "ready\n"), await SendAsync(node, "OPTIONS / HTTP/1.0\r\n\r\n"));
        node.Host.AnnounceStop();
        Assert.Equal((503, "shutting down\n"), await SendAsync(node, "OPTIONS / HTTP/1.0\r\n\r\n"));
        Assert.Equal((200, "ok\n"), await SendAsync(node, "OPTIONS /livez HTTP/1.0\r\n\r\n"));
    }

    [Fact]
    public async Task The_preflight_of_a_page_is_not_a_health_check()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { AllowedOrigins = ["http://app.test"] });
        const string Method = "Access-Control-Request-Method: GET\r\n";
        foreach (string target in (string[])["/", "/readyz", "/livez"])
        {
            Assert.Equal(204, (await node.AskAsync("OPTIONS", target, $"Origin: http://app.test\r\n{Method}")).Status);
            AssertProblem.Is(await node.AskAsync("OPTIONS", target, $"Origin: http://other.test\r\n{Method}"), 403, "cross-origin");
            AssertProblem.Is(await node.AskAsync("OPTIONS", target, $"Origin: http://localhost\r\n{Method}"), 405, "method-not-allowed");
        }
    }

    private static async Task<(int Status, string Text)> SendAsync(TestNode node, string request)
    {
        using RawConnection connection = await node.ConnectAsync();
        await connection.SendAsync(request);
        RawAnswer answer = await connection.ReadAsync(request.StartsWith("HEAD", StringComparison.Ordinal));
        return (answer.Status, answer.Text);
    }

    [Fact]
    public async Task A_node_whose_store_is_blocked_is_not_alive()
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Status = MemoryShard.Leading() with { Alarms = [new Alarm(AlarmCode.StoreBlocked, "a command holds the store")] };
        Assert.Equal(503, (await node.AskAsync("GET", "/livez")).Status);
    }

    private static async Task<(int Status, string Text)> ReadyAsync(Func<ReplicaStatus, ReplicaStatus> change, string target = "/readyz")
    {
        await using TestNode node = await TestNode.StartAsync();
        node.Shard.Status = change(MemoryShard.Leading());
        RawAnswer answer = await node.AskAsync("GET", target);
        Assert.Equal(200, (await node.AskAsync("GET", "/livez")).Status);
        return (answer.Status, answer.Text);
    }
}
