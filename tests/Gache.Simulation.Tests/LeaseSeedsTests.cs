using Gache.Simulation.Faults;
using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds whose leaders are replaced while they hold a lease (P6).</summary>
public class LeaseSeedsTests
{
    /// <summary>Pauses, transfers, changes of the members, and clocks that drift by up to 10 %.</summary>
    internal static WorldOptions Options { get; } = MixedWorld.Of(Features.Leases | Features.FollowerReads, seconds: 20) with
    {
        Plot = RedisPlot.Coups,
        Faults = [FaultKind.Pause, FaultKind.Join, FaultKind.Wipe, FaultKind.Stop, FaultKind.Reset, FaultKind.Clock, FaultKind.AtMessage],
    };

    [Fact]
    public void Leased_reads_are_linearizable()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, 4);
        reports.HaveEach(100, RedisCounts.FreshReads);
        reports.HaveEach(1, RedisCounts.Coups);
    }

    [Fact]
    public void Only_leased_reads_go_wrong_when_a_clock_stands_still()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options with { Plot = RedisPlot.FrozenClocks, Faults = [] }, 4);
        if (reports.Count >= 4) Assert.True(reports.Total(RedisCounts.FrozenReads) > 0, "no frozen leader has served an old value");
    }
}
