using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft;
using Gache.Replication.Clocks;
using Gache.Replication.Membership;
using Gache.Replication.Proposals;
using Gache.Replication.Transport;
using Gache.Store;
using Microsoft.Extensions.Logging;

namespace Gache.Replication;

/// <summary>The parts of a replica. Everything that touches the outside world is passed in.</summary>
public sealed record ReplicaParts
{
    /// <summary>This node's identity in its shard.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The consensus core, started from what the log recovered.</summary>
    public required RaftCore Core { get; init; }

    /// <summary>The log, for reads only. Writes go through <see cref="Submit"/>.</summary>
    public required WriteAheadLog Log { get; init; }

    /// <summary>Passes a write to the log and wakes the log writer, which answers with <see cref="Replica.LogCompleted"/>.</summary>
    public required Action<LogWrite> Submit { get; init; }

    /// <summary>The store, loaded from the snapshot that the core starts from.</summary>
    public required KeyValueStore Store { get; init; }

    /// <summary>The folder that holds the snapshots.</summary>
    public required SnapshotFolder Snapshots { get; init; }

    /// <summary>The length in bytes of the snapshot that the store was loaded from, or 0 without one. The next snapshot is expected to be as long.</summary>
    public required long SnapshotBytes { get; init; }

    /// <summary>Damage that the start worked around. The next snapshot repairs it.</summary>
    public IReadOnlyList<LogDamage> Damages { get; init; } = [];

    /// <summary>The transport to the other members.</summary>
    public required ITransport Transport { get; init; }

    /// <summary>Runs work that waits for the disk.</summary>
    public required IBackground Background { get; init; }

    /// <summary>Runs the reads and writes of scratch files, many at once. Null lets <see cref="Background"/> do that.</summary>
    public Action<Action>? RunDiskWork { get; init; }

    /// <summary>Monotonic time, for the store's clock and for measurements.</summary>
    public required TimeProvider Time { get; init; }

    /// <summary>Creates the file for the older part of the history of changes. If null, the whole history stays in memory.</summary>
    public Func<IFile>? CreateHistoryFile { get; init; }

    /// <summary>Decides when the next batch is proposed. Nothing waits if no log writer uses it.</summary>
    internal Pacer Pacer { get; init; } = new();

    /// <summary>Returns the free bytes on the data folder's disk.</summary>
    public required Func<long> FreeDiskBytes { get; init; }

    /// <summary>The logger for this replica's events.</summary>
    public required ILogger Logger { get; init; }

    /// <summary>Limits and times.</summary>
    public required ReplicaOptions Options { get; init; }

    /// <summary>Runs an action on another thread. One use: after many rounds of the step, another thread takes over, because the owner has a request of its own.</summary>
    public Action<Action> HandOver { get; init; } = static run => ThreadPool.UnsafeQueueUserWorkItem(static r => r(), run, preferLocal: false);

    /// <summary>Runs an action that may take seconds, on a thread of its own. Null lets <see cref="HandOver"/> do that.</summary>
    public Action<Action>? RunLong { get; init; }

    /// <summary>Records durably that this member lost data and must stay silent (P7). The argument is the term in which the member was told so.</summary>
    public Action<ulong> RememberMute { get; init; } = static _ => { };

    /// <summary>Records durably that this member has acknowledged writes that its shard continues without.</summary>
    public Action<NodeId, ulong> RememberConflict { get; init; } = static (_, _) => { };

    /// <summary>The term in which this member was told to stay silent, or 0 if it was not.</summary>
    public ulong MuteSinceTerm { get; init; }

    /// <summary>Why this member started without its data, without a full stop at the end. Null if it has its data. If set, the member is silent from
    /// the start.</summary>
    public string? SilentBecause { get; init; }

    /// <summary>Records durably who belongs to the shard, for a start that cannot read the log. Called on the background thread.</summary>
    internal Action<KnownMembers> RememberMembers { get; init; } = static _ => { };

    /// <summary>
    /// Records durably that the shard has had two voters. It serves nothing before that. Null if the shard need not wait.
    /// Called on the background thread.
    /// </summary>
    internal Action? EndWaitForSecondVoter { get; init; }

    /// <summary>The store time that an earlier process of this member has saved; null if there is none.</summary>
    public ClockNote? Clock { get; init; }

    /// <summary>Saves the store time durably, for <see cref="Clock"/>. Called on the background thread.</summary>
    public Action<ClockNote> RememberClock { get; init; } = static _ => { };

    /// <summary>Records durably that the shard took over slots of a lost shard. Called on the background thread, and perhaps again after a restart.</summary>
    public Action<ShardId> RememberAdopted { get; init; } = static _ => { };

    /// <summary>Returns a file of this node that is missing, or null if all are there. Called in the step, every half second and after every 8 MiB
    /// written.</summary>
    public Func<string?> FindMissingFile { get; init; } = static () => null;

    /// <summary>Called when the role, term, leader or slots changed, so that others can be told soon. It runs in the step: it must not block or call
    /// the replica.</summary>
    public Action Changed { get; init; } = static () => { };

    /// <summary>Ends the node, or restarts it as another member. Called once, from the step.</summary>
    public required Action<NodeEnd> End { get; init; }
}
