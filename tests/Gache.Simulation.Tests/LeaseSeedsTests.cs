using Gache.Simulation.Faults;
using Gache.Simulation.Redis;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Worlds whose leaders and followers fail while they hold a lease (P6).</summary>
public class LeaseSeedsTests
{
    /// <summary>Pauses, transfers, changes of the members, and clocks that drift by up to 10 %.</summary>
    internal static WorldOptions Options { get; } = MixedWorld.Of(Features.Leases | Features.FollowerReads, seconds: 20) with
    {
        Plot = RedisPlot.Coups,
        Faults = [FaultKind.Pause, FaultKind.Join, FaultKind.Wipe, FaultKind.Stop, FaultKind.Reset, FaultKind.Clock, FaultKind.AtMessage],
    };

    /// <summary>The same with follower leases, a spare, holders that fail, and TTLs. The seed adds moves, loans or tracking.</summary>
    internal static WorldOptions OfFollowers(ulong seed)
    {
        Features[] more = [Features.None, Features.Shards, Features.LargeCommands, Features.Tracking, Features.Commands];
        return MixedWorld.Of(Features.Leases | Features.FollowerLeases | more[seed % (ulong)more.Length], seconds: 15) with
        {
            Plot = RedisPlot.Coups,
            Faults = [FaultKind.Pause, FaultKind.Kill, FaultKind.Reset, FaultKind.Clock, FaultKind.SlowDisk, FaultKind.BadNetwork],
        };
    }

    [Fact]
    public void Reads_under_follower_leases_are_linearizable_and_writes_wait_only_briefly()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(OfFollowers, 5);
        reports.HaveEach(20, RedisCounts.FollowerLeaseReads);
        reports.HaveEach(1, RedisCounts.SickHolders);
    }

    [Fact]
    public void No_write_goes_wrong_when_the_clock_of_a_follower_stands_still() =>
        PlayedSeeds.Play(OfFollowers(seed: 0) with { Plot = RedisPlot.FrozenClocks, Faults = [] }, 2).HaveEach(5, RedisCounts.SickHolders);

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
