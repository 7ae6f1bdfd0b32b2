using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Store.Eviction;
using Microsoft.Extensions.Logging;

namespace Gache.Replication;

/// <summary>The log lines of a replica and its node. The number of an event never changes.</summary>
internal static partial class Events
{
    [LoggerMessage(EventId = 103, Level = LogLevel.Information,
        Message = "elected leader: term {Term}, {Votes} of {Voters} votes, last log index {LastIndex}")]
    public static partial void ElectedLeader(this ILogger log, ulong term, int votes, int voters, ulong lastIndex);

    [LoggerMessage(EventId = 104, Level = LogLevel.Information,
        Message = "lost leadership of term {OldTerm}; the current term is {Term}. "
            + "If the two are equal, this node has stepped down, for example because it cannot reach a majority")]
    public static partial void LostLeadership(this ILogger log, ulong oldTerm, ulong term);

    [LoggerMessage(EventId = 105, Level = LogLevel.Information, Message = "follows leader {Leader} in term {Term}")]
    public static partial void FollowsLeader(this ILogger log, NodeId leader, ulong term);

    [LoggerMessage(EventId = 106, Level = LogLevel.Information, Message = "configuration at index {Index}: {Configuration}")]
    public static partial void ConfigurationChanged(this ILogger log, Configuration configuration, ulong index);

    [LoggerMessage(EventId = 107, Level = LogLevel.Information, Message = "learner {Learner} has caught up and becomes a voter")]
    public static partial void Promotes(this ILogger log, NodeId learner);

    [LoggerMessage(EventId = 170, Level = LogLevel.Information, Message = "repair: {Reason}")]
    public static partial void Repairs(this ILogger log, string reason);

    [LoggerMessage(EventId = 185, Level = LogLevel.Information, Message = "voters: {Reason}")]
    public static partial void ChangesVoters(this ILogger log, string reason);

    [LoggerMessage(EventId = 186, Level = LogLevel.Warning,
        Message = "--voters {Option} has no effect, because the shard is already configured for {Size} voters. "
            + "Correct the option, or change the number with gache cluster voters. The length of --join may be the option's default")]
    public static partial void StoredSizeWins(this ILogger log, int option, int size);

    [LoggerMessage(EventId = 187, Level = LogLevel.Information, Message = "transferring leadership to {Heir} at "
        + "{Address}, because {Reason}")]
    public static partial void HandsLeadOver(this ILogger log, NodeId heir, string address, string reason);

    [LoggerMessage(EventId = 160, Level = LogLevel.Warning, Message = "this node leads, but {Condition}")]
    public static partial void CommitsNothing(this ILogger log, string condition);

    [LoggerMessage(EventId = 146, Level = LogLevel.Information,
        Message = "the shard rises to feature level {Level}. Its members cannot be downgraded to a version that lacks this level")]
    public static partial void SwitchesLevel(this ILogger log, uint level);

    [LoggerMessage(EventId = 111, Level = LogLevel.Error, Message = "member {Member} and this node have different states at index {Index}")]
    public static partial void StatesDiffer(this ILogger log, NodeId member, ulong index);

    [LoggerMessage(EventId = 113, Level = LogLevel.Critical, Message = "the node cannot continue")]
    public static partial void NodeFails(this ILogger log, Exception failure);

    [LoggerMessage(EventId = 114, Level = LogLevel.Information, Message = "an operator is removing member {Member}")]
    public static partial void Removes(this ILogger log, NodeId member);

    [LoggerMessage(EventId = 120, Level = LogLevel.Information, Message = "snapshot at index {Index} is on disk: {Keys} keys, {Bytes} bytes")]
    public static partial void SnapshotTaken(this ILogger log, ulong index, long keys, long bytes);

    [LoggerMessage(EventId = 121, Level = LogLevel.Warning, Message = "abandoned the snapshot at index {Index}: {Why}")]
    public static partial void SnapshotGivenUp(this ILogger log, ulong index, string why);

    [LoggerMessage(EventId = 122, Level = LogLevel.Information, Message = "sending the snapshot at index {Index}, {Bytes} bytes, to {Follower}")]
    public static partial void SendsSnapshot(this ILogger log, ulong index, long bytes, NodeId follower);

    [LoggerMessage(EventId = 123, Level = LogLevel.Information, Message = "installed the leader's snapshot at index {Index}: {Keys} keys")]
    public static partial void SnapshotInstalled(this ILogger log, ulong index, long keys);

    [LoggerMessage(EventId = 125, Level = LogLevel.Warning,
        Message = "this node is lagging, and its disk has too little space for the leader's snapshot at index {Index}. "
            + "The snapshot needs {Bytes} bytes, but only {Free} are free")]
    public static partial void NoRoomForSnapshot(this ILogger log, ulong index, long bytes, long free);

    [LoggerMessage(EventId = 130, Level = LogLevel.Information, Message = "created shard {Shard} of cluster {Cluster} as node {Node}")]
    public static partial void Founded(this ILogger log, ShardId shard, ClusterId cluster, NodeId node);

    [LoggerMessage(EventId = 131, Level = LogLevel.Information,
        Message = "joined shard {Shard} of cluster {Cluster} as node {Node}; this node becomes a voter when {When}")]
    public static partial void Joined(this ILogger log, ShardId shard, ClusterId cluster, NodeId node, string when);

    [LoggerMessage(EventId = 132, Message = "{How}")]
    public static partial void StillJoining(this ILogger log, LogLevel level, string how);

    [LoggerMessage(EventId = 134, Level = LogLevel.Warning,
        Message = "{Why}. This node keeps its old data in {Folder} and rejoins with an empty state")]
    public static partial void BeginsAnew(this ILogger log, string why, string folder);

    [LoggerMessage(EventId = 135, Level = LogLevel.Warning, Message = "{File}: removed {Bytes} bytes at offset {Offset}. They were never fsynced, so they were never acknowledged")]
    public static partial void TailCut(this ILogger log, string file, long offset, long bytes);

    [LoggerMessage(EventId = 136, Level = LogLevel.Information,
        Message = "this node has agreed that node {Founder} at {Address} will create shard {Shard}. "
            + "This node will refuse any other request to create a shard")]
    public static partial void Agreed(this ILogger log, NodeId founder, string address, ShardId shard);

    [LoggerMessage(EventId = 138, Level = LogLevel.Warning,
        Message = "--raft-join lists nodes of other shards. This node belongs to shard {Shard}, and ignores them: {Strangers}")]
    public static partial void StrangersListed(this ILogger log, ShardId shard, string strangers);

    [LoggerMessage(EventId = 139, Level = LogLevel.Warning,
        Message = "cannot use the watch history file, so this node keeps the watch history in memory: {Why}")]
    public static partial void HistoryFileFailed(this ILogger log, string why);

    [LoggerMessage(EventId = 124, Level = LogLevel.Warning, Message = "sending the snapshot at index {Index} to {Follower}, although no majority confirmed its checksum. Without this snapshot the shard cannot commit")]
    public static partial void SendsUnconfirmed(this ILogger log, ulong index, NodeId follower);

    [LoggerMessage(EventId = 200, Level = LogLevel.Information,
        Message = "the data exceeds --max-memory {Limit}, so the keys and items that are least used go to disk")]
    public static partial void ExceedsMemory(this ILogger log, string limit);

    [LoggerMessage(EventId = 202, Level = LogLevel.Information,
        Message = "the data is at its limit of {Limit}, so the least used part goes to disk to make space for the reserve. "
            + "The limit stays. To let the data grow, use --overflow")]
    public static partial void ReserveGoesToDisk(this ILogger log, string limit);

    [LoggerMessage(EventId = 201, Level = LogLevel.Warning,
        Message = "the data exceeds --max-memory {Limit}, but the data directory is in memory (tmpfs), so data that goes there frees "
            + "none. Move the directory to a disk, or remove --overflow and --max-data")]
    public static partial void ExceedsMemoryWithoutDisk(this ILogger log, string limit);

    [LoggerMessage(EventId = 191, Level = LogLevel.Information,
        Message = "the store has reached 80 % of --max-memory, so the least recently used keys that match --evict {Keys} are evicted")]
    public static partial void Evicts(this ILogger log, CacheKeys keys);

    [LoggerMessage(EventId = 199, Level = LogLevel.Information,
        Message = "the application {Name} has reached 90 % of its quota, so its least recently used keys that match {Keys} are evicted")]
    public static partial void EvictsForQuota(this ILogger log, string? name, CacheKeys keys);

    [LoggerMessage(EventId = 193, Level = LogLevel.Information,
        Message = "{Deletion} began at {Date}. To get this shard's keys back: gache import --as-of {Place}{Selection} --at {Address}")]
    public static partial void DeletionBegan(
        this ILogger log, string deletion, string date, string place, string selection, string address);

    [LoggerMessage(EventId = 194, Level = LogLevel.Warning, Message = "this node cannot maintain its history files (--keep-log): {Why}")]
    public static partial void PastFailed(this ILogger log, string why);

    [LoggerMessage(EventId = 197, Level = LogLevel.Information, Message = "building the search indexes. The node is ready afterwards")]
    public static partial void RebuildsIndexes(this ILogger log);

    [LoggerMessage(EventId = 198, Level = LogLevel.Error, Message = "a search index hit a bug in gache. Please report this")]
    public static partial void IndexFailed(this ILogger log, Exception bug);

    [LoggerMessage(EventId = 189, Level = LogLevel.Warning,
        Message = "this node is stopping while it is still a voter: no non-voting member ({Waiting}) has replaced it. "
            + "Start this node again, or keep its data directory until gache cluster show lists it as a spare")]
    public static partial void LeavesWithVote(this ILogger logger, string waiting);
}
