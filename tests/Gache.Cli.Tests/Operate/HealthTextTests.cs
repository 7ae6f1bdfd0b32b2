using Gache.Cli.Operate.Api;
using Gache.Cli.Operate.View;
using Xunit;

namespace Gache.Cli.Tests.Operate;

/// <summary>Checks the first line of <c>cluster show</c>.</summary>
public sealed class HealthTextTests
{
    private static readonly AlarmsJson NoAlarms = new([], []);

    [Fact]
    public void A_cluster_without_a_fault_is_counted()
    {
        Assert.Equal("All is well: this node serves all keys.", Sentence(NoAlarms, Shard(0, 16_383, true)));
        Assert.Equal("All is well: 3 nodes serve all keys.", Sentence(NoAlarms, Shard(0, 16_383, true, true, true)));
        Assert.Equal(
            "All is well: 2 shards on 3 nodes serve all keys.", Sentence(NoAlarms, Shard(0, 9, true), Shard(10, 16_383, true, true)));
    }

    [Fact]
    public void A_silent_voter_goes_before_an_alarm()
    {
        const string Served = "All keys are served, but ";
        var raised = new AlarmsJson([new("memory-low", "text", ["n0:0"])], []);
        ShardJson whole = Shard(0, 16_383, true, true, true);

        Assert.Equal($"{Served}an alarm is raised.", Sentence(raised, whole));
        Assert.StartsWith("All is well", Sentence(new([new("insecure", "text", ["n0:0"])], []), whole), StringComparison.Ordinal);
        Assert.Equal($"{Served}the alarms are not known.", Sentence(null, whole));
        Assert.Equal($"{Served}n0:1 does not answer.", Sentence(raised with { Missing = ["n0:1", "no-member:1"] }, whole));
        Assert.Equal($"{Served}2 nodes do not answer: n0:1, n0:4.", Sentence(raised, Shard(0, 16_383, true, false, true, true, false)));
    }

    [Fact]
    public void A_silent_learner_hides_no_alarm_and_fails_no_check()
    {
        ShardJson shard = Shard(0, 16_383, true, false);
        shard = shard with { Members = [shard.Members[0], shard.Members[1] with { Role = "learner" }] };

        Assert.Equal("All keys are served, but n0:1 does not answer.", Sentence(NoAlarms, shard));
        Assert.Null(HealthText.FindFault(new([shard]), NoAlarms));
        Assert.Equal("All keys are served, but an alarm is raised.", Sentence(new([new("memory-low", "text", ["n0:0"])], []), shard));
    }

    [Fact]
    public void Keys_that_are_not_served_go_before_all_else()
    {
        Assert.Equal("Keys in 1 slot are unavailable: no shard owns these slots.", Sentence(null, Shard(1, 16_383, true, false, true)));
        Assert.Equal(
            "Keys in 10 slots are unavailable: shard s0 has no leader.",
            Sentence(NoAlarms, Shard(0, 9, true, false, false) with { Leader = "" }, Shard(10, 16_383, true)));
    }

    private static string Sentence(AlarmsJson? report, params ShardJson[] shards) => HealthText.Sentence(new(shards), report);

    /// <summary>Returns a shard whose first member leads.</summary>
    private static ShardJson Shard(int first, int last, params bool[] reachable) => new()
    {
        Shard = $"s{first}",
        Leader = $"n{first}:0",
        Slots = [[first, last]],
        Members = [.. reachable.Select((isUp, i) => new MemberJson { Api = $"n{first}:{i}", Role = "voter", Reachable = isUp })],
    };
}
