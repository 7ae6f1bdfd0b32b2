namespace Gache.Replication;

/// <summary>The lowest of the latest times. Load slows most of them, so the lowest tells the latency of disks and networks.</summary>
/// <param name="Count">It covers at least this many times, and at most twice as many.</param>
public record struct RecentMinimum(int Count)
{
    private TimeSpan earlier = TimeSpan.MaxValue;
    private TimeSpan present = TimeSpan.MaxValue;
    private int added;

    /// <summary>The lowest time; zero before the first.</summary>
    public readonly TimeSpan Value => added == 0 ? TimeSpan.Zero : earlier < present ? earlier : present;

    /// <summary>Records a time.</summary>
    public void Add(TimeSpan time)
    {
        if (added == Count) (earlier, present, added) = (present, TimeSpan.MaxValue, 0);
        if (time < present) present = time;
        added++;
    }
}
