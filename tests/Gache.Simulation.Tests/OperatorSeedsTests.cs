using Gache.Simulation.Faults;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>
/// An operator restarts, wipes, re-images, restores, grows and replaces machines, and reuses addresses, with the default times. With
/// <c>--bootstrap manual</c>, no empty database serves without an init (P8). When all is calm, no swap is due and the voters stay (P15),
/// and there is a redundancy alarm exactly if the shard tolerates fewer failures than it should.
/// </summary>
public class OperatorSeedsTests
{
    [Fact]
    public void No_operator_makes_a_second_database_unsettles_the_voters_or_misses_an_alarm()
    {
        IReadOnlyList<WorldReport> reports = PlayedSeeds.Play(Draw, defaultCount: 5);

        if (reports is [{ Seed: 1 }, ..]) Assert.NotEqual(0, reports.Total("restores"));
        if (reports.Count >= 5) reports.HaveEach(1, "replaced machines");
        string[] rarer = reports.Count >= 20 ? ["reused addresses", "re-imaged machines", "earlier answers of DNS"] : [];
        Assert.All(rarer, name => Assert.NotEqual(0, reports.Total(name)));
    }

    /// <summary>Returns the world without DNS.</summary>
    internal static WorldOptions Options(Features layout = Features.None, int seconds = 60)
    {
        WorldOptions mixed = MixedWorld.Of(layout | Features.Deaths | Features.ManualBootstrap | Features.DefaultTimes, seconds);
        return mixed with
        {
            HasOperator = true,
            MovesSlots = layout == Features.Growth,
            Faults = [FaultKind.Kill, FaultKind.Stop, FaultKind.Stop, FaultKind.PowerLoss, FaultKind.Wipe, FaultKind.Join, FaultKind.Reset],
            Workload = mixed.Workload with { MostThinking = TimeSpan.FromSeconds(3) },
        };
    }

    /// <summary>
    /// With even seeds, DNS is slow, fails, and gives the machines each other's IP addresses. Several shards cost three times as much, so
    /// they are rarer. Each third world outlasts <c>--replace-after</c>.
    /// </summary>
    private static WorldOptions Draw(ulong seed)
    {
        Features layout = (seed % 11) switch { 2 => Features.Growth, 4 => Features.Shards, 5 => Features.PlannedShards, _ => default };
        WorldOptions options = Options(layout, seconds: seed % 3 == 0 ? 160 : 60);
        return seed % 2 == 0 ? options with { HasNames = true, Faults = [.. options.Faults!, FaultKind.BlackOut] } : options;
    }
}
