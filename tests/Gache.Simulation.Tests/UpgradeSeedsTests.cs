using Gache.Simulation.Shards;
using Gache.Store.Commands;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Upgrades from each earlier feature level, under faults (P5).</summary>
public class UpgradeSeedsTests
{
    private const ulong MostSeeds = 20;

    private static IEnumerable<uint> EarlierLevels => Enumerable.Sequence(FeatureLevels.First, FeatureLevels.Latest - 1, 1u);

    /// <summary>The short form has only the level of the last release.</summary>
    public static TheoryData<uint> PlayedLevels => [.. Thorough.IsOn ? EarlierLevels : EarlierLevels.TakeLast(1)];

    [Fact]
    public void Seeds_begin_at_each_earlier_level_and_mostly_at_the_last_one()
    {
        uint[] drawn = [.. Enumerable.Range(1, 200).Select(static seed => UpgradeOperator.DrawEarlierLevel((ulong)seed))];
        Assert.Equal(EarlierLevels, drawn.Distinct().Order());
        Assert.InRange(drawn.Count(static level => level == FeatureLevels.Latest - 1), 101, 150);
    }

    /// <summary>Only half of the shards begin at the earlier level, so this plays seeds until one has.</summary>
    [Theory]
    [MemberData(nameof(PlayedLevels))]
    public void No_promise_breaks_in_an_upgrade_from(uint level)
    {
        WorldOptions options = MixedWorld.Of(Features.Upgrades | Features.Tallies, seconds: 20) with { EarlierLevel = level };
        foreach (ulong seed in SeedVariables.Range(MostSeeds))
        {
            WorldReport report = new World(seed, options).Run();
            Assert.True(report.Violation is null, $"{report}\n{report.Violation}");
            if (report.Counts.ContainsKey(UpgradeOperator.CountOf(level))) return;
        }

        Assert.Fail($"no shard was upgraded from level {level}");
    }
}
