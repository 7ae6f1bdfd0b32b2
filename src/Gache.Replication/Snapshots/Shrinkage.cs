namespace Gache.Replication.Snapshots;

/// <summary>Notices that most of the state was deleted. The files keep its space until two more snapshots are taken.</summary>
internal sealed class Shrinkage(StepState state)
{
    private const long LeastBytes = 32 << 20;

    /// <summary>A leader waits so long before each snapshot. By then its followers wait for the same fixed index.</summary>
    private const long LeaderWaitTicks = 300;

    private long peakBytes = state.Store.DataBytes;
    private int snapshots; // since the state is small
    private long sinceTick;

    /// <summary>True after the first small snapshot. The second needs another fixed index, even if no entry has come since.</summary>
    public bool NeedsSecond => snapshots > 0;

    /// <summary>Returns true if a snapshot is due.</summary>
    public bool WantsSnapshot(long stateBytes)
    {
        peakBytes = Math.Max(peakBytes, stateBytes);
        if (IsSmall(stateBytes)) return !state.IsLeader || state.Since(sinceTick) >= LeaderWaitTicks;
        (snapshots, sinceTick) = (0, state.NowTick);
        return false;
    }

    /// <summary>Counts the snapshot of a state. Returns true if it is the second small one, so that all earlier files can go.</summary>
    public bool EndsWith(long stateBytes)
    {
        sinceTick = state.NowTick;
        if (!IsSmall(stateBytes) || ++snapshots < 2) return false;
        (snapshots, peakBytes) = (0, 0);
        return true;
    }

    /// <summary>A replica that keeps its past leaves the old files alone: the deletion may have been a mistake.</summary>
    private bool IsSmall(long stateBytes) => state.Options.Past?.KeepFor == TimeSpan.Zero && (2 * stateBytes) + LeastBytes < peakBytes;
}
