namespace Gache.Replication.Snapshots;

/// <summary>Notices that most of the state was deleted. The files keep its space until two more snapshots are taken.</summary>
internal sealed class Shrinkage(StepState state)
{
    /// <summary>A leader waits so long before each snapshot. By then its followers wait for the same fixed index.</summary>
    private const long LeaderWaitTicks = 300;

    private long peakBytes = state.Store.DataBytes;
    private long? firstBytes; // of the first snapshot since the state is small
    private long sinceTick;

    /// <summary>True after the first small snapshot. The second needs another fixed index, even if no entry has come since.</summary>
    public bool NeedsSecond => firstBytes is not null;

    /// <summary>Returns true if a snapshot is due.</summary>
    public bool WantsSnapshot(long stateBytes)
    {
        peakBytes = Math.Max(peakBytes, stateBytes);
        if (IsSmall(stateBytes)) return !state.IsLeader || state.Since(sinceTick) >= LeaderWaitTicks;
        (firstBytes, sinceTick) = (null, state.NowTick);
        return false;
    }

    /// <summary>Counts the snapshot of a state. Returns true if it is the second small one, so that all earlier files can go.</summary>
    public bool EndsWith(long stateBytes)
    {
        sinceTick = state.NowTick;
        if (!IsSmall(stateBytes)) return false;
        if (firstBytes is not { } first)
        {
            firstBytes = stateBytes;
            return false;
        }

        // A drain may have gone on meanwhile. These two snapshots are then too large again.
        (firstBytes, peakBytes) = (null, Math.Max(first, stateBytes));
        return true;
    }

    /// <summary>True if the old files may go early. Otherwise the past should keep them, because a deletion may be a mistake.</summary>
    /// <remarks>A backlog is meant to shrink, unless a flush removes it.</remarks>
    private bool MayFreeFiles => state.Options.Past?.KeepFor == TimeSpan.Zero
        || (state.Settings.MayOverflow && state.MassDeletionIndex <= state.Core.SnapshotIndex);

    private bool IsSmall(long stateBytes) => MayFreeFiles && (2 * stateBytes) + (state.Options.SnapshotAfterBytes / 2) < peakBytes;
}
