using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>With <c>--bootstrap manual</c>, no empty database serves without an init (P8).</summary>
public class BootstrapSeedsTests
{
    /// <summary>Returns a short world. Its start and its end matter.</summary>
    internal static WorldOptions Options(Features layout) =>
        MixedWorld.Of(layout | Features.ManualBootstrap | Features.DefaultTimes, seconds: 3);

    [Theory]
    [InlineData(Features.None)]
    [ThoroughData(Features.PlannedShards)]
    [ThoroughData(Features.Shards)]
    public void No_seed_serves_an_empty_database_without_an_init(Features layout) =>
        PlayedSeeds.Play(Options(layout), defaultCount: 1).HaveEach(1, "re-imaged clusters");
}
