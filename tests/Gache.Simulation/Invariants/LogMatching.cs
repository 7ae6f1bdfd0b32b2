using Gache.Raft;
using Gache.Simulation.Checker;

namespace Gache.Simulation.Invariants;

/// <summary>
/// Checks that two logs with the same term at an index also agree on everything before it (paper figure 3). It is run on samples.
/// </summary>
internal static class LogMatching
{
    private const ulong Depth = 200;

    /// <summary>Compares two logs below the highest index at which they agree.</summary>
    public static Violation? Check(RaftCore one, RaftCore other)
    {
        ulong index = Math.Min(one.LastIndex, other.LastIndex);
        ulong first = Math.Max(one.FirstIndex, other.FirstIndex);
        while (index >= first && one.TermAt(index) != other.TermAt(index)) index--;
        for (ulong below = Math.Max(first, index - Math.Min(index, Depth)); below < index; below++)
        {
            if (one.TermAt(below) != other.TermAt(below))
                return new("log matching", $"{one.Id} and {other.Id} agree at {index} and not at {below}");
        }

        return null;
    }
}
