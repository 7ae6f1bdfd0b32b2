using Gache.Primitives;
using Gache.Raft.Election;
using Gache.Raft.Membership;
using Gache.Raft.Messages;
using Gache.Raft.Quorum;
using Gache.Raft.Replication;

namespace Gache.Raft;

public sealed partial class RaftCore
{
    private readonly VoteTally votes = new();
    private readonly VoteTally preVotes = new();
    private bool isStanding; // in this term; also during a further pre-vote, because slow voters may still answer

    /// <summary>The number of votes that this node has in its current candidacy, or had when it won.</summary>
    public int VotesGranted => votes.Granted;

    /// <summary>Tells the core that the connection to a peer's process has closed. If the peer was the leader, it counts as not heard from now on.</summary>
    /// <remarks>This makes failover after kill -9 much faster than the election timeout. No promise depends on stickiness, so this can never elect two leaders.</remarks>
    public void PeerDisconnected(NodeId peer)
    {
        if (role == Role.Leader)
        {
            if (followers.TryGetValue(peer, out Progress? progress) && progress.State == ProgressState.Replicate) progress.BecomeProbe();
            return;
        }

        if (peer != leader) return;
        silentTicks = MaxElectionTicks;
        electionTicks = 0;
        restTicks = 0;
        electionTimeoutTicks = random.Next(0, options.MaxDisconnectTicks + 1);
    }

    /// <summary>True if this node may start an election. That is a voter, or one that an uncommitted configuration removes: nobody else may have a log
    /// long enough to be elected, and the old majority may still need this node (thesis §4.2.2).</summary>
    private bool MayStand => configurations.Latest.IsVoter(id)
        || (configurations.LatestIndex > commitIndex && configurations.BeforeLatest.IsVoter(id));

    private void ResetElectionTimer()
    {
        electionTicks = 0;
        restTicks = 0;
        electionTimeoutTicks = random.Next(MinElectionTicks, MaxElectionTicks);
    }

    private bool IsUpToDate(Message candidate) =>
        candidate.LogTerm > log.LastTerm || (candidate.LogTerm == log.LastTerm && candidate.LogIndex >= log.LastIndex); // paper §5.4.1

    private void StartPreVote()
    {
        ResetElectionTimer();
        role = Role.PreCandidate;
        leader = default;
        preVotes.Clear();
        preVotes.Record(id, true); // needs no sync: a pre-vote binds nobody
        if (preVotes.Count(configurations.Latest) == VoteResult.Won)
        {
            Campaign(isTransfer: false);
            return;
        }

        AskForVotes(MessageKind.PreVote, term + 1, isTransfer: false, afterWrite: 0);
    }

    private void Campaign(bool isTransfer)
    {
        ResetElectionTimer();
        BecomeTerm(term + 1 + (hasMetLeader ? 0 : (ulong)random.Next(0, options.MaxSkippedTerms + 1)));
        role = Role.Candidate;
        leader = default;
        vote = id;
        isStanding = true;
        votes.Clear(); // our own vote counts only when it is durable (P2)

        // The request also waits for the disk. Otherwise a candidate could forget its term in a crash, and stand in it again with a shorter log. An answer
        // that was given to the longer log could then elect it.
        AskForVotes(MessageKind.Vote, term, isTransfer, AfterAllWrites);
    }

    private void AskForVotes(MessageKind kind, ulong askedTerm, bool isTransfer, ulong afterWrite)
    {
        foreach (Member member in configurations.Latest.Members)
        {
            if (member.Id == id || !configurations.Latest.IsVoter(member.Id)) continue;
            Send(new Message
            {
                Kind = kind, From = id, To = member.Id, Term = askedTerm, LogIndex = log.LastIndex, LogTerm = log.LastTerm,
                IsTransfer = isTransfer, AfterWrite = afterWrite,
            });
        }
    }

    private void CountOwnVote()
    {
        votes.Record(id, true);
        ActOnVotes();
    }

    private void AnswerPreVote(Message message)
    {
        if (AfterHardState != 0) return; // the vote that is being written may elect a leader
        bool isGranted = !IsLeaderHeard && message.Term > term && IsUpToDate(message);

        // Two that ask at once would both stand, and split the votes. So the one with the shorter log or the lower id withdraws.
        bool isAhead = (message.LogTerm, message.LogIndex) != (log.LastTerm, log.LastIndex) || message.From.Value > id.Value;
        if (isGranted && isAhead && role == Role.PreCandidate && !isStanding) BecomeFollower(term, leader: default);
        Send(new Message
        {
            Kind = MessageKind.PreVoteAnswer, From = id, To = message.From, Term = isGranted ? message.Term : term, IsRejected = !isGranted,
        });
    }

    private void AnswerVote(Message message)
    {
        bool isFree = vote == message.From || (vote.IsNone && leader.IsNone);
        bool isGranted = isFree && IsUpToDate(message);
        if (isGranted)
        {
            if (vote != message.From)
            {
                vote = message.From;
                isHardStateDirty = true;
            }

            ResetElectionTimer(); // gives the candidate time to win
        }

        // A vote implies the log that was compared with the candidate's. So it waits until all of that log is durable.
        ulong after = isGranted ? AfterAllWrites : AfterHardState;
        Send(new Message { Kind = MessageKind.VoteAnswer, From = id, To = message.From, Term = term, IsRejected = !isGranted, AfterWrite = after });
    }

    private void TakePreVoteAnswer(Message message)
    {
        if (role != Role.PreCandidate) return;
        if (!message.IsRejected && message.Term != term + 1) return; // an answer to an earlier round
        preVotes.Record(message.From, !message.IsRejected);
        switch (preVotes.Count(configurations.Latest))
        {
            case VoteResult.Won: Campaign(isTransfer: false); break;
            case VoteResult.Lost: LoseVote(); break;
        }
    }

    private void TakeVoteAnswer(Message message)
    {
        if (!isStanding) return;
        votes.Record(message.From, !message.IsRejected);
        ActOnVotes();
    }

    private void ActOnVotes()
    {
        switch (votes.Count(configurations.Latest))
        {
            case VoteResult.Won: BecomeLeader(); break;
            case VoteResult.Lost: LoseVote(); break;
        }
    }

    private void LoseVote()
    {
        BecomeFollower(term, leader: default);
        electionTimeoutTicks = random.Next(1, options.MaxRetryTicks + 1);
    }

    private void TakeTransfer(Message message)
    {
        if (role == Role.Leader || !configurations.Latest.IsVoter(id)) return;
        HearLeader(message.From);
        Campaign(isTransfer: true);
    }
}
