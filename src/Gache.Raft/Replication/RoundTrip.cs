namespace Gache.Raft.Replication;

/// <summary>The time that a heartbeat and its answer need between the leader and one follower.</summary>
/// <remarks>The shortest recent time counts. Longer ones come from a busy process, and say nothing about the network.</remarks>
/// <param name="assumedTicks">The time to assume until the first answer.</param>
internal sealed class RoundTrip(int assumedTicks)
{
    private const int WindowTicks = 200;

    private long measuredAt = -WindowTicks;

    /// <summary>The round trip, in ticks.</summary>
    public int Ticks { get; private set; } = assumedTicks;

    /// <summary>Takes the time of one answer.</summary>
    public void Add(int ticks, long nowTick)
    {
        if (ticks <= Ticks || nowTick - measuredAt >= WindowTicks) (Ticks, measuredAt) = (ticks, nowTick);
    }
}
