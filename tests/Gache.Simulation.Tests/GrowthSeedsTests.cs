using Gache.Simulation.Shards;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// P8 and P9 in clusters that start with <c>--shards</c> or grow by <c>--add-to</c>, and gossip at their raft ports. Their nodes take the
/// options of the cluster, and its settings change under faults.
/// </summary>
public class GrowthSeedsTests
{
    [Theory]
    [InlineData(ClusterStart.Shards)]
    [InlineData(ClusterStart.AddTo)]
    public void No_seed_founds_twice_or_loses_a_setting(ClusterStart start)
    {
        WorldOptions world = ShardSeedsTests.Options with
        {
            Start = start,
            SharesOptions = true,
            ServerPart = static (world, random) => new SettingsWorld(world, random),
            Duration = TimeSpan.FromSeconds(45),
        };
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(world, ShardSeedsTests.DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(report => report.Moves) > 0, "no slot moved");
        Assert.True(reports.Sum(report => report.Judged) > 0, "no change of a setting was confirmed");
    }
}
