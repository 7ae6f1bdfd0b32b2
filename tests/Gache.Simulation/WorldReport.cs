using Gache.Node.Life;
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

    /// <summary>The number of states that were replayed from the past of a member.</summary>
    public int PastMoments { get; init; }

    /// <summary>The number of changes that watches reported.</summary>
    public int Watched { get; init; }

    /// <summary>How often a watch continued where another one had ended.</summary>
    public int Resumed { get; init; }

    /// <summary>How often a watch could not continue, because the history did not reach back far enough.</summary>
    public int Compacted { get; init; }

    /// <summary>How many processes had more changes to report than memory holds.</summary>
    public int HistoryFiles { get; init; }

    /// <summary>How many exchanges of gossip another cluster started, most of them with nodes of this one.</summary>
    public long ForeignExchanges { get; init; }

    /// <summary>How many shards were recovered from one folder, and how many of these had lost data.</summary>
    public (int All, int WithLoss) Recoveries { get; init; }

    /// <summary>The number of transfers that were carried out.</summary>
    public int Transfers { get; init; }

    /// <summary>The part of <see cref="Transfers"/> whose keys are in several slots.</summary>
    public int TransfersAcrossSlots { get; init; }

    /// <summary>The number of linearizable reads that followers and learners answered.</summary>
    public int ReadsAtFollowers { get; init; }

    /// <summary>The number of scans that reached their end.</summary>
    public int Scans { get; init; }

    /// <summary>How often the part of the server was judged that ran in the world.</summary>
    public int Judged { get; init; }

    /// <summary>The states in which nodes have loaded the data of a member. They show on which ways nodes became members.</summary>
    public IReadOnlySet<NodeState> LoadedIn { get; init; } = new HashSet<NodeState>();

    /// <summary>Returns the figures in one line.</summary>
    public override string ToString() =>
        $"seed {Seed}: {(Violation is null ? "well" : Violation.Rule)} after {Lived.TotalSeconds:F0} s, {Events} events, "
        + $"{Messages} messages, "
        + $"{Done} operations, {LedTerms} terms, {Committed} entries, {Faults.Values.Sum()} faults"
        + (Calls > 0 ? $", {Calls} calls, {Moves} slots taken over, {ForeignExchanges} exchanges begun by strangers" : "")
        + (Watched > 0
            ? $", {Watched} changes watched, {Resumed} watches resumed, {Compacted} compacted, {HistoryFiles} histories in files"
            : "")
        + (Recoveries.All > 0 ? $", {Recoveries.All} shards recovered, {Recoveries.WithLoss} with a loss" : "")
        + (Transfers > 0 ? $", {Transfers} transfers, {Scans} scans" : "")
        + (ReadsAtFollowers > 0 ? $", {ReadsAtFollowers} reads at followers" : "")
        + (Judged > 0 ? $", {Judged} requests judged" : "");
}
