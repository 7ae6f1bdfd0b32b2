using Gache.Raft;

namespace Gache.Replication.Reads;

/// <summary>Times the read rounds of a leader and the questions of a follower, and decides how many overlap. Owned by the step.</summary>
/// <remarks>
/// Overlapping rounds save a read the wait for an earlier round. That pays if a round is mostly travel time. Between close members it is
/// mostly CPU time, and small rounds would cost throughput. Only the quickest round tells these apart: a busy CPU slows all others.
/// </remarks>
/// <param name="time">Monotonic time.</param>
/// <param name="spacing">One round may be under way for each such part of the quickest round.</param>
internal sealed class RoundTimes(TimeProvider time, TimeSpan spacing)
{
    private readonly long[] sent = new long[RaftCore.MaxReadRounds];
    private TimeSpan quickest = TimeSpan.MaxValue;

    /// <summary>The number of rounds that may be under way at once.</summary>
    public int MaxUnderWay { get; private set; } = 1;

    /// <summary>The time that the last confirmed round took; the greatest time if there is none.</summary>
    public TimeSpan Last { get; private set; } = TimeSpan.MaxValue;

    /// <summary>The time of the quickest round; zero if there is none.</summary>
    public TimeSpan Quickest => quickest == TimeSpan.MaxValue ? TimeSpan.Zero : quickest;

    /// <summary>Records that a round has begun. Call this before its messages are sent.</summary>
    public void Begin(ulong round) => sent[round % RaftCore.MaxReadRounds] = time.GetTimestamp();

    /// <summary>Returns the timestamp from before a round was first sent. Only for the latest rounds.</summary>
    public long SentAt(ulong round) => sent[round % RaftCore.MaxReadRounds];

    /// <summary>Records that a round is confirmed. Call this before a later round begins.</summary>
    public void End(ulong round)
    {
        TimeSpan took = Last = time.GetElapsedTime(SentAt(round));
        if (took >= quickest) return;
        (quickest, MaxUnderWay) = (took, (int)Math.Clamp(took / spacing, 1, RaftCore.MaxReadRounds));
    }

    /// <summary>Forgets the quickest round, because other members will answer the next ones.</summary>
    public void Restart() => (quickest, Last, MaxUnderWay) = (TimeSpan.MaxValue, TimeSpan.MaxValue, 1);
}
