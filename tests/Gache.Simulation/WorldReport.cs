using Gache.Lifecycle;
using Gache.Simulation.Checker;
using Gache.Simulation.Faults;

namespace Gache.Simulation;

/// <summary>The result of one seed.</summary>
/// <param name="Seed">The seed.</param>
/// <param name="Violation">The broken promise; null if there is none.</param>
/// <param name="Lived">The world's time when it ended.</param>
/// <param name="Events">The number of events that happened.</param>
/// <param name="Messages">The number of messages that were sent.</param>
/// <param name="Done">The number of client operations that were carried out or declined.</param>
/// <param name="LedTerms">The number of terms that had a leader.</param>
/// <param name="Committed">The highest committed index.</param>
/// <param name="Calls">The number of calls between cluster ports.</param>
/// <param name="Moves">How often a replica saw a slot arrive from another shard.</param>
/// <param name="Faults">How often each kind of fault happened.</param>
/// <param name="Trace">The last events in words, if they were kept.</param>
public sealed record WorldReport(
    ulong Seed,
    Violation? Violation,
    TimeSpan Lived,
    long Events,
    long Messages,
    int Done,
    int LedTerms,
    ulong Committed,
    long Calls,
    int Moves,
    IReadOnlyDictionary<FaultKind, int> Faults,
    IReadOnlyCollection<string> Trace)
{
    /// <summary>The number of machines that died for good, or for long.</summary>
    public int Deaths { get; init; }

    /// <summary>The features of the world.</summary>
    public Features Features { get; init; }

    /// <summary>How often clients met or checked something, so that a test notices a world that checks little.</summary>
    public IReadOnlyDictionary<string, int> Counts { get; init; } = new Dictionary<string, int>();

    /// <summary>How many shards were recovered from one folder, and how many of these had lost data.</summary>
    public (int All, int WithLoss) Recoveries { get; init; }

    /// <summary>The states in which nodes have loaded the data of a member. They show on which ways nodes became members.</summary>
    public IReadOnlySet<NodeState> LoadedIn { get; init; } = new HashSet<NodeState>();

    /// <summary>Returns the figures in one line.</summary>
    public override string ToString() =>
        $"seed {Seed}: {(Violation is null ? "well" : Violation.Rule)} after {Lived.TotalSeconds:F0} s, {Events} events, "
        + $"{Messages} messages, "
        + $"{Done} operations, {LedTerms} terms, {Committed} entries, {Faults.Values.Sum()} faults"
        + (Calls > 0 ? $", {Calls} calls, {Moves} slots taken over" : "")
        + (Recoveries.All > 0 ? $", {Recoveries.All} shards recovered, {Recoveries.WithLoss} with a loss" : "")
        + $"; {Features}";
}
