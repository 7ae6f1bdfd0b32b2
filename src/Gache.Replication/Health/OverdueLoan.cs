using Gache.Raft;
using Gache.Replication.Proposals;

namespace Gache.Replication.Health;

/// <summary>
/// Notices that a lent store does not come back. The node then resigns, reports that it cannot serve, and at last ends. Owned by the step.
/// </summary>
internal sealed class OverdueLoan(StepState state, StoreLoan loan)
{
    /// <summary>The node ends after this many times as long, so that its service manager starts it again.</summary>
    private const int EndFactor = 10;

    private readonly RaftCore core = state.Core;

    // No rehearsal with its undoing, and no apply, takes so long.
    private long LimitTicks => state.Options.LongRequestTicks(state.Settings.LongestCommandTime);

    /// <summary>The reason why this node cannot serve; null unless the store is overdue.</summary>
    public Alarm? Alarm => loan.IsOut && loan.Ticks >= LimitTicks ? new Alarm(AlarmCode.StoreBlocked, Describe()) : null;

    /// <summary>Counts ticks that have passed during a loan.</summary>
    public void Tick(long passed)
    {
        if (passed == 0 || (loan.Ticks += passed) < LimitTicks) return;
        if (loan.Ticks >= EndFactor * LimitTicks) state.End(new NodeEnd(NodeEndReason.Broken, Describe()));
        else if (state.IsLeader) Resign();
    }

    private string Describe() =>
        $"one command has blocked the store for {loan.Ticks * ReplicaOptions.Tick.TotalSeconds:F0} s, and cannot be stopped. "
        + "Restart this node, and report this bug";

    private void Resign()
    {
        IEnumerable<FollowerStatus> voters = core.Followers.Where(one => core.Configuration.IsVoter(one.Node));
        if (voters.Any()) core.Resign(voters.MinBy(static one => one.SilentTicks).Node);
    }
}
