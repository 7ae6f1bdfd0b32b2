using System.Text.Json;
using Gache.Store.Commands;

namespace Gache.Replication;

/// <summary>A reason why a node does not serve, or another problem that an operator should know.</summary>
/// <param name="Code">The kind of problem. Code and tests compare this.</param>
/// <param name="Text">One line for people: what happened, then what to do.</param>
public sealed record Alarm(AlarmCode Code, string Text)
{
    /// <summary>Tells alarms of one code apart, as by a member or a file. It stays the same while figures in the text change.</summary>
    public string Subject { get; init; } = "";

    /// <summary>A further sentence with parts of key names, or empty. Only the log and nodes without logins show it (P13).</summary>
    public string KeyDetail { get; init; } = "";

    /// <summary>Returns the alarm about a node whose shard runs below <see cref="FeatureLevels.Oldest"/>.</summary>
    public static Alarm OfOldLevel(string node, uint level) => OfOldPeer(node, $"runs a shard at feature level {level}");

    /// <summary>Returns the alarm about a node that this version does not work with.</summary>
    /// <param name="node">Its API address.</param>
    /// <param name="finding">A predicate that says what is too old.</param>
    public static Alarm OfOldPeer(string node, string finding) =>
        new(AlarmCode.PeerTooOld, $"{node} {finding}, which is too old for this version of gache. {FeatureLevels.UpgradeSteps}")
        {
            Subject = node,
        };

    /// <summary>Returns this alarm with <see cref="KeyDetail"/> in its text.</summary>
    public Alarm WithKeyDetail() => KeyDetail.Length == 0 ? this : this with { Text = $"{Text}. {KeyDetail}", KeyDetail = "" };
}

/// <summary>Properties of the kinds of alarms.</summary>
public static class AlarmCodes
{
    /// <summary>Returns the name that operators see, such as <c>memory-full</c>.</summary>
    public static string Name(this AlarmCode code) => JsonNamingPolicy.KebabCaseLower.ConvertName(code.ToString());

    /// <summary>Returns true if somebody must act on an alarm. Else it is a notice of a state that an operator has chosen.</summary>
    /// <param name="name">The <see cref="Name"/> of its code. Another version may have sent one that this one does not know.</param>
    /// <remarks>This is the verdict of <c>cluster show --check</c>, of <c>/ui</c>, and of the metric behind the alert rule.</remarks>
    public static bool NeedsAction(string name) => name != AlarmCode.Insecure.Name() && name != AlarmCode.Maintenance.Name();

    /// <summary>Returns true if writes of new data are refused during this alarm, although the node is ready.</summary>
    public static bool RefusesWrites(this AlarmCode code) =>
        code is AlarmCode.MemoryFull or AlarmCode.DiskFull or AlarmCode.ShardSuperseded or AlarmCode.FileDeleted
            or AlarmCode.LeaderReadOnly;

    /// <summary>Returns the alarm that takes the place of this one when its cause gets worse; null if there is none.</summary>
    public static AlarmCode? Worse(this AlarmCode code) => code switch
    {
        AlarmCode.MemoryLow => AlarmCode.MemoryFull,
        AlarmCode.IdempotencyLow => AlarmCode.IdempotencyFull,
        AlarmCode.IndexLow => AlarmCode.IndexFull,
        _ => null,
    };
}

/// <summary>The kinds of alarms. <c>/metrics</c> shows these names in lower case with hyphens, so a name must not change.</summary>
public enum AlarmCode
{
    /// <summary>The node is in no shard that serves: it starts, bootstraps, joins, recovers, or only forwards requests.</summary>
    NoShard,

    /// <summary>A member of another shard looks for one of its own members at this node's address.</summary>
    AddressClaimed,

    /// <summary>This member lost acknowledged data. It neither votes nor serves until the others have replaced it (P7).</summary>
    DataLost,

    /// <summary>This member has acknowledged writes that its leader lacks. It neither votes nor serves.</summary>
    LogConflict,

    /// <summary>Another shard has replaced this member's shard. The member neither votes nor serves.</summary>
    ShardReplaced,

    /// <summary>This recovered shard takes no more writes, because another shard with the same data continues.</summary>
    ShardSuperseded,

    /// <summary>A file of the running node was deleted, so the node takes no more writes.</summary>
    FileDeleted,

    /// <summary>The node is stopping.</summary>
    Stopping,

    /// <summary>The node has ended by itself, and its process is about to exit.</summary>
    Ended,

    /// <summary>The shard does not know this member's new address yet.</summary>
    AddressNotAnnounced,

    /// <summary>A node that is no known member says that this member was replaced.</summary>
    UnconfirmedReplacement,

    /// <summary>Another shard was recovered from this one while this one served. This one continues.</summary>
    ShardDuplicated,

    /// <summary>Another member has acknowledged writes that the shard lacks.</summary>
    MemberLogConflict,

    /// <summary>Another member lost acknowledged data, and the shard replaces it. The alarm lasts a minute longer.</summary>
    MemberDataLost,

    /// <summary>Another member has not answered for over a minute.</summary>
    MemberMissing,

    /// <summary>One zone has so many voters of this shard that its loss would stop the shard.</summary>
    ZoneRisk,

    /// <summary>This node handed leadership over in the last ten minutes, because it was slow. Or slow commands hold a leader.</summary>
    SlowLeader,

    /// <summary>A file is damaged, and a new snapshot is being taken.</summary>
    FileDamaged,

    /// <summary>A file was damaged, and a new snapshot has its data.</summary>
    FileRepaired,

    /// <summary>The disk is nearly full, so puts are refused.</summary>
    DiskFull,

    /// <summary>The replicas have different states, and no majority agrees on one (P5).</summary>
    ChecksumsDiffer,

    /// <summary>The store uses over 85 % of its memory limit.</summary>
    MemoryLow,

    /// <summary>The store has reached its memory limit, so puts are refused.</summary>
    MemoryFull,

    /// <summary>The answers that are kept for repeated writes have reached 70 % of their limit.</summary>
    IdempotencyLow,

    /// <summary>These answers have reached their limit, so writes with an Idempotency-Key are refused.</summary>
    IdempotencyFull,

    /// <summary>One command holds the store and cannot be stopped. The node does not serve.</summary>
    StoreBlocked,

    /// <summary>The leader of this member refuses all writes.</summary>
    LeaderReadOnly,

    /// <summary>Slots that move to another shard make no progress.</summary>
    MoveStalled,

    /// <summary>Another shard owns slots of this shard at a later epoch (P9).</summary>
    SlotsContested,

    /// <summary>This node meets nodes of another cluster.</summary>
    OtherCluster,

    /// <summary>Another live process uses this node's id.</summary>
    IdInUse,

    /// <summary>Gossip could not save a new generation of this node.</summary>
    GenerationNotSaved,

    /// <summary>An option or the mode of a file lets others in.</summary>
    Insecure,

    /// <summary>The cluster's key or the API's certificate cannot be read, is not valid, or expires soon.</summary>
    Certificate,

    /// <summary>The memory of the process is too small for its options, or for a setting of the cluster.</summary>
    MemoryTooSmall,

    /// <summary>The shard that keeps the rights does not answer, so this node uses an old copy (P13).</summary>
    RightsOutdated,

    /// <summary>The stored rights were signed with another key, and do not count.</summary>
    RightsForeign,

    /// <summary>Another node has another value of an option that must be equal.</summary>
    OptionsDiffer,

    /// <summary>The cluster has an option that deletes keys, although no living node was given it.</summary>
    OptionInherited,

    /// <summary>All members of the shard are new, so its past is shorter than it should be.</summary>
    PastShort,

    /// <summary>The cluster has an archive, which lacks the writes of the last minutes, or gets no snapshot.</summary>
    ArchiveOld,

    /// <summary>Some nodes of the cluster demand a password, and others serve all keys without one.</summary>
    PasswordMissing,

    /// <summary>An import follows a server, or has stopped doing so. No key expires at its date.</summary>
    ImportUnfinished,

    /// <summary>An operator holds the replacement of silent members for a time.</summary>
    Maintenance,

    /// <summary>Clients use 80 % of the connections that the node accepts.</summary>
    ConnectionsLow,

    /// <summary>The file of the password cannot be used any more. The node keeps the passwords that it has.</summary>
    PasswordFile,

    /// <summary>The shard has fewer voters than its size, so it survives fewer failures than it should.</summary>
    VotersLacking,

    /// <summary>This node has given up a search index, usually for lack of memory.</summary>
    IndexFailed,

    /// <summary>A limit refuses the writes to a big group of keys.</summary>
    BacklogFull,

    /// <summary>The search indexes use over 85 % of their limit.</summary>
    IndexLow,

    /// <summary>The search indexes have reached their limit, so writes that grow their keys are refused.</summary>
    IndexFull,

    /// <summary>An application uses over 90 % of its memory quota.</summary>
    QuotaLow,

    /// <summary>Another node runs a version before the last release, or a shard below its level. This node does not work with it.</summary>
    PeerTooOld,
}
