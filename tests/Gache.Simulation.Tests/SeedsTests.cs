using Gache.Lifecycle;
using Gache.Simulation.Faults;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>Whole clusters under faults.</summary>
public class SeedsTests
{
    [Fact]
    public void No_seed_breaks_a_promise() => PlayedSeeds.Play(new WorldOptions(), 2);

    [ThoroughFact]
    public void Worlds_see_every_kind_of_fault()
    {
        var shorter = new WorldOptions { Duration = TimeSpan.FromMinutes(2) };
        HashSet<FaultKind> unseen = [.. Enum.GetValues<FaultKind>()];
        HashSet<NodeState> ways = [NodeState.Starting, NodeState.Bootstrapping, NodeState.Joining, NodeState.Rejoining];
        foreach (ulong seed in SeedVariables.Range(30).TakeWhile(_ => unseen.Count + ways.Count > 0))
        {
            // Some faults need a whole shard, so later worlds have only those that are missing. An old folder makes a member rejoin.
            FaultKind[] faults = unseen.Count > 0 ? [.. unseen, FaultKind.Reset] : [FaultKind.OldCopy, FaultKind.Reset];
            WorldReport report = new World(seed, shorter with { Faults = faults }).Run();
            Assert.Null(report.Violation);
            unseen.RemoveWhere(kind => report.Faults.GetValueOrDefault(kind) > 0);
            ways.ExceptWith(report.LoadedIn);
        }

        Assert.Empty(unseen);
        Assert.Empty(ways);
    }
}
