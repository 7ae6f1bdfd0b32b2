using Gache.Raft;
using Gache.Store.Commands;

namespace Gache.Replication.Membership;

/// <summary>Holds repairs for a time, because an operator wants it. The configuration has the date of the end. Owned by the step.</summary>
/// <remarks>The store's time would not do: after a restart of all members it continues from the last write, maybe days ago.</remarks>
internal sealed class Maintenance(StepState state)
{
    /// <summary>The longest time for which repairs are held.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(7);

    private const long DeadlineTicks = 500;

    private static readonly Refusal NotKnown = new(
        RefusalCode.Timeout, "the change of the maintenance is in the log, but it may not be committed. It is safe to try again");

    private static readonly Refusal NoRepairs = new(
        RefusalCode.MemberTooOld, "this shard makes no repairs before gache cluster upgrade, so it has none to hold");

    private readonly RaftCore core = state.Core;
    private (ulong Index, TaskCompletionSource<MemberAnswer> Answer, long DeadlineTick)? change;

    /// <summary>The time for which repairs are still held, by this machine's clock.</summary>
    public TimeSpan Left => core.Configuration.HeldUntil is > 0 and ulong until
        ? TimeSpan.FromMilliseconds(Math.Clamp((double)until - Date, 0, Longest.TotalMilliseconds))
        : TimeSpan.Zero;

    /// <summary>True if the configuration still holds repairs although the time is over. The leader then ends that.</summary>
    public bool IsOver => core.Configuration.HeldUntil != 0 && Left == TimeSpan.Zero;

    /// <summary>The warning for operators; null while repairs are not held.</summary>
    public Alarm? Alarm => Left == TimeSpan.Zero ? null : new Alarm(
        AlarmCode.Maintenance,
        $"maintenance: dead members are not replaced for {Math.Ceiling(Left.TotalMinutes)} min more. "
        + "To end it now, type gache cluster maintenance off");

    private ulong Date => state.Clock.MachineDate;

    /// <summary>Holds repairs from now on for a time. Zero ends the maintenance. Called at the leader.</summary>
    public void Begin(TimeSpan time, TaskCompletionSource<MemberAnswer> answer)
    {
        if (change is not null || !state.IsTermApplied) answer.SetResult(MemberAnswer.ChangeUnderWay);
        else if (state.Store.FeatureLevel < FeatureLevels.Fifth)
            answer.SetResult(time > TimeSpan.Zero ? MemberAnswer.Not(NoRepairs) : MemberAnswer.Done(NoRepairs.Detail));
        else if (core.ProposeConfiguration(core.Configuration.WithHold(EndOf(time))) is > 0 and ulong index)
            change = (index, answer, state.NowTick + DeadlineTicks);
        else answer.SetResult(MemberAnswer.ChangeUnderWay);
    }

    /// <summary>Answers the operator when the change is committed, when the time is up, or when this node no longer leads.</summary>
    public void Continue(bool isLeader)
    {
        if (change is not { } work) return;
        bool isCommitted = isLeader && core.CommitIndex >= work.Index;
        if (isLeader && !isCommitted && state.NowTick < work.DeadlineTick) return;
        string done = Left == TimeSpan.Zero ? "makes repairs again" : "holds its repairs";
        work.Answer.TrySetResult(isCommitted ? MemberAnswer.Done($"shard {state.Identity.Shard} {done}") : MemberAnswer.Not(NotKnown));
        change = null;
    }

    private ulong EndOf(TimeSpan time) =>
        time <= TimeSpan.Zero ? 0 : Date + (ulong)Math.Min(time.TotalMilliseconds, Longest.TotalMilliseconds);
}
