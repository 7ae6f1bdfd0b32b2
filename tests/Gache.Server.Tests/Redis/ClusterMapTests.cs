using Gache.Cluster.Calls;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The map of slots at node 1, a follower that still takes node 0 for its leader.</summary>
public sealed class ClusterMapTests
{
    [Fact]
    public async Task A_follower_marks_the_members_that_its_leader_does_not_hear()
    {
        await using var shard = new Members();
        using RespClient client = await shard.StartAsync();
        shard.Lead(0, Members.Of(2, "voter") with { IsReachable = false });
        await UntilAsync(client, "n0 master, n1 myself,slave, n2 slave,fail");
        Assert.DoesNotContain("n2", await client.AskLineAsync("CLUSTER SLOTS"), StringComparison.Ordinal);
        Assert.Matches("\"n2\".*\"health\" \"fail\"", await client.AskLineAsync("CLUSTER SHARDS"));
    }

    [Fact]
    public async Task A_live_member_stands_in_for_a_leader_that_has_just_died()
    {
        await using var shard = new Members { Closed = "0" };
        using RespClient client = await shard.StartAsync();
        Assert.Equal("n1 myself,master, n0 slave,fail, n2 slave", await FlagsAsync(client));
        Assert.DoesNotContain("n0", await client.AskLineAsync("CLUSTER SLOTS"), StringComparison.Ordinal);
        Assert.Contains("cluster_state:fail", await client.AskLineAsync("CLUSTER INFO"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0", null)]
    [InlineData(null, "0")]
    public async Task A_new_leader_is_named_before_this_node_has_heard_of_it(string? closed, string? paused)
    {
        await using var shard = new Members { Closed = closed, Paused = paused };
        using RespClient client = await shard.StartAsync();
        shard.Lead(2, Members.Of(0, "voter") with { LagEntries = Members.LastIndex }); // it has not answered the new leader
        await UntilAsync(client, "n2 master, n0 slave,fail, n1 myself,slave");
    }

    [Fact]
    public async Task A_leader_that_is_only_late_stays_the_master()
    {
        await using var shard = new Members { Paused = "0" };
        using RespClient client = await shard.StartAsync();
        Assert.Equal("n0 master, n1 myself,slave, n2 slave", await FlagsAsync(client));
    }

    [Fact]
    public async Task The_replicas_of_a_master_are_its_lines_of_CLUSTER_NODES()
    {
        await using var shard = new Members();
        using RespClient client = await shard.StartAsync();
        string[] lines = (await client.AskLineAsync("CLUSTER NODES")).Trim('"').Split('\n');
        string replicas = $"[\"{lines[1]}\" \"{lines[2]}\"]";
        Assert.Equal(
            [replicas, replicas], await client.AskLinesAsync($"CLUSTER REPLICAS {lines[0][..40]}", $"cluster slaves {lines[0][..40]}"));
        Assert.Equal("-ERR The specified node is not a master", await client.AskLineAsync($"CLUSTER REPLICAS {lines[1][..40]}"));
        Assert.StartsWith("-ERR Unknown node", await client.AskLineAsync("CLUSTER REPLICAS -"), StringComparison.Ordinal);
    }

    /// <summary>A reply may be late on a busy machine. Node 1 never learns more by itself, so polling hides nothing.</summary>
    private static Task UntilAsync(RespClient client, string flags) => Polling.UntilAsync(async () => await FlagsAsync(client) == flags);

    private static async Task<string> FlagsAsync(RespClient client) => string.Join(", ",
        from line in (await client.AskLineAsync("CLUSTER NODES")).Trim('"').Split('\n', StringSplitOptions.RemoveEmptyEntries)
        let fields = line.Split(' ')
        select $"{fields[1][..2]} {fields[2]}");

    /// <summary>Three nodes whose views of their shard the test sets. Their raft addresses are their numbers.</summary>
    private sealed class Members : ICalls, IAsyncDisposable
    {
        public const ulong LastIndex = 50;

        private readonly List<TestNode> nodes = [];

        public string? Closed { get; init; }

        public string? Paused { get; init; }

        public static MemberStatus Of(int node, string role) => new(new NodeId((uint)node + 1), $"{node}", $"n{node}:1", role, 0, null);

        public async Task<RespClient> StartAsync()
        {
            for (int i = 0; i < 3; i++)
            {
                TestNode node = await TestNode.StartAsync(static settings => settings with { IsJoinable = true });
                nodes.Add(node);
                node.Shard.Status = ViewOf(i, leader: 0) with { Role = ReplicaRole.Follower };
                node.Host.Parts.Router.Attach(null, this, () => node.Shard.Status);
            }

            return await RespClient.OpenAsync(nodes[1].EndPoint);
        }

        /// <summary>Makes a node the leader, with its view of one other member.</summary>
        public void Lead(int node, MemberStatus other)
        {
            ReplicaStatus view = ViewOf(node, node);
            nodes[node].Shard.Status = view with { Members = [.. view.Members.Select(one => one.Node == other.Node ? other : one)] };
        }

        public void Call(
            string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
        {
            if (address == Closed) done(new CallResult(CallOutcome.NotSent, default, "nobody listens"));
            else if (address != Paused)
                nodes[address[0] - '0'].Host.Parts.AllNodes.Handle(default, kind, body, Answer, CancellationToken.None);

            void Answer(ReadOnlyMemory<byte> answer) => done(new CallResult(CallOutcome.Answered, answer, ""));
        }

        public async ValueTask DisposeAsync()
        {
            foreach (TestNode node in nodes) await node.DisposeAsync();
        }

        private static ReplicaStatus ViewOf(int node, int leader) => MemoryShard.Leading() with
        {
            Node = new NodeId((uint)node + 1),
            Leader = new NodeId((uint)leader + 1),
            LeaderApi = $"n{leader}:1",
            LastIndex = LastIndex,
            Members = [.. Enumerable.Range(0, 3).Select(i => Of(i, i == leader ? "leader" : "voter"))],
        };
    }
}
