using Gache.Primitives;
using Gache.Raft.Messages;
using Gache.Raft.Quorum;
using Gache.Raft.Reads;
using Gache.Raft.Replication;

namespace Gache.Raft;

/// <summary>A follower asks its leader for a read index, and the leader answers (thesis §6.4). See DESIGN.md, "Reads (P6)".</summary>
public sealed partial class RaftCore
{
    private ReadRounds? questions; // they outlast terms: any leader may answer a question, because it left after its reads arrived
    private int questionTicks;
    private ulong toldCommit; // by the leader of this term; the entries may still be on their way

    /// <summary>The last answered question. Its reads, and all earlier ones, may be served when its index is applied.</summary>
    public ConfirmedReads ReadIndex { get; private set; }

    /// <summary>True while the answer to a question takes much longer than it should.</summary>
    public bool IsReadIndexOverdue =>
        questions is { IsUnderWay: true } && questionTicks > (2 * options.HeartbeatTicks) + (3 * RoundTripTicks);

    /// <summary>Registers a read on a follower or learner.</summary>
    /// <param name="nonce">A random number of this process. An answer that was meant for an earlier process must not count.</param>
    /// <returns>The number of the question that will confirm the read (<see cref="ReadIndex"/>).</returns>
    public ulong RequestReadIndex(ulong nonce)
    {
        questions ??= new ReadRounds(after: nonce >> 1);
        return Planted.Is(PlantedFault.ReadJoinsSentQuestion) && questions.IsUnderWay ? questions.Current : questions.Register();
    }

    private void BeginQuestion()
    {
        if (GathersReads || questions?.TryBegin(commitIndex) is not true) return;
        questionTicks = 0;
        SendQuestion();
    }

    /// <summary>Repeats a question without an answer. A message may be lost, or another node may lead by now.</summary>
    private void TickQuestion()
    {
        if (questions is { IsUnderWay: true } && ++questionTicks % options.HeartbeatTicks == 0) SendQuestion();
    }

    private void SendQuestion()
    {
        if (!IsLeaderHeard) return;
        Send(new Message
        {
            Kind = MessageKind.ReadIndex, From = id, To = leader, Term = term, Round = questions!.Current, AfterWrite = AfterHardState,
        });
    }

    private void TakeQuestion(Message question)
    {
        if (!followers.TryGetValue(question.From, out Progress? follower)) return;
        Rouse();

        // The question shows what an answer to a heartbeat would: its sender knew no later term after the reads had arrived.
        bool areQuorum = Majority.Count(configurations.Latest, node => node == id || node == question.From) == VoteResult.Won
            || (Planted.Is(PlantedFault.LearnerConfirmsRead) && configurations.Latest.IsLearner(question.From));
        if (areQuorum && HasCommittedInTerm) SendReadIndex(follower.Node, question.Round, commitIndex);
        else if (follower.Question?.Number != question.Round) follower.Question = (question.Round, reads.Register());
    }

    /// <summary>Answers the questions that waited for the round that was just confirmed.</summary>
    private void AnswerQuestions()
    {
        foreach (Progress follower in followers.Values)
        {
            if (follower.Question is not { } question || question.Round > reads.Current) continue;
            SendReadIndex(follower.Node, question.Number, reads.Index);
            follower.Question = null;
        }
    }

    private void SendReadIndex(NodeId to, ulong question, ulong index) =>
        Send(new Message { Kind = MessageKind.ReadIndexAnswer, From = id, To = to, Term = term, Round = question, Commit = index });

    private void TakeReadIndex(Message answer)
    {
        if (questions is not { IsUnderWay: true } || answer.Round != questions.Current) return;
        questions.End();
        ReadIndex = new ConfirmedReads(answer.Round, answer.Commit);
        toldCommit = answer.Commit;
        if (Planted.Is(PlantedFault.ReadIndexCommitsUnmatched)) Commit(Math.Min(toldCommit, log.LastIndex));
        CommitMatched(toldCommit);
    }
}
