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
    private int questionTicks; // since the last answer, or since a question began while none was under way
    private ulong toldCommit; // by the leader of this term; the entries may still be on their way

    /// <summary>The last answered question. Its reads, and all earlier ones, may be served when its index is applied.</summary>
    public ConfirmedReads ReadIndex { get; private set; }

    /// <summary>True while the answer to a question takes much longer than it should.</summary>
    public bool IsReadIndexOverdue =>
        questions is { UnderWay: > 0 } && questionTicks > (2 * options.HeartbeatTicks) + (3 * RoundTripTicks);

    /// <summary>Registers a read on a follower or learner.</summary>
    /// <param name="nonce">A random number of this process. An answer that was meant for an earlier process must not count.</param>
    /// <returns>The number of the question that will confirm the read (<see cref="ReadIndex"/>).</returns>
    public ulong RequestReadIndex(ulong nonce)
    {
        questions ??= new ReadRounds(after: nonce >> 1);
        return Planted.Is(PlantedFault.ReadJoinsSentQuestion) && questions.UnderWay > 0 ? questions.Current : questions.Register();
    }

    private void BeginQuestion()
    {
        if (GathersReads || questions?.TryBegin(commitIndex) is not true) return;
        if (questions.UnderWay == 1) questionTicks = 0;
        SendQuestion(AsksForLease);
        AsksForLease = false;
    }

    /// <summary>Repeats the last question while answers are missing. A message may be lost, or another node may lead by now.</summary>
    private void TickQuestion()
    {
        if (questions is { UnderWay: > 0 } && ++questionTicks % options.HeartbeatTicks == 0) SendQuestion(isForLease: false);
    }

    private void SendQuestion(bool isForLease)
    {
        if (!IsLeaderHeard) return;
        Send(new Message
        {
            Kind = MessageKind.ReadIndex, From = id, To = leader, Term = term, Round = questions!.Current, AfterWrite = AfterHardState,
            IsForLease = isForLease,
        });
    }

    private void TakeQuestion(Message question)
    {
        if (!followers.TryGetValue(question.From, out Progress? follower)) return;
        Rouse();

        // The question shows what an answer to a heartbeat would: its sender knew no later term after the reads had arrived.
        bool areQuorum = Majority.Count(configurations.Latest, node => node == id || node == question.From) == VoteResult.Won
            || (Planted.Is(PlantedFault.LearnerConfirmsRead) && configurations.Latest.IsLearner(question.From));
        if (areQuorum && HasCommittedInTerm) SendReadIndex(follower, question, commitIndex);
        else Keep(follower.Questions, question);
    }

    /// <summary>Lets a question wait for the next round. A repeated one keeps its round.</summary>
    private void Keep(Queue<(Message Question, ulong Round)> waiting, Message question)
    {
        foreach ((Message known, _) in waiting)
            if (known.Round == question.Round) return;

        if (waiting.Count == MaxReadRounds) waiting.Dequeue(); // the answer to a later question stands for it (P10)
        waiting.Enqueue((question, reads.Register()));
    }

    /// <summary>Answers the questions that waited for a confirmed round. Later rounds may still be under way.</summary>
    private void AnswerQuestions(ConfirmedReads confirmed)
    {
        foreach (Progress follower in followers.Values)
        {
            while (follower.Questions.TryPeek(out (Message Question, ulong Round) first) && first.Round <= confirmed.Round)
                SendReadIndex(follower, follower.Questions.Dequeue().Question, confirmed.Index);
        }
    }

    private void SendReadIndex(Progress follower, Message question, ulong index)
    {
        ulong? floor = question.IsForLease ? GrantLease(follower) : null;
        Send(new Message
        {
            Kind = MessageKind.ReadIndexAnswer, From = id, To = follower.Node, Term = term, Round = question.Round, Commit = index,
            IsForLease = floor is not null, LogIndex = Planted.Is(PlantedFault.ReadIndexIsFloor) ? index : floor ?? 0,
        });
    }

    private void TakeReadIndex(Message answer)
    {
        if (questions is null || answer.Round <= questions.Confirmed || answer.Round > questions.Current) return;
        questions.Confirm(answer.Round);
        questionTicks = 0;
        ReadIndex = new ConfirmedReads(answer.Round, answer.Commit);
        toldCommit = Math.Max(toldCommit, answer.Commit);
        if (Planted.Is(PlantedFault.ReadIndexCommitsUnmatched)) Commit(Math.Min(toldCommit, log.LastIndex));
        CommitMatched(toldCommit);
    }
}
