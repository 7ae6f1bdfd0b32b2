using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle;

/// <summary>The states of a node. <see cref="NodeStateMachine"/> has the transitions, and DESIGN.md shows them.</summary>
public enum NodeState
{
    /// <summary>The node has read its folder, and has not begun anything yet.</summary>
    Starting,

    /// <summary>The node belongs to no shard and is not meant to. It only forwards requests.</summary>
    RoutingOnly,

    /// <summary>The node creates a shard of its own, unless an existing shard calls first.</summary>
    Bootstrapping,

    /// <summary>The node creates no shard, because an existing shard knows its address (P8). An operator must act.</summary>
    Blocked,

    /// <summary>The node joins a shard, or creates one with the other nodes of its list.</summary>
    Joining,

    /// <summary>The node lost data, and joins its shard again with a new id (P7).</summary>
    Rejoining,

    /// <summary>The node makes a new shard from its folder, unless the old shard is alive.</summary>
    Recovering,

    /// <summary>The node takes a restored shard from <c>gache cluster init --from</c>. It joins no shard, and creates none.</summary>
    Restoring,

    /// <summary>The member has loaded its data. Before it may vote, it asks whether another shard has replaced its own.</summary>
    Checking,

    /// <summary>The member runs its replica.</summary>
    Member,

    /// <summary>A member that lost data. It neither votes nor serves until the others have replaced it (P7).</summary>
    Silent,

    /// <summary>A member with acknowledged writes that its leader lacks. It neither votes nor serves. An operator must act.</summary>
    InConflict,

    /// <summary>An only voter that serves nothing for a while, because another shard looks for a member at its address.</summary>
    Fenced,

    /// <summary>A member that takes no more writes: another shard continues instead of its own, or its files were deleted.</summary>
    ReadOnly,

    /// <summary>The member has learnt that another shard replaced its own. It serves nothing, and writes that to its folder.</summary>
    Retiring,

    /// <summary>Another shard has replaced the member's own. The member waits whether its shard continues after all.</summary>
    Retired,

    /// <summary>The node was asked to stop.</summary>
    Stopping,

    /// <summary>The node has ended by itself, and its process must exit.</summary>
    Ended,
}

/// <summary>Holds the state of a node with the data of that state, and allows only the listed transitions. Any thread may use it.</summary>
/// <param name="recovery">The recovery that the folder asks for; null for any other start.</param>
internal sealed class NodeStateMachine(RecoveryRun? recovery)
{
    private readonly Lock gate = new();
    private volatile Phase current = new(recovery is null ? NodeState.Starting : NodeState.Recovering) { Recovery = recovery };

    /// <summary>The present phase. Read it once, so that its parts belong together.</summary>
    public Phase Current => current;

    /// <summary>Returns true if the node's life leads from one state to the other.</summary>
    public static bool Allows(NodeState from, NodeState to) => from switch
    {
        NodeState.Starting => to is NodeState.RoutingOnly or NodeState.Bootstrapping or NodeState.Joining or NodeState.Rejoining
            or NodeState.Restoring or NodeState.Checking or NodeState.Member or NodeState.Retired,
        NodeState.Bootstrapping => to is NodeState.Member or NodeState.Blocked or NodeState.Restoring,
        NodeState.Joining => to is NodeState.Member or NodeState.Restoring,
        NodeState.Rejoining or NodeState.Recovering or NodeState.Restoring => to is NodeState.Member,
        NodeState.Checking => to is NodeState.Member or NodeState.Retired,
        NodeState.Member => to is NodeState.Rejoining or NodeState.Retiring,
        NodeState.Retiring => to is NodeState.Retired,
        NodeState.Retired => to is NodeState.Checking,
        _ => false,
    };

    /// <summary>Returns the state of a running member. Its replica decides that in its step, and reports it as an alarm.</summary>
    public static NodeState OfMember(ReplicaStatus status) =>
        status.Has(AlarmCode.DataLost) ? NodeState.Silent
        : status.Has(AlarmCode.LogConflict) ? NodeState.InConflict
        : status.Has(AlarmCode.AddressClaimed) ? NodeState.Fenced
        : status.Has(AlarmCode.ShardSuperseded) || status.Has(AlarmCode.FileDeleted) ? NodeState.ReadOnly
        : NodeState.Member;

    /// <summary>Enters a state that has no data of its own. A claim on the node's address stays.</summary>
    public void Enter(NodeState next)
    {
        lock (gate) Move(new Phase(next) { Alarm = current.Alarm is { Code: AlarmCode.AddressClaimed } claim ? claim : null });
    }

    /// <summary>Enters <see cref="NodeState.Member"/>.</summary>
    public void EnterMember(RunningMember member)
    {
        lock (gate) Move(new Phase(NodeState.Member) { Member = member });
    }

    /// <summary>Enters <see cref="NodeState.Retired"/>.</summary>
    public void EnterRetired(Successor successor, string advice)
    {
        lock (gate) Move(new Phase(NodeState.Retired) { Successor = successor, Alarm = new Alarm(AlarmCode.ShardReplaced, advice) });
    }

    /// <summary>Takes a member out of service. Returns false if it has left already, for another reason.</summary>
    public bool TryLeave(RunningMember member, NodeState next)
    {
        lock (gate)
        {
            if (current.Member != member) return false;
            Move(new Phase(next));
            return true;
        }
    }

    /// <summary>Notes that another shard claims the address of a node without a replica. Returns false if that changes nothing.</summary>
    public bool TryNoteClaim(string advice)
    {
        lock (gate)
        {
            if (current.Alarm is not null || current.State is NodeState.Member or NodeState.Recovering) return false;
            current = current with { Alarm = new Alarm(AlarmCode.AddressClaimed, advice) };
            return true;
        }
    }

    private void Move(Phase next)
    {
        Invariant.Holds(Allows(current.State, next.State), $"a node cannot go from {current.State} to {next.State}");
        current = next;
    }

    /// <summary>A state with its data.</summary>
    internal sealed record Phase(NodeState State)
    {
        /// <summary>The member, in <see cref="NodeState.Member"/>.</summary>
        public RunningMember? Member { get; init; }

        /// <summary>The recovery, in <see cref="NodeState.Recovering"/>.</summary>
        public RecoveryRun? Recovery { get; init; }

        /// <summary>The shard that replaced the member's own, in <see cref="NodeState.Retired"/>.</summary>
        public Successor? Successor { get; init; }

        /// <summary>Says that the node's address or its shard belongs to others; null if neither does.</summary>
        public Alarm? Alarm { get; init; }
    }
}
