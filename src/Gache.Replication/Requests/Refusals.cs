using Gache.Raft.Log;

namespace Gache.Replication.Requests;

/// <summary>The refusals of a replica.</summary>
internal static class Refusals
{
    public static readonly Refusal ShuttingDown = new(
        RefusalCode.ShuttingDown, "this node is stopping. Ask another node", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal NoLeader = new(
        RefusalCode.NoLeader, "the shard has no leader: an election is in progress, or a majority of its nodes cannot be reached. Try again",
        RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal NoQuorum = new(
        RefusalCode.NoQuorum, "a majority of the shard's nodes did not confirm in time that this node is the leader. Try again", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal NoHeir = new(
        RefusalCode.NoQuorum,
        "leadership was not transferred: the chosen node could not be reached, or did not catch up in time. Try again",
        RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal DeadlineInQueue = new(
        RefusalCode.DeadlineInQueue, "the request timed out before the write reached the log. Try again", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal Busy = new(
        RefusalCode.Busy, "the shard is running a large command, and has not begun this request. Try again",
        RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal TimedOut = new(
        RefusalCode.Timeout, $"the write reached the log, but it is unknown whether it was committed. {Refusal.AdviceIfUnknown}");

    public static readonly Refusal LeadershipLost = new(
        RefusalCode.LeadershipLost,
        $"leadership changed after the write reached the log, so it is unknown whether the write was committed. {Refusal.AdviceIfUnknown}");

    public static readonly Refusal OtherTerm = new(RefusalCode.Superseded, "leadership changed, and the request had no effect. Try again");

    public static readonly Refusal Closed = new(RefusalCode.Superseded, "a connection broke, and the request had no effect. Try again");

    public static readonly Refusal Truncated = new(RefusalCode.Superseded, "planted: truncated from the own log");

    public static readonly Refusal Loading = new(
        RefusalCode.NotServing, "this node is loading a snapshot from the leader. Ask another node, or wait", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal CatchingUp = new(
        RefusalCode.NotServing, "this node has just started or joined, and has not caught up with a leader yet. Ask another node, or wait", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal DiskFull = new(
        RefusalCode.DiskFull,
        "the disk of a voter is nearly full, so the shard refuses writes. "
        + "Reads and deletes still work. Free some disk space on that voter");

    public static readonly Refusal IdempotencyFull = new(
        RefusalCode.IdempotencyFull,
        "this shard has reached its limit of idempotency records. "
        + "Each record is kept for ten minutes. Try later, or write without Idempotency-Key",
        RetryAfter: TimeSpan.FromSeconds(10));

    public static readonly Refusal IdempotencyShareFull = IdempotencyFull with
    {
        Detail = "this application has used its share of the shard's idempotency records. "
            + "Each record is kept for ten minutes. Try later, or write without Idempotency-Key",
    };

    public static readonly Refusal KeyNeedsUpgrade = new(
        RefusalCode.MemberTooOld,
        "an application can use such a long key or prefix only after the upgrade is complete. Run gache cluster upgrade");

    public static readonly Refusal NotServed = new(
        RefusalCode.NotServed, "this shard does not serve the key's slot. Ask the shard that owns it", RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal Outdated = new(RefusalCode.Outdated,
        "the command was not applied, because the slot's migration state or epoch has changed");

    public static readonly Refusal TooManyWait = new(
        RefusalCode.Overloaded,
        "too many requests are waiting for keys at this node. Try again later, or omit the 'wait' parameter",
        RetryAfter: TimeSpan.FromSeconds(1));

    public static readonly Refusal ClientGone = new(RefusalCode.DeadlineInQueue, "the client has disconnected");

    /// <summary>Says that another leader's entry stands where a write was proposed.</summary>
    public static Refusal Superseded(in Entry entry) => new(
        RefusalCode.Superseded, $"another leader's entry replaced this write at index {entry.Index}. The write was not executed. Try again");

    /// <summary>Says that this replica did not reach a revision in time.</summary>
    public static Refusal RevisionNotReached(ulong wanted, ulong reached) => new(
        RefusalCode.RevisionNotReached,
        $"this replica is at revision {reached} and did not reach revision {wanted} in time. Try again, or ask another node",
        RetryAfter: TimeSpan.FromSeconds(1));

    /// <summary>Returns the refusal that names the leader, or says that there is none.</summary>
    public static Refusal NotLeading(StepState state) => state.LeaderApi is { } api && state.Core.IsLeaderHeard && !state.IsLeader
        ? new Refusal(RefusalCode.NotLeader, $"the leader of this key's shard is at {api}. Ask there", LeaderApi: api)
        : NoLeader;
}
