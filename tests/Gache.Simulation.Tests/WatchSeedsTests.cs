using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Watches in clusters of shards under faults. Each reports every committed change of its keys once, and in order for each key.
/// </summary>
public class WatchSeedsTests
{
    private const ulong DefaultCount = 1;

    private static WorldOptions Options { get; } = ShardSeedsTests.Options with { Watchers = 4 };

    [Fact]
    public void No_watch_misses_doubles_or_disorders_a_change()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        if (reports.Count == 0) return;
        Assert.True(reports.Sum(r => r.Moves) > 10 * reports.Count, "few slots moved");
        Assert.True(reports.Sum(r => r.Watched) > 100 * reports.Count, "too few changes were watched");
        Assert.True(reports.Sum(r => r.Resumed) > 10 * reports.Count, "too few watches were resumed");
        Assert.True(reports.Sum(r => r.HistoryFiles) > reports.Count, "too few histories exceeded the memory");
        Assert.True(reports.Sum(r => r.Compacted) * 10 < reports.Sum(r => r.Resumed), "most watches could not be resumed");
    }
}
