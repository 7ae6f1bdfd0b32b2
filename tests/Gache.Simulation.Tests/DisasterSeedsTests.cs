using Gache.Lifecycle;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Shards lose all machines except one data folder, and continue from it while slots move. No data of that folder or of other shards is
/// lost. Rights that a shard has lost come back from the copies of other nodes (P13).
/// </summary>
public class DisasterSeedsTests
{
    /// <summary>Only clients of single keys, because the effect of a loss is defined for each key alone.</summary>
    internal static WorldOptions Options { get; } = ShardSeedsTests.Options with
    {
        HasDisasters = true,
        OwnKeysClients = 0,
        HasExpiryBursts = false,
        Duration = TimeSpan.FromMinutes(3),
    };

    [Fact]
    public void No_lost_majority_costs_more_than_it_must()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options with { Features = Features.Upgrades | Features.Users }, 2);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Recoveries.All) > reports.Count, "too few shards were lost");
        Assert.True(reports.Sum(r => r.Recoveries.WithLoss) > reports.Count / 8, "too few shards lost data");
        Assert.Contains(reports, r => r.LoadedIn.Contains(NodeState.Recovering));
    }
}
