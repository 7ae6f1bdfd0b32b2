using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Proposals;
using Gache.Replication.Requests;
using Gache.Replication.Space;
using Gache.Replication.Waiting;

namespace Gache.Replication.Membership;

/// <summary>Hands leadership over, for an operator, for a better leader, or because the node stops. Owned by the step.</summary>
internal sealed class LeadershipTransfer(StepState state, MemberKeeper members, WriteQueue writes, Answers answers, ConditionWaits waits)
{
    private const long WishTicks = 100;
    private const long OfferEveryTicks = 3_000; // writes wait during each try
    private const long OwnWishTicks = 300; // the queue takes no more writes than a slow leader can commit in this time

    private readonly RaftCore core = state.Core;
    private readonly HashSet<NodeId> formerHeirs = []; // who got the leadership since this node began to stop: if one gives it back, it is stopping as well
    private (ulong Term, long Tick) lastOffer;
    private Wish? wish;

    /// <summary>True while new writes wait instead of being proposed. Writes that are proposed already commit first, because after a change of
    /// leaders their result would be unknown to the clients. The waiting writes are then sent to the next leader.</summary>
    public bool HoldsProposals => (state.IsLeaving || wish is not null) && !state.IsStopping && HasHeir;

    /// <summary>True while this node hands leadership over, or would do so if it led.</summary>
    public bool IsUnderWay => wish is not null || state.IsLeaving || core.IsTransferring;

    /// <summary>True if no write is under way. An heir would need too long to catch up with a large command.</summary>
    private bool IsSettled => writes.Proposed.Count == 0 && !state.IsBusyWithLargeCommand;

    private bool HasHeir => core.IsTransferring || core.Followers.Any(IsHeir);

    /// <summary>Hands leadership over at once, if this node leads and another can.</summary>
    /// <returns>False if no transfer has begun.</returns>
    public bool TryNow() => state.HasOtherVoters && core.TransferLeadership(FindHeir());

    /// <summary>Starts a transfer to a better leader. If it fails, this node goes on leading, and tries again much later.</summary>
    public void Offer(Member heir)
    {
        if (IsUnderWay || state.IsBusyWithLargeCommand) return;
        if (lastOffer.Term == core.Term && state.Since(lastOffer.Tick) < OfferEveryTicks) return;
        lastOffer = (core.Term, state.NowTick);
        wish = new Wish(heir.Id, state.NowTick + WishTicks, answer: null);
        bool isByPriority = members.Peers.PriorityOf(heir.Id) > state.Identity.Priority;
        state.Logger.HandsLeadOver(
            heir.Id, heir.ApiAddress, isByPriority ? "its --priority is higher" : "this node is about to lose its voter role");
    }

    /// <summary>Starts a transfer that an operator wants.</summary>
    /// <param name="to">The voter that is to lead, or none for any.</param>
    /// <param name="answer">Gets the answer.</param>
    public void Begin(NodeId to, TaskCompletionSource<MemberAnswer> answer)
    {
        bool isVoter = to.IsNone || core.Configuration.IsVoter(to);
        MemberAnswer? refused =
            to == state.Identity.Node ? MemberAnswer.Done($"node {to} is already the leader")
            : IsUnderWay ? MemberAnswer.ChangeUnderWay
            : !isVoter && core.Configuration.Find(to) is null ? MemberAnswer.No(MemberRefusal.UnknownNode, $"node {to} is not a member of shard {state.Identity.Shard}")
            : !isVoter ? MemberAnswer.No(MemberRefusal.NoVoter, $"node {to} cannot become the leader, because it is not a voter")
            : core.Configuration.Voters.Length == 1 ? MemberAnswer.No(MemberRefusal.LastVoter,
                $"shard {state.Identity.Shard} has no other voter that could become the leader")
            : !(to.IsNone ? HasHeir : core.FindFollower(to) is { SilentTicks: < SpaceWatch.RecentTicks }) ? MemberAnswer.Not(Refusals.NoHeir)
            : null;
        if (refused is null) wish = new Wish(to, state.NowTick + WishTicks, answer);
        else answer.SetResult(refused);
    }

    /// <summary>Starts a transfer that this node wants, because it is slow. If its writes do not commit in time, it resigns.</summary>
    public void Begin(NodeId to) => wish = new Wish(to, state.NowTick + OwnWishTicks, answer: null) { Resigns = true };

    /// <summary>Continues a transfer that was begun. Called in every step.</summary>
    public void Continue()
    {
        if (wish is not { } now) return;
        if (!state.IsLeader)
        {
            if ((core.IsLeaderHeard && state.LeaderApi is not null) || state.NowTick >= now.UntilTick) End(MemberAnswer.Done("leadership was handed over"));
        }
        else if (state.NowTick >= now.UntilTick || (now.IsBegun && !core.IsTransferring))
        {
            if (now.Resigns) core.Resign(now.To);
            End(MemberAnswer.Not(state.IsBusyWithLargeCommand ? Refusals.Busy : Refusals.NoHeir));
        }
        else if (!now.IsBegun && IsSettled)
        {
            now.IsBegun = core.TransferLeadership(now.To.IsNone ? FindHeir() : now.To);
        }
    }

    /// <summary>Answers the operator who waits for a transfer.</summary>
    public void End(MemberAnswer how)
    {
        if (wish?.Answer is { } answer) answers.AfterStep(() => answer.SetResult(how)); // then the status shows who leads now
        wish = null;
    }

    /// <summary>Hands leadership over, and again if it comes back, until the replica stops. Requests are still answered.</summary>
    /// <remarks>Each voter gets it only once. Otherwise nodes that stop together would pass it back and forth, and nothing would be written meanwhile.</remarks>
    /// <param name="done">Completes when this node knows another leader, or when no other node can lead.</param>
    /// <param name="withinTicks">The longest time until then.</param>
    public void HandOver(TaskCompletionSource done, int withinTicks)
    {
        state.IsLeaving = true;
        if (!state.IsLeader) done.TrySetResult();
        KeepHandingOver(done, state.NowTick + withinTicks);
    }

    /// <summary>Hands leadership over as soon as the replica has nothing more to do.</summary>
    /// <param name="done">Completes after that.</param>
    /// <param name="untilTick">The latest tick for that.</param>
    /// <param name="isIdle">Returns true if the replica has nothing more to do.</param>
    public void HandOverWhenIdle(TaskCompletionSource done, long untilTick, Func<bool> isIdle)
    {
        bool isNow = isIdle();
        if (isNow && state.IsLeader && !core.IsTransferring) TryNow();
        bool isDone = isNow && (!state.IsLeader || !core.IsTransferring);
        if (isDone || state.NowTick >= untilTick || state.HasEnded) done.TrySetResult();
        else state.AtNextTick(() => HandOverWhenIdle(done, untilTick, isIdle));
    }

    private bool IsHeir(FollowerStatus follower) =>
        core.Configuration.Voters.Contains(follower.Node) && follower.SilentTicks < SpaceWatch.RecentTicks
        && !formerHeirs.Contains(follower.Node) && members.Watch.ConditionOf(follower.Node) != MemberCondition.Stopping;

    /// <summary>Returns the voter that can take over best, or none. A priority counts only if the voter is up to date.</summary>
    private NodeId FindHeir() => core.Followers
        .Where(IsHeir)
        .OrderByDescending(one => (one.Match >= core.ReplicatedIndex, members.Peers.PriorityOf(one.Node)))
        .ThenByDescending(one => (members.Watch.ConditionOf(one.Node) == MemberCondition.Serves, one.Match, -one.SilentTicks))
        .FirstOrDefault().Node;

    private void KeepHandingOver(TaskCompletionSource done, long untilTick)
    {
        if (state.IsStopping || state.HasEnded)
        {
            done.TrySetResult();
            return;
        }

        if (state.IsLeader && IsSettled && !core.IsTransferring && !core.IsConfigurationChanging && HasHeir)
        {
            NodeId heir = FindHeir();
            if (core.TransferLeadership(heir)) formerHeirs.Add(heir);
        }

        bool isKnown = state.IsLeader ? !HasHeir : core.IsLeaderHeard && state.LeaderApi is not null;
        if (isKnown || state.NowTick >= untilTick)
        {
            waits.RefuseAll(Refusals.ShuttingDown); // the waiting requests that could be sent on are gone already
            done.TrySetResult();
        }

        state.AtNextTick(() => KeepHandingOver(done, untilTick));
    }

    /// <summary>A transfer that was begun. It has an answer if an operator wants it.</summary>
    private sealed class Wish(NodeId to, long untilTick, TaskCompletionSource<MemberAnswer>? answer)
    {
        public NodeId To => to;

        public long UntilTick => untilTick;

        public TaskCompletionSource<MemberAnswer>? Answer => answer;

        public bool Resigns { get; init; }

        public bool IsBegun { get; set; }
    }
}
