using Gache.Archive;
using Gache.Cli.Backups.Restores;
using Gache.Cli.Operate.Api;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Cli.Tests.Backups;

/// <summary>Checks which waiting shard gets which slots, and which sets of nodes <c>cluster init --from</c> refuses.</summary>
public sealed class RestorePlanTests
{
    private static readonly RestoreJson First = new("1", "n1:1", ["n1:1", "n2:1"], "n1:1", CreatesShard: true, CreatesCluster: true)
    {
        Slots = "0-16383", MaxStoreBytes = 100, FreeDiskBytes = 100,
    };

    private static readonly RestoreJson Second = First with { Id = "2", Api = "n2:1", CreatesShard = false, CreatesCluster = false };

    [Theory]
    [InlineData("0-9,8192-16383 10-8191", "0-8191 8192-16383", "10-8191 0-9,8192-16383", "")]
    [InlineData("0-99 100-16383", "8192-16383 0-8191", "100-16383 0-99", "")]
    [InlineData("100-16383 0-99", "0-16383 -", "100-16383 0-99", "")]
    [InlineData("0-4095 4096-8191 8192-12287 12288-16383", "0-8191 8192-16383 - -", "0-4095 8192-12287 4096-8191 12288-16383", "")]
    [InlineData("0-16383", "0-5460 5461-10921 10922-16383", "0-16383 - -|0-5460 5461-10921 10922-16383", "without slots|CROSSSLOT")]
    [InlineData("0-16383", "0-8191 8192-16383 - -", "0-16383 - - -|0-4095 8192-12287 4096-8191 12288-16383", "without slots|CROSSSLOT")]
    [InlineData("0-99 100-16383", "0-16383", "0-16383", "merged")]
    [InlineData("0-9 10-99 100-16383", "0-8191 8192-16383", "0-99 100-16383|0-8191 8192-16383", "merged|CROSSSLOT")]
    [InlineData("0-16383", "0-8191 8192-16383", "0-16383 -|0-8191 8192-16383", "without slots|CROSSSLOT")]
    public void Slots_of_a_former_shard_stay_together_and_any_change_is_told(string former, string planned, string plans, string warnings)
    {
        SlotPlan[] found = [.. SlotPlan.List(Parse(former), Parse(planned))];

        Assert.Equal(plans.Split('|').Select(Parse), found.Select(static plan => plan.Slots.ToArray()));
        foreach ((SlotPlan plan, string warning) in found.Zip(warnings.Split('|')))
            Assert.True(warning is "" ? plan.Warning is null : plan.Warning!.Contains(warning, StringComparison.Ordinal), plan.Warning);
    }

    [Fact]
    public void The_nodes_must_make_exactly_one_whole_cluster()
    {
        foreach ((RestoreJson[] nodes, string reason) in new (RestoreJson[], string)[]
        {
            ([Second], "none of the listed nodes is configured to create"),
            ([First, Second with { CreatesCluster = true }], "would each create"),
            ([First with { Slots = "0-8191" }, Second], "slots 8192-16383"),
        })
        {
            Assert.Contains(reason, Assert.Throws<BackupFailedException>(Of(nodes).ListShards).Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(49, 10, false, null)]
    [InlineData(50, 10, false, "n2:1 has only 50")]
    [InlineData(50, 50, true, null)]
    [InlineData(10, 51, false, "on each disk")]
    public void The_data_must_fit_at_each_node_that_may_vote(long storeBytes, long snapshotBytes, bool isSpare, string? reason)
    {
        WaitingShard shard = Assert.Single(Of(First, Second with { MaxStoreBytes = 50, Spare = isSpare }).ListShards());

        string? why = shard.WhyTooSmall(storeBytes, snapshotBytes);

        Assert.True(reason is null ? why is null : why!.Contains(reason, StringComparison.Ordinal), why);
    }

    [Theory]
    [InlineData(null, null, 0, "add --overflow")]
    [InlineData("db0/bull:*", null, 0, null)]
    [InlineData(null, 5_000L, 0, null)]
    [InlineData("db0/bull:*", 500L, 0, "Raise --max-data")]
    [InlineData("db0/bull:*", null, 45, "Raise --max-memory")]
    public void Data_beyond_the_memory_needs_an_option_at_each_voter(string? overflow, long? maxData, long pinnedBytes, string? advice)
    {
        RestoreJson first = First with { Overflow = "db0/*", MaxStoreBytes = 50, FreeDiskBytes = 2_000 };
        RestoreJson second = Second with { Overflow = overflow, MaxDataBytes = maxData, MaxStoreBytes = 50, FreeDiskBytes = 2_000 };
        WaitingShard shard = Assert.Single(Of(first, second).ListShards());

        string? why = shard.WhyTooSmall(storeBytes: 500, snapshotBytes: 500, pinnedBytes);

        Assert.True(advice is null ? why is null : why!.EndsWith(advice, StringComparison.Ordinal), why);
        if (advice is null) Assert.Contains("on each disk", shard.WhyTooSmall(500, 800), StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_that_answers_through_a_tunnel_is_not_asked_at_its_own_address()
    {
        var nodes = new WaitingNodes();
        nodes.Add("localhost:9", First);

        Assert.Equal(["n2:1"], nodes.FindUnasked(["localhost:9"]));
        Assert.Equal("localhost:9", Assert.Single(nodes.ListShards()).Address);
    }

    private static WaitingNodes Of(params RestoreJson[] reports)
    {
        var nodes = new WaitingNodes();
        foreach (RestoreJson report in reports) nodes.Add(report.Api, report);
        return nodes;
    }

    private static SlotSet[] Parse(string shards) =>
        [.. shards.Split(' ').Select(static text => SlotSet.TryParse(text, out SlotSet slots) ? slots : new SlotSet())];
}
