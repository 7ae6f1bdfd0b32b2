using Gache.Raft;
using Gache.Simulation.Checker;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Invariants;

/// <summary>An entry of one leader waits at most 15 ms for the holders of leases, whatever happens to them.</summary>
internal sealed class LeaseWaits
{
    /// <summary>The leader checks every millisecond.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromMilliseconds(16.5);

    private (ulong Commit, int Pauses, long SinceTicks)? waiting;

    /// <summary>Checks the replica after an event of its process.</summary>
    public Violation? See(SimulatedNode run, RaftCore core)
    {
        if (!run.Process.IsRunning || waiting?.Pauses != run.Process.Pauses) waiting = null;
        long now = run.Machine.Clock.Ticks;
        if (now - waiting?.SinceTicks > Longest.Ticks)
            return new("a write waits too long for a lease", $"{run.Process.Name} has held back entry {waiting?.Commit + 1}");

        if (!core.AwaitsLeaseHolder) waiting = null;
        else if (waiting?.Commit != core.CommitIndex) waiting = (core.CommitIndex, run.Process.Pauses, now);
        return null;
    }
}
