using Gache.Primitives;
using Gache.Raft;
using Gache.Simulation.Checker;

namespace Gache.Simulation.Invariants;

/// <summary>Checks that each term has at most one leader (paper figure 3).</summary>
internal sealed class ElectionSafety
{
    private readonly Dictionary<ulong, NodeId> leaders = [];

    /// <summary>The number of terms that had a leader.</summary>
    public int LedTerms => leaders.Count;

    /// <summary>Records a leader. Returns a violation if its term has another one.</summary>
    public Violation? See(RaftCore core)
    {
        if (leaders.TryAdd(core.Term, core.Id) || leaders[core.Term] == core.Id) return null;
        return new("election safety", $"{core.Id} and {leaders[core.Term]} both lead term {core.Term}");
    }
}
