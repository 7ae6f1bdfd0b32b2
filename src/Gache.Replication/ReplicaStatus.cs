using System.Collections.Immutable;
using Gache.Primitives;
using Gache.Replication.Health;
using Gache.Store;

namespace Gache.Replication;

/// <summary>The role of a replica in its shard.</summary>
public enum ReplicaRole
{
    /// <summary>Belongs to no shard: it waits to join one, or may not found one.</summary>
    Outside,

    /// <summary>Receives entries, and does not vote.</summary>
    Learner,

    /// <summary>Follows the leader, and votes.</summary>
    Follower,

    /// <summary>Asks the other voters for their votes.</summary>
    Candidate,

    /// <summary>Leads the shard.</summary>
    Leader,
}

/// <summary>A member of the shard, as this replica sees it.</summary>
/// <param name="Node">The member's id.</param>
/// <param name="RaftAddress">The member's raft address.</param>
/// <param name="ApiAddress">The member's API address.</param>
/// <param name="Role"><c>leader</c>, <c>voter</c> or <c>learner</c>.</param>
/// <param name="LagEntries">How many entries the member is behind. The leader knows this of every member, other replicas only of themselves. Null if
/// unknown.</param>
/// <param name="IsReachable">True if the member was heard within an election timeout. The leader knows this of every member, other replicas only of
/// the leader, and of members that it has not heard for a second.
/// While nobody leads, it is false for members without a connection. Null if unknown.</param>
public sealed record MemberStatus(NodeId Node, string RaftAddress, string ApiAddress, string Role, ulong? LagEntries, bool? IsReachable)
{
    /// <summary>True if the member has a vote. The leader has one, too.</summary>
    public bool IsVoter => Role != "learner";

    /// <summary>True if the leader has not heard the member for a minute. Only the leader knows this.</summary>
    public bool IsMissing { get; init; }

    /// <summary>The member's zone: the one that it was given, or else the host of its raft address.</summary>
    public string Zone { get; init; } = "";

    /// <summary>True for a learner that gets a vote only when the shard needs it.</summary>
    public bool IsSpare { get; init; }

    /// <summary>True if the member is silent and has no vote, as a replaced machine until it is dropped.</summary>
    public bool IsGone { get; init; }

    /// <summary>The <c>--priority</c> that the member told when it dialled this one; the default before that.</summary>
    public int Priority { get; init; } = Transport.PeerIdentity.DefaultPriority;

    /// <summary>Why this node could not connect to the member, if nobody leads and the member is not reachable. Null if that is not known.</summary>
    public string? Fault { get; init; }

    /// <summary>The latest feature level that the member's program knows. Null if the member has not dialled this one since this process began.</summary>
    public uint? FeatureLevel { get; init; }

    /// <summary>The options that the member told when it dialled this one; none before that.</summary>
    public Transport.SharedOptions Options { get; init; } = Transport.SharedOptions.None;
}

/// <summary>How far a committed entry has spread, as the leader knows it.</summary>
/// <param name="Index">The entry.</param>
/// <param name="Synced">The number of reachable followers that have it in stable storage.</param>
/// <param name="Followers">The number of all followers, with the learners.</param>
public readonly record struct EntryCopies(ulong Index, int Synced, int Followers);

/// <summary>The status of a replica, for <c>/cluster</c>, <c>/readyz</c> and <c>/metrics</c>. It is immutable; <see cref="Replica.Status"/> says when
/// it is replaced.</summary>
public sealed record ReplicaStatus
{
    /// <summary>Returns the status of a node that belongs to no shard.</summary>
    /// <param name="node">The node's id.</param>
    /// <param name="why">Why the node serves no requests.</param>
    /// <param name="maxStoreBytes">The limit on the store's memory, in bytes.</param>
    public static ReplicaStatus Outside(NodeId node, string why, long maxStoreBytes) => new()
    {
        Node = node, Shard = default, Cluster = default, Role = ReplicaRole.Outside, Term = 0, Leader = default, LeaderApi = null, IsLeaderHeard = false,
        Members = [], FirstIndex = 1, LastIndex = 0, DurableIndex = 0, CommitIndex = 0, AppliedIndex = 0, SnapshotIndex = 0,
        ShardCommitIndex = 0, ShardCommitIndexSecondAgo = null, HasCaughtUp = false, IsLoading = false,
        Revision = 0, KeyCount = 0,
        StoreBytes = 0, MaxStoreBytes = maxStoreBytes, MaxMemoryBytes = maxStoreBytes, QueuedRequests = 0,
        Alarms = [new Alarm(AlarmCode.NoShard, why)], MayServe = false, HasRoomForSlots = false,
    };

    /// <summary>True if there is room for slots of other shards. A tenth of the memory, a tenth of the answers kept for repeats, and the disk's
    /// reserve are left to the clients of the slots that are here.</summary>
    public required bool HasRoomForSlots { get; init; }

    /// <summary>True if the store has almost reached a limit, which then needs to know the client of each write.</summary>
    public bool IsAtLimit { get; init; }

    /// <summary>The node's id.</summary>
    public required NodeId Node { get; init; }

    /// <summary>The node's shard, or none.</summary>
    public required ShardId Shard { get; init; }

    /// <summary>The node's cluster, or none.</summary>
    public required ClusterId Cluster { get; init; }

    /// <summary>The replica's role in its shard.</summary>
    public required ReplicaRole Role { get; init; }

    /// <summary>The current term.</summary>
    public required ulong Term { get; init; }

    /// <summary>The leader that is known in this term, or none.</summary>
    public required NodeId Leader { get; init; }

    /// <summary>The leader's API address, or null.</summary>
    public required string? LeaderApi { get; init; }

    /// <summary>True if the leader was heard within one election timeout. For the leader itself: true if a quorum was heard.</summary>
    public required bool IsLeaderHeard { get; init; }

    /// <summary>True if <see cref="IsLeaderHeard"/> has been false for a second. An election usually takes less.</summary>
    public bool IsLeaderless { get; init; }

    /// <summary>The leader's own view of its work. It means nothing unless <see cref="IsLeaderHeard"/>.</summary>
    public LeaderCondition LeaderCondition { get; init; }

    /// <summary>True if this replica has applied nothing for two seconds, although entries wait.</summary>
    public bool IsStalled { get; init; }

    /// <summary>The members in the current configuration.</summary>
    public required IReadOnlyList<MemberStatus> Members { get; init; }

    /// <summary>The number of voters that repairs keep.</summary>
    public int Size { get; init; }

    /// <summary>True if an operator has ever removed a member of the shard.</summary>
    public bool HasRemovals { get; init; }

    /// <summary>The reason why this new member has no place in its shard yet; null once it has a vote or is a spare (P17).</summary>
    public string? Unplaced { get; init; }

    /// <summary>True once the node was told to stop. It may still serve.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>How many more machines of the shard may fail before it stops; 0 without a leader.</summary>
    public int FailuresTolerated { get; init; }

    /// <summary>The time for which an operator still holds repairs.</summary>
    public TimeSpan MaintenanceLeft { get; init; }

    /// <summary>This node among <see cref="Members"/>; null if it is no member.</summary>
    public MemberStatus? Own => Members.FirstOrDefault(member => member.Node == Node);

    /// <summary>The latest members that were dropped for their silence, and that no operator has removed since.</summary>
    public ImmutableArray<NodeId> Dropped { get; init; } = [];

    /// <summary>The first index in the log.</summary>
    public required ulong FirstIndex { get; init; }

    /// <summary>The last index in the log.</summary>
    public required ulong LastIndex { get; init; }

    /// <summary>
    /// The term of the last entry in the log. If two logs of one shard are compared, the one with the later term has more. If the terms are equal,
    /// the one with the higher index has more.
    /// </summary>
    public ulong LastTerm { get; init; }

    /// <summary>The last index that is in stable storage here.</summary>
    public required ulong DurableIndex { get; init; }

    /// <summary>The commit index that this replica knows.</summary>
    public required ulong CommitIndex { get; init; }

    /// <summary>The term of the entry at <see cref="CommitIndex"/>, or 0 if the log does not have it.</summary>
    public ulong CommitTerm { get; init; }

    /// <summary>The last index applied here.</summary>
    public required ulong AppliedIndex { get; init; }

    /// <summary>The highest index that the shard has committed, as far as this replica knows. It may not yet be in the log here, or not be applied.</summary>
    public required ulong ShardCommitIndex { get; init; }

    /// <summary>The value of <see cref="ShardCommitIndex"/> a second ago. Null in the first second after this process heard of a commit index.</summary>
    public required ulong? ShardCommitIndexSecondAgo { get; init; }

    /// <summary>True once this process has applied everything that its shard had committed when the process first heard of it.</summary>
    public required bool HasCaughtUp { get; init; }

    /// <summary>The memory of the search indexes, in bytes; 0 only if there are none.</summary>
    public long IndexBytes { get; init; }

    /// <summary>The prefixes of the keys that the search indexes take.</summary>
    public IReadOnlyDictionary<Store.Scope, byte[][]> IndexedPrefixes { get; init; } = Store.Changes.DerivedIndexes.NoPrefixes;

    /// <summary>The size of all data, in bytes. It exceeds <see cref="StoreBytes"/> only below feature level 11.</summary>
    public long DataBytes { get; init; }

    /// <summary>The figures of memory and disk.</summary>
    public PagingStatus Paging { get; init; }

    /// <summary>The memory of the store, in bytes: <c>--max-memory</c>.</summary>
    public long MaxMemoryBytes { get; init; }

    /// <summary>The present limit of the search indexes, in bytes. It falls when other data grows.</summary>
    public long MaxIndexBytes { get; init; }

    /// <summary>True while the search indexes are built after a start or a loaded snapshot.</summary>
    public bool IsRebuildingIndexes { get; init; }

    /// <summary>True if this follower or learner would answer a read at <see cref="Reads.ReadLevel.LinearizableAtAnyMember"/>.</summary>
    public bool AnswersReadsAsFollower { get; init; }

    /// <summary>True while this follower runs long reads, and shortly after. It then leaves all other reads to its leader.</summary>
    public bool IsLent { get; init; }

    /// <summary>The API addresses of the members that may run this leader's long reads, the best first. Empty at other members.</summary>
    public IReadOnlyList<string> Readers { get; init; } = [];

    /// <summary>True if a long read would find a follower, as far as this member knows.</summary>
    public bool HasReader => Role == ReplicaRole.Leader ? Readers.Count > 0 : IsLeaderHeard;

    /// <summary>True while this replica runs, receives or applies a large command, and its shard has a leader.</summary>
    public bool IsStopped { get; init; }

    /// <summary>The time from proposal to commit of the quickest recent batch; zero if this node has never led.</summary>
    public TimeSpan CommitTime { get; init; }

    /// <summary>The time of the quickest read round; zero if there was none.</summary>
    public TimeSpan ReadRoundTime { get; init; }

    /// <summary>True while a snapshot from the leader is replacing the store.</summary>
    public required bool IsLoading { get; init; }

    /// <summary>The index of the last snapshot.</summary>
    public required ulong SnapshotIndex { get; init; }

    /// <summary>The store's revision.</summary>
    public required ulong Revision { get; init; }

    /// <summary>True if this replica neither votes nor serves. It lost data, and waits for the others to replace it (P7), or there is a
    /// <see cref="Conflict"/>.</summary>
    public bool IsSilent { get; init; }

    /// <summary>
    /// The reason why this replica takes no part: it has acknowledged writes that its shard lacks. Null if it takes part.
    /// </summary>
    public string? Conflict { get; init; }

    /// <summary>The number of files in the data folder that were found damaged since the process began.</summary>
    public int DamagedFiles { get; init; }

    /// <summary>The number of keys in all databases, without gache's own.</summary>
    public required long KeyCount { get; init; }

    /// <summary>The expired keys that this replica has removed since it loaded its data.</summary>
    public long ExpiredKeys { get; init; }

    /// <summary>The part of <see cref="ExpiredKeys"/> of each application; null for none. It goes on counting.</summary>
    public IReadOnlyDictionary<Scope, long>? ExpiredKeysByApplication { get; init; }

    /// <summary>The highest <see cref="StoreBytes"/> of any status of this replica.</summary>
    public long PeakStoreBytes { get; init; }

    /// <summary>The sizes of the databases that have keys.</summary>
    public IReadOnlyList<Store.Scans.DatabaseSize> Databases { get; init; } = [];

    /// <summary>The sizes of the applications that have keys, by their ids.</summary>
    public IReadOnlyDictionary<int, Store.Scans.ApplicationSize> Applications { get; init; } = Store.Scans.ApplicationSize.None;

    /// <summary>The feature level of the shard, as far as this replica has applied its log. It says which commands may be used.</summary>
    public uint FeatureLevel { get; init; }

    /// <summary>The number of answers that are kept for repeated writes.</summary>
    public long KeptAnswers { get; init; }

    /// <summary>The limit of <see cref="KeptAnswers"/> that is in force.</summary>
    public long MaxKeptAnswers { get; init; }

    /// <summary>The highest epoch of the slots that are served here.</summary>
    public ulong SlotEpoch { get; init; } = 1;

    /// <summary>The size that counts against <see cref="MaxStoreBytes"/>, in bytes.</summary>
    public required long StoreBytes { get; init; }

    /// <summary>The limit of the data, in bytes. It is an estimate if only the disk bounds the data.</summary>
    public required long MaxStoreBytes { get; init; }

    /// <summary>The free disk space at the data folder when it was last checked, in bytes.</summary>
    public long FreeDiskBytes { get; init; }

    /// <summary>The earliest moment that this replica can give, in milliseconds since 1970; 0 if it can give none.</summary>
    public ulong EarliestDate { get; init; }

    /// <summary>False if the replica keeps only the log that a start needs.</summary>
    public bool KeepsPast { get; init; }

    /// <summary>The size of the files that are kept only for that, in bytes.</summary>
    public long PastBytes { get; init; }

    /// <summary>True if the shard has dated moments before <see cref="EarliestDate"/>.</summary>
    public bool IsPastCut { get; init; }

    /// <summary>The number of queued requests.</summary>
    public required int QueuedRequests { get; init; }

    /// <summary>The number of requests that wait for a key to meet their condition, or for a revision.</summary>
    public int WaitingRequests { get; init; }

    /// <summary>
    /// The reasons why the node does not serve, and other problems that an operator should know. Empty if there are none.
    /// </summary>
    public required IReadOnlyList<Alarm> Alarms { get; init; }

    /// <summary>False while the node may not answer any key request. <see cref="Alarms"/> says why.</summary>
    public required bool MayServe { get; init; }

    /// <summary>Returns true if one of <see cref="Alarms"/> has this code.</summary>
    public bool Has(AlarmCode code) => Alarms.Any(alarm => alarm.Code == code);
}

/// <summary>Says how much data a replica has in memory and on disk, and how often that has made requests wait.</summary>
/// <param name="ResidentBytes">The memory that the store uses.</param>
/// <param name="PinnedBytes">The part of it that cannot go to disk.</param>
/// <param name="OverflowBytes">The data that the options let go to disk, wherever it is now.</param>
/// <param name="ColdBytes">The data that is only on disk.</param>
/// <param name="FileBytes">The size of the scratch files.</param>
/// <param name="DiskReads">The number of reads from those files.</param>
/// <param name="DiskWaits">The number of commands that have waited for such a read.</param>
/// <param name="HitRatio">The share of the recent commands that have not waited, from 0 to 1.</param>
public readonly record struct PagingStatus(
    long ResidentBytes, long PinnedBytes, long OverflowBytes, long ColdBytes, long FileBytes, long DiskReads, long DiskWaits,
    double HitRatio);
