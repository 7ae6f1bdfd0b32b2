using Gache.EndToEnd.Harness;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Routing;

/// <summary>A leader whose folder may be an old copy serves nothing before it has compared its slots with those of others.</summary>
public sealed class ComparingTests
{
    [Fact]
    public async Task Keys_are_listed_only_after_it()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { IsJoinable = true });
        node.Shard.LooksAtKeys = true;
        var nodes = new TwoNodes();
        node.Host.Parts.Router.Attach(nodes.Member, null, () => node.Shard.Status);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Contains("comparing its slots", await client.AskAsync("KEYS", "*"), StringComparison.Ordinal);

        nodes.Until("it has compared its slots", () => nodes.Member.HasCompared);
        Assert.Equal("[]", await client.AskAsync("KEYS", "*"));
    }

    /// <summary>A replica keeps a request until an election ends, and carries it out at once if it wins.</summary>
    [Theory]
    [InlineData(ReplicaRole.Candidate, false)]
    [InlineData(ReplicaRole.Follower, false)]
    [InlineData(ReplicaRole.Follower, true)]
    public void A_member_that_may_win_an_election_takes_no_requests_before_it(ReplicaRole role, bool isLeaderHeard)
    {
        ReplicaStatus lone = MemoryShard.Leading();
        MemberStatus[] three = [lone.Members[0], lone.Members[0] with { Node = new(20) }, lone.Members[0] with { Node = new(21) }];
        var nodes = new TwoNodes { MemberStatus = lone with { Role = role, IsLeaderHeard = isLeaderHeard, Members = three } };
        Assert.Equal(!isLeaderHeard, nodes.Member.IsComparing);

        nodes.MemberStatus = lone with { Members = three };
        nodes.Until("it has compared its slots", () => !nodes.Member.IsComparing);
        nodes.MemberStatus = nodes.MemberStatus with { Role = role, IsLeaderHeard = isLeaderHeard };
        Assert.False(nodes.Member.IsComparing); // later elections need no comparison
    }

    [Fact]
    public void A_follower_answers_reads_only_after_it_also_under_a_new_id()
    {
        var nodes = new TwoNodes { MemberStatus = MemoryShard.Leading() with { Role = ReplicaRole.Follower } };
        Assert.False(nodes.Member.HasComparedAsMember);
        nodes.Until("it has compared its slots", () => nodes.Member.HasComparedAsMember);

        nodes.MemberStatus = nodes.MemberStatus with { Node = new(30), Role = ReplicaRole.Learner, HasCaughtUp = false };
        nodes.Member.Tick();
        Assert.Equal((true, false), (nodes.Member.HasCompared, nodes.Member.HasComparedAsMember));
    }

    /// <summary>It may not have applied yet that a slot has left.</summary>
    [Fact]
    public void A_member_that_is_behind_compares_nothing()
    {
        ReplicaStatus status = MemoryShard.Leading();
        var nodes = new TwoNodes { MemberStatus = status with { AppliedIndex = 10, ShardCommitIndexSecondAgo = 11 } };
        int ticks = 0;
        nodes.Until("two seconds have passed", () => ticks++ == 40);
        Assert.False(nodes.Member.HasCompared);

        nodes.MemberStatus = status with { AppliedIndex = 11, ShardCommitIndexSecondAgo = 11 };
        nodes.Until("it has compared its slots", () => nodes.Member.HasCompared);
    }
}
