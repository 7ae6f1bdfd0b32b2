using Gache.Primitives;
using Gache.Raft.Messages;
using Gache.Raft.Reads;

namespace Gache.Raft.Replication;

/// <summary>The way in which a leader sends entries to one follower.</summary>
internal enum ProgressState
{
    /// <summary>The leader does not know where the logs agree. It sends one message and waits for the answer.</summary>
    Probe,

    /// <summary>The logs agree up to <see cref="Progress.Match"/>. The leader sends ahead, within the window.</summary>
    Replicate,

    /// <summary>The follower needs entries that the log no longer has. The leader sends no entries until the follower has the snapshot.</summary>
    Snapshot,
}

/// <summary>The leader's knowledge about one follower: nextIndex and matchIndex (paper, figure 2), and what etcd added.</summary>
internal sealed class Progress(NodeId node, ulong next, InflightWindow inflight, RoundTrip roundTrip)
{
    public NodeId Node { get; } = node;

    /// <summary>The highest index that the follower has in stable storage, as it reported in this term.</summary>
    public ulong Match { get; set; }

    /// <summary>The next index to send.</summary>
    public ulong Next { get; set; } = next;

    public ProgressState State { get; private set; } = ProgressState.Probe;

    /// <summary>True while a probe has no answer. The leader sends no more entries until it has one.</summary>
    public bool IsProbeOut { get; set; }

    /// <summary>True while older entries are being read from disk for this follower.</summary>
    public bool IsFetching { get; set; }

    public InflightWindow Inflight { get; } = inflight;

    public RoundTrip RoundTrip { get; } = roundTrip;

    /// <summary>Ticks since the follower first denied entries that it had acknowledged. Null if it has not, or has accepted something since.</summary>
    public int? DenyingTicks { get; set; }

    /// <summary>True if the follower denied again after so long that no late or repeated message explains it. It lost data (P7).</summary>
    public bool HasDenied { get; set; }

    /// <summary>Ticks since the last message from this node. Starts below 0 while the leader rests, because that time does not count.</summary>
    public int SilentTicks { get; set; }

    /// <summary>True once the follower has sent anything to this leader.</summary>
    public bool HasAnswered { get; set; }

    /// <summary>How many ticks longer than usual the follower waits for a heartbeat if the leader asks for it. 0 until it has reported this.</summary>
    public int PatienceTicks { get; set; }

    /// <summary>The latest read round that the follower confirmed.</summary>
    public ulong ConfirmedRound { get; set; }

    /// <summary>The follower's questions for a read index, each with the read round that it waits for.</summary>
    public Queue<(Message Question, ulong Round)> Questions { get; } = new();

    /// <summary>Withholds leases from this follower after it has stalled commits.</summary>
    public LeaseBackOff BackOff { get; set; }

    /// <summary>True if the next answer to a heartbeat leads to a check for lost messages. Read rounds do not set this.</summary>
    public bool IsCheckDue { get; set; }

    /// <summary><see cref="Match"/> at the last such check. If it has not grown since, a message may be lost.</summary>
    public ulong MatchAtCheck { get; set; }

    /// <summary>The commit index that the follower learns from the last message to it.</summary>
    public ulong SentCommit { get; set; }

    public void BecomeProbe()
    {
        State = ProgressState.Probe;
        Next = Match + 1;
        IsProbeOut = false;
        Inflight.Clear();
    }

    public void BecomeReplicate()
    {
        State = ProgressState.Replicate;
        Next = Match + 1;
        IsProbeOut = false;
        Inflight.Clear();
    }

    /// <summary>In state <see cref="ProgressState.Snapshot"/>: any snapshot that is on its way holds at least this index.</summary>
    public ulong SnapshotFloor { get; private set; }

    public void BecomeSnapshot(ulong floor)
    {
        State = ProgressState.Snapshot;
        SnapshotFloor = floor;
        IsProbeOut = false;
        Inflight.Clear();
    }
}
