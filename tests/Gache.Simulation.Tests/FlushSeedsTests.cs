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

    [Fact]
    public void Reads_under_leases_miss_no_flush() =>
        PlayedSeeds.Play(LeaseSeedsTests.OfFollowers(seed: 0) with { HasLargeFlushes = true }, 2)
            .HaveEach(5, RedisCounts.Flushes, RedisCounts.ReadsBesideSweeps);
}
