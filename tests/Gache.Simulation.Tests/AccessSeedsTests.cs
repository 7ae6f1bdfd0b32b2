using Gache.Simulation.Tests.Access;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Rights in clusters of shards under faults (P13). Administrators change them while leaders die, their slot moves, nodes are cut off and clocks drift.
/// </summary>
public class AccessSeedsTests
{
    internal const ulong DefaultCount = 1;

    internal static WorldOptions Options { get; } = ShardSeedsTests.Options with
    {
        ServerPart = static (world, random) => new RightsWorld(world, random, Enumerable.Range(0, ShardSeedsTests.Options.Workload.Keys).Select(ShardSeedsTests.Options.Workload.KeyOf)),
    };

    /// <summary>The same while shards lose machines, and with them rights.</summary>
    internal static WorldOptions Losing { get; } = DisasterSeedsTests.Options with { ServerPart = Options.ServerPart };

    [ThoroughFact]
    public void Rights_that_a_shard_lost_come_back_from_the_copies_of_other_nodes()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Losing, DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Recoveries.All) > reports.Count, "too few shards were lost");
    }

    [Fact]
    public void No_node_gives_a_right_that_ended_more_than_a_second_ago()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Judged) > 500 * reports.Count, "too few requests were judged");
    }
}
