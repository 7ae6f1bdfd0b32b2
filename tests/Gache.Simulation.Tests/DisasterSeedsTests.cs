using Gache.Node.Life;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Shards lose all machines except one data folder, and continue from it while slots move. No data of that folder or of other shards is
/// lost.
/// </summary>
public class DisasterSeedsTests
{
    internal static ulong DefaultCount => Thorough.IsOn ? 2ul : 1ul;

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
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Recoveries.All) > reports.Count, "too few shards were lost");
        Assert.True(reports.Sum(r => r.Recoveries.WithLoss) > reports.Count / 8, "too few shards lost data");
        Assert.Contains(reports, r => r.LoadedIn.Contains(NodeState.Recovering));
    }
}
