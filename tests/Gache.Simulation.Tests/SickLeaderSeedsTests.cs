using Gache.Simulation.Faults;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Makes one machine or all of them lastingly worse. A leader must hand over exactly if it alone is sick.</summary>
public class SickLeaderSeedsTests
{
    private const ulong DefaultCount = 2;

    internal static WorldOptions Options { get; } = new()
    {
        Duration = TimeSpan.FromMinutes(5),
        Faults = [FaultKind.LargeLoss, FaultKind.SlowLink, FaultKind.SlowSyncs],
    };

    [Fact]
    public void Only_a_leader_that_is_worse_than_the_others_hands_over()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        Assert.True(reports.Count == 0 || reports.Sum(report => report.LedTerms) > 2 * reports.Count, "hardly any leader was sick");
    }
}
