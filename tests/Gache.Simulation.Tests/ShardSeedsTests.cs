using Gache.Simulation.Workload;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Clusters of shards under faults: founding by grants, gossip, slots that move back and forth, and calls from another cluster.
/// </summary>
public class ShardSeedsTests
{
    /// <summary>
    /// Two shards of three nodes, and a third that joins later without slots. The keys are in few slots, so that moves and clients meet.
    /// </summary>
    internal static WorldOptions Options { get; } = new()
    {
        Shards = 2,
        Duration = TimeSpan.FromMinutes(2),
        Workload = new WorkloadOptions { Clients = 5, Keys = 16, Tags = 4, MostThinking = TimeSpan.FromMilliseconds(700) },
    };

    [Fact]
    public void No_seed_loses_or_doubles_a_slot_or_a_watched_change()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options with { Features = Features.Upgrades | Features.Watchers }, 1);
        Assert.True(reports.Sum(r => r.Moves) >= 10 * reports.Count, "few slots moved");
        reports.HaveEach(100, "exchanges of a foreign cluster", "watched changes");
        Assert.InRange(reports.Total("compacted watches"), 0, reports.Total("resumed watches") / 10);
    }
}
