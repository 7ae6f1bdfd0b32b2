namespace Gache.Replication.Paging;

/// <summary>Measures the share of the recent commands that have not waited for the disk. Owned by the step.</summary>
internal sealed class HitRatio(StepState state)
{
    private const int PeriodTicks = 1_000; // the ratio covers the present period and the one before it

    private (long Commands, long Waits) older, newer;
    private long periodTick;

    /// <summary>Returns the share, from 0 to 1. It is 1 without commands.</summary>
    public double Measure()
    {
        (long Commands, long Waits) now = (state.Counters.Reads + state.Counters.Proposals, state.Counters.DiskWaits);
        if (state.Since(periodTick) >= PeriodTicks) (older, newer, periodTick) = (newer, now, state.NowTick);
        return Math.Max(0, 1 - ((now.Waits - older.Waits) / (double)Math.Max(1, now.Commands - older.Commands)));
    }
}
