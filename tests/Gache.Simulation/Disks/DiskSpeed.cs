namespace Gache.Simulation.Disks;

/// <summary>The speed of a machine's disk. Each time is a new random number.</summary>
public sealed class DiskSpeed(SeededRandom random)
{
    private static readonly TimeSpan LeastWrite = TimeSpan.FromMicroseconds(20);
    private static readonly TimeSpan MostWrite = TimeSpan.FromMicroseconds(200);
    private static readonly TimeSpan LeastSync = TimeSpan.FromMicroseconds(100);
    private static readonly TimeSpan MostSync = TimeSpan.FromMilliseconds(4);
    private static readonly TimeSpan MostScratch = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MostBackground = TimeSpan.FromMilliseconds(20);

    /// <summary>How much longer a sync may take; zero for a healthy disk.</summary>
    public TimeSpan Slowness { get; set; }

    /// <summary>How much longer every sync takes; zero for a healthy disk.</summary>
    public TimeSpan SyncDelay { get; set; }

    /// <summary>Draws the time until a write has reached the page cache.</summary>
    public TimeSpan DrawWrite() => random.Between(LeastWrite, MostWrite);

    /// <summary>Draws the time until a sync returns.</summary>
    public TimeSpan DrawSync() => SyncDelay + random.Between(LeastSync, MostSync) + random.Between(TimeSpan.Zero, Slowness);

    /// <summary>Draws the time of a read or a write of a scratch file. A few take much longer, so later ones pass them.</summary>
    public TimeSpan DrawScratch() =>
        random.Between(LeastWrite, random.Chance(0.05) ? MostBackground : MostScratch) + random.Between(TimeSpan.Zero, Slowness);

    /// <summary>Draws the time until a piece of background work is done.</summary>
    public TimeSpan DrawBackground() => random.Between(LeastWrite, MostBackground) + random.Between(TimeSpan.Zero, Slowness);
}
