using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Recovery;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>The states of a node and their transitions.</summary>
public sealed class NodeStateTests
{
    [Fact]
    public void A_node_that_began_to_join_cannot_bootstrap()
    {
        var states = new NodeStateMachine(null);
        states.Enter(NodeState.Joining);

        Assert.Throws<InvariantBrokenException>(() => states.Enter(NodeState.Bootstrapping));
        Assert.Equal(NodeState.Joining, states.Current.State);
    }

    [Fact]
    public void A_claim_on_the_address_is_noted_once_and_stays_while_the_node_has_no_shard()
    {
        var states = new NodeStateMachine(null);
        Assert.True(states.TryNoteClaim("first"));
        states.Enter(NodeState.Bootstrapping);
        Assert.False(states.TryNoteClaim("second"));
        states.Enter(NodeState.Blocked);

        Assert.Equal(new Alarm(AlarmCode.AddressClaimed, "first"), states.Current.Alarm);
    }

    [Fact]
    public void A_retired_member_forgets_its_successor_when_it_returns()
    {
        var states = new NodeStateMachine(null);
        states.EnterRetired(new Successor(new ShardId(2), default, "n1:8000"), "join it");
        Assert.False(states.TryNoteClaim("a claim"));
        Assert.Equal(AlarmCode.ShardReplaced, states.Current.Alarm?.Code);

        states.Enter(NodeState.Checking);

        Assert.Equal(new NodeStateMachine.Phase(NodeState.Checking), states.Current);
    }

    [Theory]
    [InlineData(AlarmCode.DataLost, NodeState.Silent)]
    [InlineData(AlarmCode.LogConflict, NodeState.InConflict)]
    [InlineData(AlarmCode.AddressClaimed, NodeState.Fenced)]
    [InlineData(AlarmCode.ShardSuperseded, NodeState.ReadOnly)]
    [InlineData(AlarmCode.FileDeleted, NodeState.ReadOnly)]
    [InlineData(AlarmCode.MemberMissing, NodeState.Member)]
    public void The_alarms_of_a_replica_decide_the_state_of_a_member(AlarmCode code, NodeState expected) =>
        Assert.Equal(expected, NodeStateMachine.OfMember(ReplicaStatus.Outside(default, "", 0) with { Alarms = [new Alarm(code, "")] }));
}
