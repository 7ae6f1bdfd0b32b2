using Gache.Log;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Past;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Replication.Requests;
using Gache.Replication.Transport;
using Gache.Replication.Waiting;
using Gache.Store;
using Gache.Store.Time;

namespace Gache.Replication.Node;

/// <summary>This node's part of a shard, as the HTTP layer sees it. Tests have one in memory.</summary>
/// <remarks>Each method that touches keys needs a <see cref="Permit"/>. So a path that forgets to ask for the right does not compile (P13).</remarks>
public interface IShard
{
    /// <summary>The current status of the replica. It is cheap to read.</summary>
    ReplicaStatus Status { get; }

    /// <summary>Returns the alarms that the status lacks. Each request reads the status, so that does not compute them.</summary>
    IEnumerable<Alarm> FindMoreAlarms() => [];

    /// <summary>The counters of the replica since the process started.</summary>
    ReplicaCounters Counters { get; }

    /// <summary>The counters of the log writer, or null while the node belongs to no shard.</summary>
    LogWriterCounters? LogCounters { get; }

    /// <summary>The durations of the stages of a write, or null while the node belongs to no shard.</summary>
    StageTimes? Stages { get; }

    /// <summary>The counters of the raft port, or null for a shard that no node can join.</summary>
    TransportCounters? Peers { get; }

    /// <summary>The blocking commands that wait at this node's replica; null while the node belongs to no shard.</summary>
    ItemWaits? ItemWaits { get; }

    /// <summary>The latest changes that the replica has applied; null while there is no replica.</summary>
    ChangeHistory? History { get; }

    /// <summary>Returns true if the queue would refuse a write of this size now. Any thread may ask before it reads a body.</summary>
    bool IsFullFor(long writeBytes);

    /// <summary>Call this before several requests, and dispose of the result before awaiting them; see <see cref="Replica.Gather"/>.</summary>
    Together Gather();

    /// <summary>Proposes a command. Completes when the command is applied or refused. Do not change the array after this call; key and value may still be read.</summary>
    /// <remarks>May complete inline on the thread that steps the replica. Code after the await must not block.</remarks>
    ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command);

    /// <summary>Proposes a command, unless the caller gives up before; see <see cref="Replica.WriteUnlessAbandonedAsync"/>.</summary>
    ValueTask<WriteAnswer> WriteUnlessAbandonedAsync(Permit permit, byte[] command, TermTicket ticket, CancellationToken abandoned);

    /// <summary>
    /// Proposes a pipeline, and waits for its outcome through a failover; see <see cref="Replica.WriteThroughFailoverAsync"/>.
    /// </summary>
    ValueTask WriteThroughFailoverAsync(Permit permit, KeyWrites writes);

    /// <summary>Runs commands on the store; see <see cref="Replica.RunAsync"/>.</summary>
    ValueTask RunAsync(Permit permit, StoreRequest request);

    /// <summary>
    /// Looks for the outcome of a forwarded request in the log; see <see cref="Replica.ExpectReceipt"/>. Null if it cannot.
    /// </summary>
    ReceiptWait? ExpectReceipt(ulong term, int parts);

    /// <summary>Looks for the outcome of a request that a node of another shard has sent; see <see cref="Replica.FindReceipt"/>.</summary>
    Receipt FindReceipt(in ForeignRequest request, out Task? later);

    /// <inheritdoc cref="Replica.CloseRequestAsync"/>
    Task<ulong> CloseRequestAsync(TermTicket ticket);

    /// <summary>Reads a key at a level. Dispose the answer after its value has been sent.</summary>
    ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadLevel level);

    /// <summary>Reads several keys at a level, on one state. Each has its answer when the task completes.</summary>
    ValueTask ReadAsync(Permit permit, KeyReads reads, ReadLevel level);

    /// <inheritdoc cref="Replica.WriteAsync(Permit, byte[], TimeSpan, TermTicket, CancellationToken)"/>
    ValueTask<WriteAnswer> WriteAsync(Permit permit, byte[] command, TimeSpan wait, TermTicket ticket, CancellationToken gone);

    /// <summary>Reads a key, and first waits for the revision and the condition that the terms name.</summary>
    ValueTask<ReadAnswer> ReadAsync(Permit permit, ReadOnlyMemory<byte> key, ReadTerms terms, CancellationToken gone);

    /// <summary>Runs a function on the latest state, with the promise of a linearizable read.</summary>
    Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, T> look);

    /// <summary>Runs a function on the latest state in the same way. It also gets the present, to compute times to live.</summary>
    Task<Inspected<T>> InspectLatestAsync<T>(Permit permit, Func<KeyValueStore, Moment, T> look, ReadLevel level);

    /// <summary>Runs a function on the state that is applied here, also at a follower (see <see cref="Replica.InspectAsync"/>). It also gets the store time, in milliseconds.</summary>
    /// <returns>The result, or the refusal that a stale read would get.</returns>
    Task<Inspected<T>> InspectOwnAsync<T>(Permit permit, Func<KeyValueStore, ulong, T> look);

    /// <inheritdoc cref="Replica.CountCopiesAsync"/>
    Task<EntryCopies?> CountCopiesAsync(ulong index);

    /// <summary>Returns a reader of the past; see <see cref="Replica.OpenPast"/>. Null while there is no replica.</summary>
    PastReader? OpenPast(Permit permit, PastMoment moment, ulong appliedIndex);

    /// <summary>Returns this node's report on its data folder, for a node that may found a shard. It is cheap.</summary>
    FolderReport Report();

    /// <summary>Agrees that another node founds a shard, if this node never heard of a shard and agreed to no other founding.</summary>
    /// <returns>This node's report on its folder, with its consent. Blocks while the consent is written.</returns>
    FolderReport Agree(FoundingConsent wanted);

    /// <summary>Allows an empty node with <c>--bootstrap manual</c> to create a cluster in the next seconds.</summary>
    /// <returns>The cluster, once the listed nodes vote. Before that, what they wait for.</returns>
    Task<InitAnswer> InitAsync(CancellationToken cancel);

    /// <summary>Adds a member, or changes a member's address.</summary>
    Task<JoinAnswer> JoinAsync(JoinRequest request);

    /// <summary>Removes a member for good; see <see cref="Replica.RemoveMemberAsync"/>.</summary>
    Task<MemberAnswer> RemoveMemberAsync(NodeId node, NodeId successor = default);

    /// <summary>Transfers leadership to another member; see <see cref="Replica.TransferLeadershipAsync"/>.</summary>
    Task<MemberAnswer> TransferLeadershipAsync(NodeId to);

    /// <summary>Holds the replacement of silent members for a time; see <see cref="Replica.HoldRepairsAsync"/>.</summary>
    Task<MemberAnswer> HoldRepairsAsync(TimeSpan time);

    /// <summary>States the number of voters; see <see cref="Replica.StateSizeAsync"/>.</summary>
    Task<MemberAnswer> StateSizeAsync(int voters);

    /// <summary>Lets the shard use all commands that this version knows; see <see cref="Replica.UpgradeAsync"/>.</summary>
    Task<LevelAnswer> UpgradeAsync();
}
