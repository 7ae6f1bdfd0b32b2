using Gache.Simulation.Faults;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Nodes restart and lose their connections while DNS is slow, fails, and gives their addresses to each other.</summary>
public class NameSeedsTests
{
    /// <summary>One shard, whose faults make nodes dial again.</summary>
    internal static WorldOptions Options { get; } = MixedWorld.Of(Features.DefaultTimes, seconds: 30) with
    {
        HasNames = true,
        Faults = [FaultKind.Kill, FaultKind.Reset, FaultKind.BlackOut],
    };

    [Fact]
    public void No_seed_stays_down_while_a_name_server_is() => PlayedSeeds.Play(Options, defaultCount: 3);
}
