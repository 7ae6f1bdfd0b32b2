using Gache.Replication;
using Gache.Replication.Past;
using Gache.Simulation.Faults;
using Gache.Simulation.Nodes;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>P16: a moment of the past is a state that existed, at the right place by the leaders' clocks.</summary>
public class PastSeedsTests
{
    private static readonly ReplicaOptions Keeping =
        NodeSizes.Replica with { Past = new PastRetention(TimeSpan.FromSeconds(30), 512 << 10), KeptSampleEvery = 16 };

    /// <summary>Large commands, with the faults that the seed draws.</summary>
    internal static WorldOptions Options { get; } = RedisSeedsTests.OfLargeCommands with { Replica = Keeping };

    internal static WorldOptions OfClocks { get; } = Options with { Faults = [FaultKind.Clock, FaultKind.Kill, FaultKind.Isolate] };

    internal static WorldOptions OfShards { get; } = ShardSeedsTests.Options with { Replica = Keeping, Duration = TimeSpan.FromMinutes(1) };

    [Fact]
    public void No_fault_makes_a_moment_wrong() => HaveMoments(PlayedSeeds.Play(Options, 2));

    [Fact]
    public void No_jump_of_a_clock_makes_a_moment_wrong() => HaveMoments(PlayedSeeds.Play(OfClocks, 1));

    [Fact]
    public void A_moment_has_all_slots_while_they_move() => HaveMoments(PlayedSeeds.Play(OfShards, 1));

    private static void HaveMoments(IReadOnlyList<WorldReport> reports) =>
        Assert.True(reports.Sum(report => report.PastMoments) >= 3 * reports.Count, "hardly any moment could be had");
}
