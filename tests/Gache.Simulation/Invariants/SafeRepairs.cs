using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Simulation.Checker;

namespace Gache.Simulation.Invariants;

/// <summary>Checks that a leader swaps silent voters, and never shrinks its shard (P15).</summary>
internal static class SafeRepairs
{
    /// <summary>Checks a configuration that a leader has just appended.</summary>
    /// <param name="leader">The leader's core.</param>
    /// <param name="entry">The entry with the configuration.</param>
    /// <param name="coreOf">Returns the present or last core of a node.</param>
    public static Violation? See(RaftCore leader, in Entry entry, Func<NodeId, RaftCore?> coreOf)
    {
        if (entry.Term != leader.Term || entry.Index <= leader.SnapshotIndex + 1) return null;
        (Configuration before, Configuration next) = (leader.ConfigurationAt(entry.Index - 1), Configuration.Decode(entry.Payload.Span));
        string change = $"{leader.Id} changes {before} to {next}";
        if (next.Size < before.Size && next.Removed.SequenceEqual(before.Removed)) return new("the size fell by itself", change);
        NodeId[] dropped = [.. next.Dropped.Except(before.Dropped)];
        if (dropped.Length > 0 && before.HeldUntil != 0) return new("a repair during maintenance", change);
        bool takesVote = before.Voters.Any(voter => dropped.Contains(voter) || next.Find(voter) is { IsSpare: true });
        if (!takesVote) return null;
        if (next.Voters.Length < Math.Min(before.Voters.Length, Math.Max(before.Size, 3))) return new("a repair shrank the shard", change);

        // Each leader measures anew, so the successor must have reached an entry of this term.
        return next.Voters.Except(before.Voters).All(successor => coreOf(successor)?.LastTerm >= leader.Term)
            ? null : new("a successor had not caught up", change);
    }
}
