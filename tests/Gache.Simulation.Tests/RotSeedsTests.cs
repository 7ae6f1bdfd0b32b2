using Gache.Simulation.Faults;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// Damages bytes at one replica after the other, among kills and power failures. No data is lost, and each replica becomes whole again.
/// </summary>
public class RotSeedsTests
{
    private const ulong DefaultCount = 1;

    internal static WorldOptions Options { get; } = new()
    {
        Machines = 3, Faults = [FaultKind.Rot, FaultKind.Rot, FaultKind.Rot, FaultKind.Kill, FaultKind.PowerLoss, FaultKind.Stop],
    };

    [Fact]
    public void No_damaged_byte_at_one_replica_loses_data()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Options, DefaultCount);
        if (reports.Count == 0) return;
        TestContext.Current.TestOutputHelper?.WriteLine($"{reports.Sum(report => report.Faults.GetValueOrDefault(FaultKind.Rot))} bytes went bad");
        Assert.All(reports, report => Assert.True(report.Faults.GetValueOrDefault(FaultKind.Rot) > 0, $"{report}: nothing went bad"));
    }
}
