using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Clusters of shards under faults: founding by grants, gossip, slots that move back and forth, and calls from another cluster.
/// </summary>
public class ShardSeedsTests
{
    internal const ulong DefaultCount = 1;

    /// <summary>
    /// Two shards of three nodes, and a third that joins later without slots. The keys are in few slots, so that moves and clients meet.
    /// </summary>
    internal static WorldOptions Options { get; } = new()
    {
        Shards = 2,
        Duration = TimeSpan.FromMinutes(2),
        TraceLines = SeedVariables.TraceLines,
        Workload = new WorkloadOptions { Clients = 5, Keys = 16, Tags = 4, MostThinking = TimeSpan.FromMilliseconds(700) },
    };

    /// <summary>
    /// A busier cluster, for faults that need a write at the moment of a hand-over. It has few writes with idempotency keys: their answers
    /// are kept, so a stream of small chunks would carry them for most of the run.
    /// </summary>
    internal static WorldOptions Busy { get; } = Options with
    {
        Workload = new WorkloadOptions { Clients = 10, Keys = 8, Tags = 2, MostThinking = TimeSpan.FromMilliseconds(150), LatestRepeat = TimeSpan.FromMilliseconds(300), Keyed = 0.05 },
    };

    /// <summary>In the short form, the worlds of <see cref="WatchSeedsTests"/> check the same. They are these, with watchers.</summary>
    [ThoroughFact]
    public void No_seed_loses_or_doubles_a_slot()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Moves) > 10 * reports.Count, "few slots moved");
        Assert.All(reports, r => Assert.True(r.ForeignExchanges > 100, "the other cluster called too rarely"));
    }

    [ThoroughFact]
    public void The_same_seed_gives_the_same_history_of_shards_with_watches_and_rights()
    {
        WorldOptions world = AccessSeedsTests.Options with { Watchers = 4, Duration = TimeSpan.FromSeconds(20) };
        PlayedSeeds.AreRepeatable(world, 1);
    }
}
