namespace Gache.Raft.Reads;

/// <summary>Limits how often one follower can stall writes with its lease. It is a leaky bucket. No promise depends on it.</summary>
/// <param name="EmptyAt">When all stalls so far are forgotten.</param>
/// <param name="AwaitedIndex">The entry of the last stall. A follower that still lacks it would stall the next write, too.</param>
internal readonly record struct LeaseBackOff(TimeSpan EmptyAt, ulong AwaitedIndex)
{
    /// <summary>A healthy node is late now and then, as in a garbage collection. This many stalls cost it nothing.</summary>
    private const int FreeStalls = 2;

    /// <summary>One stall is forgotten in this time. So a sick holder stops writes for about one percent of the time.</summary>
    private static readonly TimeSpan StallInterval = TimeSpan.FromSeconds(1);

    /// <summary>Returns true if a follower with this match index may get a lease now.</summary>
    public bool Allows(TimeSpan now, ulong match) => match >= AwaitedIndex && EmptyAt - now <= FreeStalls * StallInterval;

    /// <summary>Returns the state after a stall of the entry at an index.</summary>
    public LeaseBackOff AfterStall(TimeSpan now, ulong index) => new((EmptyAt > now ? EmptyAt : now) + StallInterval, index);
}
