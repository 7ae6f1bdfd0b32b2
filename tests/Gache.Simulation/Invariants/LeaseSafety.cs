using Gache.Simulation.Checker;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Invariants;

/// <summary>A node that would answer a read from its lease knows all that is committed, whether or not a read comes (P6).</summary>
internal static class LeaseSafety
{
    /// <summary>Checks a machine, also a paused one: it may wake at any moment.</summary>
    /// <param name="machine">The machine. One whose clock has just stood still is excused.</param>
    /// <param name="committed">The highest index that any replica called committed.</param>
    public static Violation? See(Machine machine, ulong committed) =>
        machine.Run is { Core: { } core, Process.IsAlive: true } run && !machine.Clock.HasJustStood
        && ((core.CommitIndex < committed && run.Replica!.HoldsLease) || (core.LastIndex < committed && run.Replica!.HoldsFollowerLease))
            ? new("a lease outlives a later commit", $"{machine.Name} is {core.Role} in term {core.Term}, and misses {committed}")
            : null;
}
