using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;

namespace Gache.Replication.Membership;

/// <summary>Removes a member because an operator wants it, one at a time. Owned by the leader's step.</summary>
internal sealed class MemberRemoval(StepState state, KnownPeers peers, LostMembers lost, MemberWatch watch)
{
    private const long DeadlineTicks = 500;

    private static readonly Refusal NoQuorumLeft = new(
        RefusalCode.NoQuorum,
        "this removal would stop the shard: too few of the remaining voters answer to form a majority. "
        + "First start the voters that are down, or remove the voters that are gone for good",
        RetryAfter: TimeSpan.FromSeconds(5));

    private static readonly Refusal NotKnownRemoved = new(
        RefusalCode.Timeout,
        "the removal is in the log, but it is unknown whether it was committed. "
        + "GET /cluster shows whether the node is still a member");

    private static readonly Refusal SuccessorNotReady = new(
        RefusalCode.NotServing,
        "the replacement node cannot become a voter now. It must have caught up, and it needs enough disk and memory for the data. "
        + "A --spare with --priority 0 never becomes a voter",
        RetryAfter: TimeSpan.FromSeconds(1));

    private readonly RaftCore core = state.Core;
    private readonly PeerIdentity identity = state.Identity;
    private (NodeId Node, TaskCompletionSource<MemberAnswer> Answer, long DeadlineTick)? removal;

    /// <summary>Starts to remove a member, because an operator wants it.</summary>
    /// <remarks>The named successor gets the vote in the same change. Without one, a waiting node does if the shard needs it.</remarks>
    public void Begin(NodeId node, NodeId successor, TaskCompletionSource<MemberAnswer> answer, long tick)
    {
        Configuration present = core.Configuration;
        Member? member = present.Find(node);
        if (removal is not null || state.IsLoading || !core.HasCommittedInTerm || core.IsConfigurationChanging || !core.TakesProposals)
            answer.SetResult(MemberAnswer.ChangeUnderWay);
        else if (member is null && present.Removed.Contains(node)) answer.SetResult(MemberAnswer.Done($"node {node} was already removed"));
        else if (member is null && !present.Dropped.Contains(node))
            answer.SetResult(MemberAnswer.No(MemberRefusal.UnknownNode, $"node {node} is not a member of shard {identity.Shard}"));
        else if (!successor.IsNone && (successor == node || present.Find(successor) is null))
        {
            answer.SetResult(MemberAnswer.No(MemberRefusal.NoVoter,
                $"node {successor} cannot be the replacement: the replacement must be another member of shard {identity.Shard}"));
        }
        else if (VotersWithout(node, successor) is not { } voters) answer.SetResult(MemberAnswer.Not(SuccessorNotReady));
        else if (voters.Length == 0)
        {
            string words = $"node {node} is the only voter of shard {identity.Shard}. Without it, the shard's data would be lost";
            answer.SetResult(MemberAnswer.No(MemberRefusal.LastVoter, words));
        }
        else if (present.IsVoter(node) && !WouldHaveQuorum(voters)) answer.SetResult(MemberAnswer.Not(NoQuorumLeft));
        else
        {
            Configuration next = present.IsVoter(node) ? present.ChangeVoters(voters) : present.WithoutLearner(node);

            // Living spares may fill the place, so they count.
            int left = present.Members.Count(other => other.Id != node && !watch.IsGone(other.Id));
            if (member is not null && !next.IsSizeStated && left < next.Size) next = next.WithSize(left);
            if (core.ProposeConfiguration(next.WithRemoved(node)) == 0)
            {
                answer.SetResult(MemberAnswer.ChangeUnderWay);
                return;
            }

            if (member is not null) lost.NoteRemoval(member);
            removal = (node, answer, tick + DeadlineTicks);
            state.Logger.Removes(node);
        }
    }

    /// <summary>Answers the operator when the member is out, or when the time is up.</summary>
    public void Tick(long tick) => End(removal?.DeadlineTick <= tick ? NotKnownRemoved : null);

    /// <summary>Answers the operator if the member is out. If it is not, gives the reason, or waits on if that is null.</summary>
    public void End(Refusal? whyNot)
    {
        if (removal is not { } work) return;
        if (lost.IsOut(work.Node)) work.Answer.TrySetResult(MemberAnswer.Done($"node {work.Node} is no longer a member of shard {identity.Shard}"));
        else if (whyNot is not null) work.Answer.TrySetResult(MemberAnswer.Not(whyNot));
        else return;
        removal = null;
    }

    /// <summary>Returns the voters after a removal; null if the named successor cannot vote.</summary>
    private NodeId[]? VotersWithout(NodeId node, NodeId successor)
    {
        Configuration present = core.Configuration;
        NodeId[] others = [.. present.Voters.Remove(node)];
        if (!present.IsVoter(node) || present.IsVoter(successor)) return others;
        VoterRules rules = watch.Rules();
        if (!successor.IsNone) return rules.Health[successor].CanVote ? [.. others, successor] : null;
        return rules.FindSuccessor(present.Find(node)!) is { } waiting ? [.. others, waiting.Id] : others;
    }

    /// <summary>Returns true if a majority of these voters is alive. Otherwise the second half of a change could not be committed and the shard would
    /// stop, so the change is not begun.</summary>
    private bool WouldHaveQuorum(IEnumerable<NodeId> voters)
    {
        NodeId[] left = [.. voters];
        return left.Count(peers.IsAlive) > left.Length / 2;
    }
}
