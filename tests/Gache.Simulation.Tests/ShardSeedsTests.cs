using Gache.Simulation.Redis;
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

    private static WorldOptions OfBusySlot => MixedWorld.Of(Features.Shards, seconds: 8) with { MovesSlots = false };

    [Fact]
    public void No_seed_loses_or_doubles_a_slot_or_a_watched_change()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options with { Features = Features.Upgrades | Features.Watchers }, 1);
        Assert.True(reports.Sum(r => r.Moves) >= 10 * reports.Count, "few slots moved");
        reports.HaveEach(100, "exchanges of a foreign cluster", "watched changes");
        Assert.InRange(reports.Total("compacted watches"), 0, reports.Total("resumed watches") / 10);
    }

    [Fact]
    public void A_large_slot_moves_without_an_error_while_pipelines_outrun_its_stream() =>
        PlayedSeeds.Play(OfBusySlot with { Faults = [], Plot = RedisPlot.BusySlot }, 2)
            .HaveEach(1, RedisCounts.BusyMoves, RedisCounts.SlowedWrites);

    [Fact]
    public void Faults_during_such_a_move_lose_no_write() =>
        PlayedSeeds.Play(OfBusySlot with { Plot = RedisPlot.BusySlotAndFaults }, 2).HaveEach(1, RedisCounts.SlowedWrites);
}
