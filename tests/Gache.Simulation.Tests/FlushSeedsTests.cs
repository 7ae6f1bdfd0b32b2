using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds whose clients write and read a database while its flushed keys are deleted in slices (P5, P6).</summary>
public class FlushSeedsTests
{
    /// <summary>Returns a world with all faults. Its short log makes members take and load snapshots during a sweep.</summary>
    internal static WorldOptions Of(Features features)
    {
        WorldOptions options = MixedWorld.Of(features, seconds: 20);
        return options with { HasLargeFlushes = true, Replica = options.Replica with { KeptBeforeSnapshotBytes = 0 } };
    }

    [Theory]
    [InlineData(Features.None)]
    [InlineData(Features.Shards)]
    public void A_flush_is_atomic_and_keeps_later_writes_through_faults_and_moves(Features layout) =>
        PlayedSeeds.Play(Of(layout), 2).HaveEach(5, RedisCounts.Flushes, RedisCounts.ReadsBesideSweeps);

    [Theory]
    [InlineData(Features.None)]
    [InlineData(Features.Shards)]
    public void So_is_a_flush_of_database_0_and_one_in_a_transaction(Features layout)
    {
        WorldOptions options = Of(layout);
        PlayedSeeds.Play(options with { FlushesDatabase0 = true, Workload = options.Workload with { Clients = 0 } }, 2)
            .HaveEach(5, RedisCounts.Flushes, RedisCounts.ReadsBesideSweeps);
    }

    [Fact]
    public void Reads_under_leases_miss_no_flush() =>
        PlayedSeeds.Play(LeaseSeedsTests.OfFollowers(seed: 0) with { HasLargeFlushes = true }, 2)
            .HaveEach(5, RedisCounts.Flushes, RedisCounts.ReadsBesideSweeps);
}
