namespace Gache.Raft;

/// <summary>The limits and times of the core. Times are in ticks of 10 ms.</summary>
public sealed record RaftOptions
{
    /// <summary>The time between two heartbeats of a leader.</summary>
    public int HeartbeatTicks { get; init; } = 5;

    /// <summary>After this time without requests, a leader rests: it sends heartbeats less often.</summary>
    public int IdleTicks { get; init; } = 100;

    /// <summary>How much longer a resting leader waits between heartbeats. It tells its followers, and they wait this much longer before they ask for votes.</summary>
    public int RestTicks { get; init; } = 15;

    /// <summary>The shortest time without a leader after which a voter asks for votes. Within this time it stays with its leader.</summary>
    /// <remarks>On a slow network two round trips take its place, and four that of <see cref="MaxElectionTicks"/>.</remarks>
    public int MinElectionTicks { get; init; } = 20;

    /// <summary>The longest such time (exclusive). Also how long a leader continues without answers from a quorum.</summary>
    public int MaxElectionTicks { get; init; } = 40;

    /// <summary>A longer round trip counts as this one. It comes from a link that is full, and must not delay elections further.</summary>
    public int MaxRoundTripTicks { get; init; } = 50;

    /// <summary>After a lost vote, the next attempt follows after 1 to this many ticks.</summary>
    public int MaxRetryTicks { get; init; } = 10;

    /// <summary>A leader that resigned does not stand for this time or two election timeouts, unless it hears a new leader.</summary>
    public int AbstainTicks { get; init; } = 150;

    /// <summary>An election waits longer if it took this node long to write its vote: by that time, but at most by this many ticks.</summary>
    public int MaxVoteDelayTicks { get; init; } = 300;

    /// <summary>
    /// The first candidacy after a start skips up to this many terms. Members whose folders are old copies then do not lead in a term that another leader had,
    /// and a follower can tell their entries from those that it knows.
    /// </summary>
    public int MaxSkippedTerms { get; init; } = 1 << 16;

    /// <summary>After the connection to the leader closes, a pre-vote starts within 0 to this many ticks.</summary>
    public int MaxDisconnectTicks { get; init; } = 5;

    /// <summary>A follower that still denies acknowledged entries after this time has lost them. The time is longer than any message can be on its way.</summary>
    public int DenialTicks { get; init; } = 300;

    /// <summary>The maximum number of entries in one append message.</summary>
    public int MaxEntriesPerMessage { get; init; } = 1024;

    /// <summary>The maximum size of one append message in bytes. Only a single entry may exceed it.</summary>
    public long MaxBytesPerMessage { get; init; } = 4 << 20;

    /// <summary>The maximum number of unanswered messages to one follower.</summary>
    public int MaxInflightMessages { get; init; } = 64;

    /// <summary>The maximum size of unanswered messages to one follower in bytes.</summary>
    public long MaxInflightBytes { get; init; } = 16 << 20;

    /// <summary>The maximum size of a leader's uncommitted entries in bytes. Above it, the leader takes no proposals.</summary>
    public long MaxUncommittedBytes { get; init; } = 64 << 20;

    /// <summary>The size of recent entries kept in memory, in bytes. Entries that are not durable or not applied are kept in any case.</summary>
    public long MaxCacheBytes { get; init; } = 2 << 20;

    /// <summary>Returns these options with election timeouts from this time to twice as much.</summary>
    public RaftOptions WithElectionTicks(int least) => this with { MinElectionTicks = least, MaxElectionTicks = 2 * least };
}
