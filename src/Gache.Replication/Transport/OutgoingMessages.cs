using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Messages;
using Gache.Replication.Clocks;
using Gache.Replication.Health;
using Gache.Replication.Membership;
using Gache.Replication.Space;

namespace Gache.Replication.Transport;

/// <summary>The outgoing messages of the core. Messages that imply something durable wait here for the log (P2).</summary>
internal sealed class OutgoingMessages(ITransport transport, ReplicaCounters counters, StoreClock clock)
{
    /// <summary>The most messages that may wait while the disk hangs (P10). A leader keeps asking, and Raft repairs what is not answered.</summary>
    internal const int MaxWaiting = 4_096;

    private readonly Queue<Message> waiting = new();
    private readonly Dictionary<NodeId, CoreMessage> lastBeats = []; // the last heartbeat to each peer, or the last answer to one

    /// <summary>The store time that a leader's messages carry.</summary>
    public ulong StoreTimeMilliseconds { get; set; }

    /// <summary>The shard's commit index that a leader's messages carry; 0 until the leader has committed an entry in its term.</summary>
    public ulong ShardCommitIndex { get; set; }

    /// <summary>The condition that a leader's heartbeats carry.</summary>
    public LeaderCondition Condition { get; set; }

    /// <summary>The space that a leader's heartbeats carry.</summary>
    public ShardSpace Space { get; set; }

    /// <summary>The attendance that a leader's heartbeats carry.</summary>
    public Attendance Attendance { get; set; }

    /// <inheritdoc cref="CoreMessage.CanReleaseVoter"/>
    public bool CanReleaseVoter { get; set; }

    /// <inheritdoc cref="CoreMessage.MemberCondition"/>
    public MemberCondition MemberCondition { get; set; }

    /// <summary>The report that a follower's answers carry.</summary>
    public MemberReport Report { get; set; }

    public void Add(Message message, ulong durableWrite)
    {
        if (message.AfterWrite <= durableWrite) Send(message);
        else if (waiting.Count < MaxWaiting) waiting.Enqueue(message);
    }

    /// <summary>
    /// Sends the messages that waited for writes up to <paramref name="durableWrite"/>. If there are several acceptances, sends only the last,
    /// because it implies the others.
    /// </summary>
    /// <remarks>Drops messages of an earlier term. They describe a log that a write in the same sync may have replaced.</remarks>
    public void Release(ulong durableWrite, ulong term)
    {
        Message? acceptance = null;
        while (waiting.TryPeek(out Message? message) && message.AfterWrite <= durableWrite)
        {
            waiting.Dequeue();
            if (message.Term < term) continue;
            if (acceptance is not null && !Supersedes(message, acceptance)) Send(acceptance);
            acceptance = null;
            if (message.Kind == MessageKind.AppendAnswer && !message.IsRejected) acceptance = message;
            else Send(message);
        }

        if (acceptance is not null) Send(acceptance);
    }

    /// <summary>Sends the last heartbeats, or the last answer to one, once more. A network might do the same, so that is safe.</summary>
    /// <remarks>A step that waits for the disk cannot run the core. This keeps the other members from beginning an election.</remarks>
    public void RepeatBeats(RaftCore core)
    {
        foreach ((NodeId peer, CoreMessage beat) in lastBeats)
        {
            bool isOfRole = beat.Message.Kind == MessageKind.Heartbeat ? core.Role == Role.Leader : peer == core.Leader;
            if (isOfRole && beat.Message.Term == core.Term && core.Configuration.Find(peer) is not null) transport.Send(beat);
            else lastBeats.Remove(peer);
        }
    }

    public void Clear()
    {
        waiting.Clear();
        lastBeats.Clear();
    }

    private static bool Supersedes(Message later, Message earlier) =>
        later.Kind == MessageKind.AppendAnswer && !later.IsRejected && later.To == earlier.To && later.Term == earlier.Term
        && later.LogIndex >= earlier.LogIndex;

    private void Send(Message message)
    {
        counters.MessagesSent++;
        bool isAnswer = message.Kind is MessageKind.AppendAnswer or MessageKind.HeartbeatAnswer;
        bool isFromLeader = message.Kind is MessageKind.Append or MessageKind.Heartbeat or MessageKind.ReadIndexAnswer;
        var sent = new CoreMessage
        {
            To = message.To, Message = message,
            StoreTimeMilliseconds = isFromLeader ? StoreTimeMilliseconds : 0,
            Date = message.Kind == MessageKind.ReadIndexAnswer ? clock.Date : 0,
            ShardCommitIndex = isFromLeader ? ShardCommitIndex : 0,
            Condition = message.Kind == MessageKind.Heartbeat ? Condition : default,
            Space = message.Kind == MessageKind.Heartbeat ? Space : default,
            Attendance = message.Kind == MessageKind.Heartbeat ? Attendance : default,
            CanReleaseVoter = message.Kind == MessageKind.Heartbeat && CanReleaseVoter,
            MemberCondition = message.Kind == MessageKind.HeartbeatAnswer ? MemberCondition : default,
            Report = isAnswer ? Report : default,
            Clock = message.Kind == MessageKind.VoteAnswer ? clock.Report : default,
        };
        if (message.Kind is MessageKind.Heartbeat or MessageKind.HeartbeatAnswer) lastBeats[message.To] = sent;
        transport.Send(sent);
    }
}
