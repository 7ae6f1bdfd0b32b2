using System.Collections.Concurrent;

namespace Gache.Replication;

/// <summary>Plain counters. The step's owner writes them, and they are read only on demand. They cost a request nothing.</summary>
public sealed class ReplicaCounters
{
    /// <summary>Commands that this node proposed as the leader.</summary>
    public long Proposals { get; internal set; }

    /// <summary>Commands on keys of several slots that this node carried out as the leader. A move of slots can part such keys.</summary>
    public long CommandsAcrossSlots { get; internal set; }

    /// <summary>The keys whose eviction this replica has proposed.</summary>
    public long EvictedKeys { get; internal set; }

    /// <summary>The same by the id of the keys' application, or 0 for ordinary keys.</summary>
    public ConcurrentDictionary<int, long> EvictedKeysByApplication { get; } = new();

    /// <summary>Entries applied.</summary>
    public long Applied { get; internal set; }

    /// <summary>Reads served, of both levels.</summary>
    public long Reads { get; internal set; }

    /// <summary>Rounds that confirmed reads.</summary>
    public long ReadRounds { get; internal set; }

    /// <summary>The number of reads that a lease has confirmed, without a round.</summary>
    public long LeasedReads { get; internal set; }

    /// <summary>The number of long reads that this member has run as a follower.</summary>
    public long LongReads { get; internal set; }

    /// <summary>Times that a commit of this leader has waited 5 ms or more for a follower that holds a lease.</summary>
    public long LeaseStalls { get; internal set; }

    /// <summary>Requests refused, of all kinds.</summary>
    public long Refusals { get; internal set; }

    /// <summary>Times this node was elected.</summary>
    public long ElectionsWon { get; internal set; }

    /// <summary>Times this node handed leadership over because it was slow.</summary>
    public long SlowLeaderHandovers { get; internal set; }

    /// <summary>Changes of the leader that this node saw.</summary>
    public long LeaderChanges { get; internal set; }

    /// <summary>Snapshots taken.</summary>
    public long SnapshotsTaken { get; internal set; }

    /// <summary>Snapshots sent to followers.</summary>
    public long SnapshotsSent { get; internal set; }

    /// <summary>Snapshots installed from a leader.</summary>
    public long SnapshotsInstalled { get; internal set; }

    /// <summary>Messages that arrived from peers.</summary>
    public long MessagesReceived { get; internal set; }

    /// <summary>Messages handed to the transport.</summary>
    public long MessagesSent { get; internal set; }

    /// <summary>Batches handed to the log.</summary>
    public long LogWrites { get; internal set; }

    /// <summary>The reads and commands that have waited for data on disk.</summary>
    public long DiskWaits { get; internal set; }
}
