using Gache.Raft;
using Gache.Replication.Membership;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Replication.Proposals;

/// <summary>Raises the shard's feature level (<see cref="FeatureLevels"/>). Owned by the step.</summary>
/// <remarks>
/// Old data rises to <see cref="FeatureLevels.Oldest"/> by itself. Only an operator raises it to <see cref="FeatureLevels.Latest"/>,
/// because that ends the way back to the last release.
/// </remarks>
internal sealed class LevelSwitch(StepState state, MemberKeeper members)
{
    private const int MaxRaises = 64;
    private const long RaiseTicks = 500;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);

    private static readonly Refusal NotBegun = new(RefusalCode.NoQuorum, "the leader could not begin the upgrade in time. Try again", RetryAfter: TimeSpan.FromSeconds(1));

    private static readonly Refusal NotKnown = new(
        RefusalCode.Timeout, "the upgrade of the shard is in the log, but it is unknown whether it was committed. It is safe to try again");

    private static readonly Refusal Lost = new(
        RefusalCode.LeadershipLost, "leadership changed while the upgrade of the shard was being committed. It is safe to try again");

    private readonly RaftCore core = state.Core;
    private readonly List<Raise> raises = [];
    private (uint Level, ulong Term) switched; // the switch that this leader proposed in this term; its later proposals come after it in the log
    private (ulong Index, ulong Term) lastLeave; // the last command of this leader that begins moves

    /// <summary>The feature level that the log has for whatever is proposed now. A switch that was proposed in an earlier term may never be committed.</summary>
    public uint Proposed => Math.Max(state.Store.FeatureLevel, switched.Term == core.Term ? switched.Level : 0);

    /// <summary>Returns the level that a new member must know. Until everything that earlier leaders left is applied, that may be any level.</summary>
    public uint OfLog() => state.AppliedIndex < core.CommitIndex ? FeatureLevels.Latest : Proposed;

    /// <summary>True while the store is below the oldest level that serves. A leader then proposes and answers nothing else.</summary>
    public bool IsBelowOldest => state.Store.FeatureLevel < FeatureLevels.Oldest;

    /// <summary>Raises old data to the oldest level that serves. Called at the leader while <see cref="IsBelowOldest"/>.</summary>
    /// <remarks>It waits for no member. The transport refuses each program that lacks this level, so a dead one cannot return with it.</remarks>
    public void RaiseOldData()
    {
        if (state.IsTermApplied && Proposed < FeatureLevels.Oldest && core.TakesProposals) Propose(FeatureLevels.Oldest);
    }

    /// <summary>Notes a command that was just proposed.</summary>
    public void Note(ReadOnlySpan<byte> command)
    {
        if ((CommandKind)command[0] == CommandKind.Leave) lastLeave = (core.LastIndex, core.Term);
    }

    /// <summary>Raises the level to the latest one, because an operator wants it. Called at the leader.</summary>
    public void RaiseToLatest(TaskCompletionSource<LevelAnswer> answer)
    {
        if (raises.Count >= MaxRaises) answer.SetResult(LevelAnswer.Not(Refusal.QueueIsFull));
        else raises.Add(new Raise(answer, state.NowTick + RaiseTicks));
        Continue();
    }

    /// <summary>Begins the raises that could not begin before, and answers those that are applied or late. Called in each step.</summary>
    public void Continue()
    {
        for (int i = raises.Count - 1; i >= 0; i--)
        {
            if (Continue(raises[i]) is not { } answer) continue;
            raises[i].Answer.SetResult(answer);
            raises.RemoveAt(i);
        }
    }

    /// <summary>Ends the raises under way, because this node no longer leads. The callers may ask again.</summary>
    public void StopLeading(Refusal refusal)
    {
        foreach (Raise raise in raises) raise.Answer.SetResult(LevelAnswer.Not(raise.Before == 0 ? refusal : Lost));
        raises.Clear();
    }

    private LevelAnswer? Continue(Raise raise)
    {
        // An earlier leader may have raised the level, or begun moves. That is known once an entry of this leader's own term is applied.
        bool isLeavePending = lastLeave.Term == core.Term && lastLeave.Index > state.AppliedIndex;
        bool isKnown = state.IsTermApplied && !IsBelowOldest && !isLeavePending;
        uint present = state.Store.FeatureLevel;
        bool mustRise = isKnown && raise.Before == 0 && present < FeatureLevels.Latest;
        if (mustRise && (WhyNot() ?? WhyNotNow()) is { } refusal) return LevelAnswer.Not(refusal);
        if (isKnown && raise.Before == 0 && core.TakesProposals)
        {
            raise.Before = present;
            if (Proposed < FeatureLevels.Latest) Propose(FeatureLevels.Latest);
        }

        if (raise.Before != 0 && present >= FeatureLevels.Latest) return new LevelAnswer(null, raise.Before, present);
        return raise.DeadlineTick > state.NowTick ? null : LevelAnswer.Not(raise.Before == 0 ? NotBegun : NotKnown);
    }

    /// <summary>Returns the members that prevent the latest level, or null if there are none.</summary>
    private Refusal? WhyNot()
    {
        string[] without = [.. members.Peers.WithoutLevel(FeatureLevels.Latest)];
        return without.Length == 0 ? null : new Refusal(
            RefusalCode.MemberTooOld,
            $"some members of this shard may run a version that is too old for the new feature level: {string.Join("; ", without)}. "
            + "Upgrade or start them first, then run gache cluster upgrade. If a member is gone for good, run gache cluster remove",
            RetryAfter: RetryAfter);
    }

    /// <summary>Refuses while slots are leaving. They could get records of the new level, which their target cannot read.</summary>
    private Refusal? WhyNotNow()
    {
        if (Proposed >= FeatureLevels.Latest) return null;
        int leaving = state.Store.MovingSlots.Count(slot => state.Store.PhaseOf(slot) == SlotPhase.Leaving);
        return leaving == 0 ? null : new Refusal(
            RefusalCode.SlotsLeaving,
            $"this shard is moving {leaving} of its slots to other shards. Wait until gache cluster show lists no moving slots, "
            + "or stop the moves with gache cluster move 0-16383 --abort. Then run gache cluster upgrade again",
            RetryAfter: RetryAfter);
    }

    private void Propose(uint level)
    {
        byte[] step = FeatureLevels.Encode(level);
        Command.StampTime(step, state.Clock.Now());
        core.Propose(step);
        switched = (level, core.Term);
        state.Logger.SwitchesLevel(level);
    }

    /// <summary>An operator who waits.</summary>
    private sealed class Raise(TaskCompletionSource<LevelAnswer> answer, long deadlineTick)
    {
        public TaskCompletionSource<LevelAnswer> Answer => answer;

        public long DeadlineTick => deadlineTick;

        /// <summary>The level at the begin; 0 until the switch is proposed.</summary>
        public uint Before { get; set; }
    }
}
