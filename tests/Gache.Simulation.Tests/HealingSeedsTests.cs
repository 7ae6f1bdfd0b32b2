using Gache.Simulation.Nodes;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Machines die for good among all other faults, and nobody removes them. Each shard must swap them and return to its size (P15), while
/// P1, P7 and P9 hold. A member that comes back must keep its data. A rollout with the default times stops no shard (P17).
/// </summary>
public class HealingSeedsTests
{
    internal static WorldOptions Options { get; } = new()
    {
        HasDeaths = true,
        Replica = NodeSizes.Replica with { ReplaceAfter = TimeSpan.FromSeconds(3) },
        Duration = TimeSpan.FromMinutes(3),
        TraceLines = SeedVariables.TraceLines,
    };

    [Fact]
    public void A_shard_outlives_any_number_of_deaths_in_turn() => HaveDeaths(PlayedSeeds.Play(Options, Thorough.IsOn ? 3ul : 1ul));

    [Fact]
    public void Shards_outlive_deaths_while_slots_move() =>
        HaveDeaths(PlayedSeeds.Play(ShardSeedsTests.Options with { HasDeaths = true, Replica = Options.Replica }, 1));

    [Fact]
    public void A_rollout_stops_no_shard() => PlayedSeeds.Play(OfRollouts, 4).HaveEach(3, "replaced machines");

    /// <summary>Returns a world without other faults. Each fourth has two shards.</summary>
    internal static WorldOptions OfRollouts(ulong seed) =>
        MixedWorld.Of(Features.DefaultTimes | (seed % 4 == 0 ? Features.Shards : Features.None), seconds: 60) with
        {
            HasRollouts = true,
            Faults = [],
            MovesSlots = false,
            MostHealing = TimeSpan.FromMinutes(3),
        };

    private static void HaveDeaths(IReadOnlyList<WorldReport> reports) =>
        Assert.True(reports.Sum(report => report.Deaths) >= 2 * reports.Count, "hardly any machine died");
}
