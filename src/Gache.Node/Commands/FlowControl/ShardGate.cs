using Gache.Node.Clients;
using Gache.Replication;

namespace Gache.Node.Commands.FlowControl;

/// <summary>The lanes in which this node's Redis clients take turns at one shard. See DESIGN.md. Any thread may use it.</summary>
internal sealed class ShardGate
{
    /// <summary>A turn is small if this many of them fit into the window.</summary>
    private const int SmallTurnsInWindow = 64;

    /// <summary>The network's delay is the lowest of at least this many measurements. A busy processor slows the others.</summary>
    private const int RememberedHops = 64;

    private readonly Lock measuring = new();
    private readonly TurnLane smallReads, largeReads, smallWrites, largeWrites;
    private RecentMinimum hop = new(RememberedHops);
    private long measuredAt = long.MinValue;

    /// <summary>Creates the lanes.</summary>
    public ShardGate(TurnLimits limits)
    {
        (TurnWindow reads, TurnWindow writes) = (new(limits), new(limits));
        (smallReads, largeReads) = (new(reads, isSmall: true), new(reads));
        (smallWrites, largeWrites) = (new(writes, isSmall: true), new(writes));
        LongRequests = new(new(limits with { LeastWindow = 2 }));
        LongReads = new(new(limits with { LeastWindow = 2 }));
        LongScripts = new(new(limits with { LeastWindow = 2 }));
        Flushes = new(new(limits with { LeastWindow = ManyLimits.MaxDeletions }));
        Retries = new(new(limits with { LeastWindow = 4 }));
    }

    /// <summary>The lane of long requests. Each counts as 1, because the leader runs them one by one.</summary>
    public TurnLane LongRequests { get; }

    /// <summary>The lane of long requests to a follower. It is like <see cref="LongRequests"/>.</summary>
    public TurnLane LongReads { get; }

    /// <summary>The same for scripts that name a write command. They go to another follower.</summary>
    public TurnLane LongScripts { get; }

    /// <summary>The lane of flushes. Each counts as 1. A node uses that of its own shard for all.</summary>
    public TurnLane Flushes { get; }

    /// <summary>The lane of commands that have found no memory, and try again. Each counts as 1.</summary>
    public TurnLane Retries { get; }

    /// <summary>All lanes.</summary>
    public TurnLane[] Lanes => [smallReads, largeReads, smallWrites, largeWrites, LongRequests, LongReads, LongScripts, Flushes, Retries];

    /// <summary>True if clients wait for large turns.</summary>
    public bool IsContended => !largeReads.Queue.IsEmpty || !largeWrites.Queue.IsEmpty;

    /// <summary>Returns the lane of turns that are not small.</summary>
    public TurnLane LargeLane(bool isWrite) => isWrite ? largeWrites : largeReads;

    /// <summary>Returns the lane of a turn, and the work that it counts there.</summary>
    public TurnRequest RequestOf(in TurnSize size)
    {
        TurnLane large = LargeLane(size.IsWrite);
        long window = large.Window.Work;

        // Two turns always fit, so that one is prepared while the other runs.
        return size.Work * SmallTurnsInWindow <= window
            ? new(this, size.IsWrite ? smallWrites : smallReads, size.Work, size.IsWrite)
            : new(this, large, Math.Min(size.Work, window / 2), size.IsWrite);
    }

    /// <summary>Records that the shard has executed a request. A read does not show that the shard can commit.</summary>
    public void NoteProgress(bool isWrite, long milliseconds)
    {
        largeReads.Window.NoteProgress(milliseconds);
        LongReads.Window.NoteProgress(milliseconds);
        LongScripts.Window.NoteProgress(milliseconds);
        if (!isWrite) return;
        largeWrites.Window.NoteProgress(milliseconds);
        LongRequests.Window.NoteProgress(milliseconds);
        Flushes.Window.NoteProgress(milliseconds);
        Retries.Window.NoteProgress(milliseconds);
    }

    /// <summary>Returns true if the latency was last measured before the given time. The caller must then measure it.</summary>
    public bool TryBeginMeasuring(long staleBefore, long now)
    {
        long last = Volatile.Read(ref measuredAt);
        return last < staleBefore && Interlocked.Exchange(ref measuredAt, now) == last;
    }

    /// <summary>Adapts the windows.</summary>
    /// <param name="roundTrip">The time of a question to the leader; zero if this node leads.</param>
    /// <param name="commit">The time in which the leader commits a batch.</param>
    /// <param name="readRound">The time in which a quorum confirms the leader's reads.</param>
    public void Fit(TimeSpan roundTrip, TimeSpan commit, TimeSpan readRound)
    {
        lock (measuring)
        {
            if (roundTrip > TimeSpan.Zero) hop.Add(roundTrip);
            TimeSpan toLeader = roundTrip == TimeSpan.Zero ? TimeSpan.Zero : hop.Value;
            largeReads.Window.Fit(toLeader + readRound);
            largeWrites.Window.Fit(toLeader + commit);
        }

        foreach (TurnLane lane in Lanes) lane.Queue.Grant();
    }
}
