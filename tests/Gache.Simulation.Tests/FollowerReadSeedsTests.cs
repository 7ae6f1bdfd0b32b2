using Gache.Simulation.Workload;
using Gache.Tests;
using Xunit;

namespace Gache.Simulation.Tests;

/// <summary>P6: histories with reads at all members are linearizable, under all faults, changes of members and moves of slots.</summary>
public class FollowerReadSeedsTests
{
    /// <summary>Worlds with many readers that ask any member, and with keys that expire soon.</summary>
    internal static WorldOptions Options { get; } = new()
    {
        FollowersRead = true,
        Duration = TimeSpan.FromMinutes(2),
        TraceLines = SeedVariables.TraceLines,
        Workload = new WorkloadOptions
        {
            Clients = 12, MostThinking = TimeSpan.FromMilliseconds(300), Mix = [20, 5, 5, 65, 5], AsksLeader = 0.2,
            LongestTtl = TimeSpan.FromMilliseconds(500),
        },
    };

    [Fact]
    public void Reads_at_all_members_of_a_shard_are_linearizable() =>
        AssertFollowersRead(PlayedSeeds.Play(Options, Thorough.IsOn ? 3ul : 1ul));

    [Fact]
    public void Reads_at_all_members_are_linearizable_while_slots_move() =>
        AssertFollowersRead(PlayedSeeds.Play(ShardSeedsTests.Busy with { FollowersRead = true }, 1));

    private static void AssertFollowersRead(IReadOnlyList<WorldReport> reports) =>
        Assert.All(reports, static report => Assert.True(report.ReadsAtFollowers > 0, $"no follower answered a read: {report}"));
}
