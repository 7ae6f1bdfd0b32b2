using Gache.Simulation.Faults;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Whole clusters under faults.</summary>
[Collection("worlds")]
public class SeedsTests
{
    private const ulong DefaultCount = 14; // CONTRIBUTING.md has the long form

    private readonly WorldOptions options = new() { TraceLines = SeedVariables.TraceLines };

    [Fact]
    public void No_seed_breaks_a_promise()
    {
        PlayedSeeds.Play(options, DefaultCount);
    }

    [Fact]
    public void The_same_seed_gives_the_same_history()
    {
        var world = new WorldOptions { Duration = TimeSpan.FromMinutes(2) };
        PlayedSeeds.AreRepeatable(world, 4);
    }

    [Fact]
    public void Worlds_see_every_kind_of_fault()
    {
        var shorter = new WorldOptions { Duration = TimeSpan.FromMinutes(2) };
        IReadOnlyList<WorldReport> reports = SeedRuns.Play(SeedVariables.Range(30), shorter, Environment.ProcessorCount);
        Assert.All(Enum.GetValues<FaultKind>(), kind => Assert.Contains(reports, r => r.Faults.GetValueOrDefault(kind) > 0));
    }
}
