using Gache.Store.Effects;

namespace Gache.Replication;

/// <summary>Why a request was not carried out, or is not known to be. One table in the server maps each reason to a status, a code and an outcome.</summary>
/// <remarks>Nodes send these numbers to each other, in five bits. A new value goes at the end.</remarks>
public enum RefusalCode
{
    /// <summary>Another node leads: <see cref="Refusal.LeaderApi"/>. Surely not applied.</summary>
    NotLeader,

    /// <summary>No leader is known and none came within the wait (1 s). Surely not applied.</summary>
    NoLeader,

    /// <summary>This node leads, but a quorum did not confirm that before the deadline (reads). Surely not applied.</summary>
    NoQuorum,

    /// <summary>The node is stopping, or may not serve yet. Surely not applied.</summary>
    ShuttingDown,

    /// <summary>The deadline passed in a queue, before anything was proposed. Surely not applied.</summary>
    DeadlineInQueue,

    /// <summary>Proposed, and not known to be committed when the deadline passed. Unknown.</summary>
    Timeout,

    /// <summary>Proposed, and leadership was lost before it was known to be committed. Unknown.</summary>
    LeadershipLost,

    /// <summary>A bounded queue is full. Surely not applied.</summary>
    Overloaded,

    /// <summary>A voter's disk is nearly full: no puts. Surely not applied.</summary>
    DiskFull,

    /// <summary>The store's memory bound is reached: no puts. Surely not applied.</summary>
    MemoryFull,

    /// <summary>The limit on answers that are kept for repeats is reached: no new keyed writes. Surely not applied.</summary>
    IdempotencyFull,

    /// <summary>The node may not serve: its address belongs to another shard, or it lost data. Surely not applied.</summary>
    NotServing,

    /// <summary>A committed entry of another term stands at the proposal's index, so the proposal was replaced. Surely not applied (P11).</summary>
    Superseded,

    /// <summary>This shard does not serve the key's slot (any more). Apply refused the write, or the read was not carried out (P9, P11).</summary>
    NotServed,

    /// <summary>This replica did not reach in time the revision that the read asked for. Surely not applied.</summary>
    RevisionNotReached,

    /// <summary>A command on slots does not fit the slot's current phase or epoch. Apply refused it.</summary>
    Outdated,

    /// <summary>A member of the shard runs a version that cannot apply such a command, or has not said its version yet. Surely not applied.</summary>
    MemberTooOld,

    /// <summary>The shard cannot be upgraded while it moves slots to other shards. Surely not applied.</summary>
    SlotsLeaving,

    /// <summary>A large command has stopped the shard for most of the request's time. Surely not applied.</summary>
    Busy,

    /// <summary>The application of the key is removed. Surely not applied. Only the leader's own clients get this code.</summary>
    ApplicationRemoved,
}

/// <summary>The limit that a request has reached, if the client's node must tell it from other refusals with the same code.</summary>
/// <remarks>Nodes send these numbers to each other, in three bits.</remarks>
public enum LimitCause : byte
{
    /// <summary>The code says enough. For <see cref="RefusalCode.Overloaded"/>, a resource that all clients share is used up.</summary>
    Other,

    /// <summary>The replica's queue is full.</summary>
    QueueFull,

    /// <summary>Only these keys must wait a moment: for eviction at their application's quota, or for the move of their slot.</summary>
    AwaitsEviction,

    /// <summary>The keys in <c>--overflow</c> have reached their share of the memory. Only version 0.8.0 sends this.</summary>
    Backlog,

    /// <summary>The search indexes have reached their memory limit.</summary>
    Indexes,

    /// <summary>The application has reached its quota.</summary>
    Quota,

    /// <summary>The data has a limit of its own. The text says whether that limit or the memory is reached.</summary>
    Data,
}

/// <summary>An answer without a result. It is a value, not an exception, because exceptions are for faults.</summary>
/// <param name="Code">What happened.</param>
/// <param name="Detail">What happened, and what to do.</param>
/// <param name="LeaderApi">With <see cref="RefusalCode.NotLeader"/>: the leader's advertised API address, <c>host:port</c>.</param>
/// <param name="RetryAfter">When to try again, if that is known.</param>
public sealed record Refusal(RefusalCode Code, string Detail, string? LeaderApi = null, TimeSpan? RetryAfter = null)
{
    /// <summary>The advice after an unknown outcome, for HTTP clients.</summary>
    public const string AdviceIfUnknown = "Read the key to see whether it was executed. Send it again only with the same Idempotency-Key, or if doing it twice does no harm";

    /// <summary>The limit that was reached.</summary>
    public LimitCause Cause { get; init; }

    /// <summary>The refusal of a write that finds the store below its limit, but does not fit.</summary>
    public static Refusal WouldPassLimit { get; } =
        new(RefusalCode.MemoryFull, "the command would take the store beyond its limit. Delete keys, or raise --max-memory");

    /// <summary>The same, if the data has a limit of its own.</summary>
    public static Refusal WouldPassDataLimit { get; } =
        new(RefusalCode.MemoryFull, "the command would take the store beyond its limit. Delete keys, or raise --max-data")
        {
            Cause = LimitCause.Data,
        };

    /// <summary>The refusal of a write that grows the data while a drain needs the rest of a disk.</summary>
    public static Refusal BacklogDiskFull { get; } = new(
        RefusalCode.DiskFull,
        "these keys cannot grow, because the disk of a voter is nearly full. Let the workers catch up, or free some disk space");

    /// <summary>The refusal for a full queue. It has an instance of its own, because there may be more of these than of all other answers together.</summary>
    public static Refusal QueueIsFull { get; } = new(
        RefusalCode.Overloaded, "too many requests are waiting at this node. Send fewer at a time", RetryAfter: TimeSpan.FromSeconds(1))
    {
        Cause = LimitCause.QueueFull,
    };

    /// <summary>The refusal of a write that would take the search indexes beyond their limit.</summary>
    public static Refusal IndexesFull { get; } = new(
        RefusalCode.MemoryFull,
        "the write would take the search indexes beyond their memory limit. Other keys, searches and deletes still work. "
        + "Delete keys, drop an index, or add memory")
    {
        Cause = LimitCause.Indexes,
    };

    /// <summary>The refusal of a command that was still under way when its application was removed.</summary>
    public static Refusal ApplicationRemoved { get; } =
        new(RefusalCode.ApplicationRemoved, "this application was removed; nothing was changed");

    private static Refusal QuotaFull { get; } = new(
        RefusalCode.MemoryFull,
        "the application has reached its memory quota. Reads and deletes still work. "
        + "Delete keys, or ask the operator to raise the quota (gache app set --memory)")
    {
        Cause = LimitCause.Quota,
    };

    /// <summary>The client's node repeats such a command, so only its own application waits.</summary>
    public static Refusal AwaitsEviction { get; } =
        new(RefusalCode.Overloaded, "the application writes faster than its keys are evicted", RetryAfter: TimeSpan.FromSeconds(1))
        {
            Cause = LimitCause.AwaitsEviction,
        };

    /// <summary>The client's node repeats such a command, so only the writers of its slot wait.</summary>
    private static Refusal AwaitsMove { get; } =
        AwaitsEviction with { Detail = "the keys are moving to another shard, and change faster than they can be sent" };

    /// <summary>Returns the refusal at a quota, at a move, or at the limit of the disk or of the indexes; null for any other end.</summary>
    public static Refusal? OfLimit(CommandEnd end) => end switch
    {
        CommandEnd.NoBacklogDisk => BacklogDiskFull,
        CommandEnd.NoIndexSpace => IndexesFull,
        CommandEnd.NoQuota => QuotaFull,
        CommandEnd.AwaitsEviction => AwaitsEviction,
        CommandEnd.AwaitsMove => AwaitsMove,
        _ => null,
    };
}
