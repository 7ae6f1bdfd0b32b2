using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Membership;

/// <summary>Removes a member because an operator wants it, one at a time. Owned by the leader's step.</summary>
internal sealed class MemberRemoval(RaftCore core, PeerIdentity identity, KnownPeers peers, LostMembers lost, ILogger logger)
{
    private const long DeadlineTicks = 500;

    private static readonly Refusal NoQuorumLeft = new(
        RefusalCode.NoQuorum, "the shard would stop, because no majority of the remaining voters answers. Start them first, or remove those that are gone", RetryAfter: TimeSpan.FromSeconds(5));

    private static readonly Refusal NotKnownRemoved = new(
        RefusalCode.Timeout, "the removal is in the log, but it may not be committed. /cluster tells whether the node is still a member");

    private (NodeId Node, TaskCompletionSource<MemberAnswer> Answer, long DeadlineTick)? removal;

    /// <summary>Starts to remove a member, because an operator wants it.</summary>
    public void Begin(NodeId node, TaskCompletionSource<MemberAnswer> answer, long tick)
    {
        Configuration present = core.Configuration;
        Member? member = present.Find(node);
        if (removal is not null || !core.HasCommittedInTerm || core.IsConfigurationChanging || !core.TakesProposals) answer.SetResult(MemberAnswer.ChangeUnderWay);
        else if (member is null && present.Removed.Contains(node)) answer.SetResult(MemberAnswer.Done($"node {node} was already removed"));
        else if (member is null && !present.Dropped.Contains(node))
            answer.SetResult(MemberAnswer.No(MemberRefusal.UnknownNode, $"node {node} is not a member of shard {identity.Shard}"));
        else if (present.IsVoter(node) && present.Voters.Length == 1) answer.SetResult(MemberAnswer.No(MemberRefusal.LastVoter, $"node {node} is the only voter of shard {identity.Shard}. Without it, the shard's data would be lost"));
        else if (present.IsVoter(node) && !WouldHaveQuorum(present.Voters.Where(v => v != node))) answer.SetResult(MemberAnswer.Not(NoQuorumLeft));
        else
        {
            Configuration next = present.IsVoter(node) ? present.ChangeVoters(present.Voters.Remove(node)) : present.WithoutLearner(node);

            // Spares may fill the place, so they count.
            if (member is not null && next.Members.Length < next.Size) next = next.WithSize(next.Members.Length);
            if (core.ProposeConfiguration(next.WithRemoved(node)) == 0)
            {
                answer.SetResult(MemberAnswer.ChangeUnderWay);
                return;
            }

            if (member is not null) lost.NoteRemoval(member);
            removal = (node, answer, tick + DeadlineTicks);
            logger.Removes(node);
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

    /// <summary>Returns true if a majority of these voters is alive. Otherwise the second half of a change could not be committed and the shard would
    /// stop, so the change is not begun.</summary>
    private bool WouldHaveQuorum(IEnumerable<NodeId> voters)
    {
        NodeId[] left = [.. voters];
        return left.Count(peers.IsAlive) > left.Length / 2;
    }
}
