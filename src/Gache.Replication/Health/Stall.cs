using Gache.Raft;
using Gache.Replication.Reads;

namespace Gache.Replication.Health;

/// <summary>Notices that this replica applies nothing although entries wait, and knows the same of its leader. Owned by the step.</summary>
internal sealed class Stall(StepState state, Freshness freshness)
{
    private const long AfterTicks = 200; // less than the time after which the queue refuses all writes

    private readonly RaftCore core = state.Core;
    private (ulong Progress, ulong Term, long SinceTick)? waiting;
    private (ulong Term, LeaderCondition Condition) heard;

    /// <summary>True if nothing was applied here for two seconds, although this leader or the shard has more entries.</summary>
    public bool IsStalled { get; private set; }

    /// <summary>The condition of the leader: of this node, or as the last heartbeat said.</summary>
    public LeaderCondition Leader
    {
        get
        {
            if (!state.IsLeader) return core.IsLeaderHeard && heard.Term == core.Term ? heard.Condition : LeaderCondition.Serves;
            if (!IsStalled) return state.NoWrites is null ? LeaderCondition.Serves : LeaderCondition.RefusesWrites;
            return core.DurableIndex <= state.AppliedIndex ? LeaderCondition.WaitsForDisk : LeaderCondition.WaitsForMajority;
        }
    }

    /// <summary>Records what the leader of a term says in a heartbeat.</summary>
    public void Hear(ulong term, LeaderCondition condition)
    {
        if (term >= heard.Term) heard = (term, condition);
    }

    /// <summary>Checks for progress. Called at the end of each step.</summary>
    public void Observe()
    {
        bool hasWork = state.IsLeader ? state.AppliedIndex < core.LastIndex || core.IsWriting : state.AppliedIndex < freshness.ShardCommit;
        ulong progress = state.AppliedIndex + (state.IsBusyWithLargeCommand ? ProgressOfGroup() : 0);
        if (!hasWork || !core.IsLeaderHeard) waiting = null;
        else if ((waiting?.Progress, waiting?.Term) != (progress, core.Term))
            waiting = (progress, core.Term, state.NowTick);
        bool wasStalled = IsStalled;
        IsStalled = state.NowTick - waiting?.SinceTick >= AfterTicks;
        if (IsStalled && !wasStalled && state.IsLeader) state.Logger.CommitsNothing(Leader.Describe());
    }

    /// <summary>A group is applied only at its end. Until then each entry that is written, sent or committed shows progress.</summary>
    private ulong ProgressOfGroup() =>
        core.Followers.Aggregate(state.Log.LastIndex + core.CommitIndex, static (sum, follower) => sum + follower.Match);
}
