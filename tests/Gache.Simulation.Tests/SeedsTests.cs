using Gache.Node.Life;
using Gache.Simulation.Faults;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Whole clusters under faults.</summary>
public class SeedsTests
{
    private const ulong SeedThatWipes = 18; // few worlds wipe a folder, so it saves time to play this one first

    [Fact]
    public void No_seed_breaks_a_promise() => PlayedSeeds.Play(new WorldOptions(), 2);

    [ThoroughFact]
    public void Worlds_see_every_kind_of_fault()
    {
        var shorter = new WorldOptions { Duration = TimeSpan.FromMinutes(2) };
        HashSet<FaultKind> unseen = [.. Enum.GetValues<FaultKind>()];
        HashSet<NodeState> ways = [NodeState.Starting, NodeState.Bootstrapping, NodeState.Joining, NodeState.Rejoining];
        foreach (ulong seed in SeedVariables.Range(30).OrderBy(seed => seed != SeedThatWipes).TakeWhile(_ => unseen.Count + ways.Count > 0))
        {
            WorldReport report = new World(seed, shorter).Run();
            Assert.Null(report.Violation);
            unseen.RemoveWhere(kind => report.Faults.GetValueOrDefault(kind) > 0);
            ways.ExceptWith(report.LoadedIn);
        }

        Assert.Empty(unseen);
        Assert.Empty(ways);
    }
}
