using Gache.Node.Life.Bootstrap;
using Gache.Primitives;
using Gache.Replication.Node.Founding;
using Xunit;

namespace Gache.Node.Tests.Life.Bootstrap;

/// <summary>P8: checks what nodes with <c>--shards</c> make of the answers of their list.</summary>
public sealed class PlannedClusterTests
{
    private static readonly string[] List = [.. Enumerable.Range(1, 6).Select(Api)];
    private static readonly ClusterPlan Plan = ClusterPlan.OfNewCluster(List, 2, Api(1));

    [Fact]
    public void Each_address_gets_the_shard_and_the_slots_of_its_place()
    {
        ClusterPlan[] plans = [.. List.Select(own => ClusterPlan.OfNewCluster(List, 3, own.ToUpperInvariant()))];

        Assert.Equal(["0-5460", "5461-10921", "10922-16383"], plans.Select(plan => $"{plan.Slots}").Distinct());
        Assert.Equal([Api(3), Api(4)], plans[3].OwnShard);
        Assert.Equal([true, true, false], plans[..3].Select(plan => plan.IsFirstShard));
        Assert.True(ClusterPlan.OfNewCluster(List, 3, Api(7)).IsUnlisted);
    }

    [Fact]
    public void Any_node_that_is_silent_old_misnamed_or_of_another_plan_prevents_the_cluster()
    {
        Assert.Empty(ObjectionsWith(Empty(6)));
        Assert.Equal("n6:8000: nobody answers; ", ObjectionsWith(null));
        Assert.Contains("use --add-to", ObjectionsWith(Member(6, shard: 1)), StringComparison.Ordinal);
        Assert.Contains("calls itself n9:8000", ObjectionsWith(Empty(9)), StringComparison.Ordinal);
        Assert.Contains("neither --shards", ObjectionsWith(Empty(6) with { Plan = null }), StringComparison.Ordinal);
        ClusterPlan reordered = ClusterPlan.OfNewCluster([.. List.OrderDescending(StringComparer.Ordinal)], 2, Api(6));
        Assert.Contains("the same --raft-join", ObjectionsWith(Empty(6) with { Plan = reordered.Text }), StringComparison.Ordinal);

        static string ObjectionsWith(FolderReport? last) =>
            PlannedCluster.ObjectionsToCreating(Plan, Heard([.. Enumerable.Range(1, 5).Select(Empty), last]));
    }

    [Fact]
    public void A_later_shard_asks_only_members_of_a_cluster_with_its_own_plan()
    {
        Assert.Empty(PlannedCluster.FindCluster(Plan, Heard(Empty(1), Member(2, shard: 1) with { Plan = "another" })).Members);
        Assert.Empty(PlannedCluster.FindCluster(Plan, Heard(FolderReport.NeedsPassword, Member(2, 1) with { CallAddress = null })).Members);
        Assert.Single(PlannedCluster.FindCluster(Plan, Heard(null, Member(2, shard: 1))).Members);
    }

    [Fact]
    public void A_node_at_a_new_address_chooses_the_shard_that_lacks_a_member_or_that_knows_the_address()
    {
        FolderReport[] first = [Member(1, 1), Member(2, 1), Member(3, 1)];
        FolderReport remembering = Member(1, 1) with { Members = [(new NodeId(70), Api(7))] };

        Assert.Equal([Api(4), Api(6)], Vacancy([.. first, Member(4, 2), null, Member(6, 2)]));
        Assert.Empty(Vacancy([.. first, Member(4, 2), Member(5, 2), Member(6, 2)]));
        Assert.Empty(Vacancy([.. first, Member(4, 2), Empty(5), Member(6, 2)]));
        Assert.Empty(Vacancy([.. first, Member(4, 2), null, Member(6, 2), Member(8, 2)]));
        Assert.Equal(List[..3], Vacancy([remembering, .. first[1..], Member(4, 2), null, Member(6, 2)]));

        static string[] Vacancy(FolderReport?[] reports) => PlannedCluster.FindVacancy(Plan, Heard(reports), Api(7), new Random(1));
    }

    private static string Api(int node) => ListedWorld.Api(node);

    private static FolderReport Empty(int node) => new(new NodeId((ulong)node), Api(node), true, default, null) { Plan = Plan.Text };

    private static FolderReport Member(int node, int shard) =>
        Empty(node) with { IsEmpty = false, Shard = new ShardId((ulong)shard), IsLeaderHeard = true, CallAddress = $"n{node}:7000" };

    private static ListedEntry[] Heard(params FolderReport?[] reports) =>
        [.. reports.Select((report, i) => new ListedEntry(Api(i + 1), [new ListedAnswer(Api(i + 1), report)]))];
}
