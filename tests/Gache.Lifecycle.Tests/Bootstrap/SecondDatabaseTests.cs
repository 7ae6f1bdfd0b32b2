using Gache.Lifecycle.Bootstrap;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Gache.Replication.Transport;
using Xunit;
using static Gache.Lifecycle.Tests.Bootstrap.ListedWorld;

namespace Gache.Lifecycle.Tests.Bootstrap;

/// <summary>Empty or restored nodes do not become a second database at the addresses of one list (P8).</summary>
public sealed class SecondDatabaseTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Manual_nodes_create_a_cluster_only_after_an_init(int count)
    {
        await using ListedWorld world = StartManually(count, started: count);
        world.Pass(Long);
        Assert.Empty(world.Shards);
        Assert.All(world.All, node => Assert.Contains($"gache cluster init --at {Api(1)}", world.Words(node), StringComparison.Ordinal));
        Assert.Equal(count == 1 ? null : Api(1), world.Node(count).Init().Creator);

        Assert.True(world.Node(1).Init().Cluster.IsNone);

        world.Until("all have a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.Single(world.Shards);
        Assert.Equal(world.Node(1).Report().Cluster, world.Node(count).Init().Cluster);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Manual_nodes_consent_only_after_an_init_even_if_the_first_node_is_automatic(int asked)
    {
        await using var world = new ListedWorld(3, seed: 1) { Change = static (n, given) => given with { BootstrapsManually = n > 1 } };
        foreach (int node in world.All) world.Start(node, world.List);
        world.Pass(Long);
        Assert.Empty(world.Shards);
        Assert.Contains(
            $"{Api(3)}: that node's data directory is empty, but with --bootstrap manual", world.Words(1), StringComparison.Ordinal);
        Assert.Null(world.Node(3).Agree(new FoundingConsent(new ShardId(9), new NodeId(9), Api(1))).Consent);

        world.Node(asked).Init(); // only at n2 if n1 runs a version without this request

        world.Until("all have a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
    }

    [Fact]
    public void A_manual_node_of_another_shard_holds_the_first_node_back_until_an_init()
    {
        var plan = ClusterPlan.OfNewCluster([Api(1), Api(2)], shards: 2, Api(1));
        ListedEntry Empty(int node, bool hasInit) => new(Api(node), [new(Api(node), new(new((byte)node), Api(node), true, default, null)
        {
            Plan = plan.Text, IsManual = node == 2, HasInit = hasInit,
        })]);

        string objections = PlannedCluster.ObjectionsToCreating(plan, [Empty(1, hasInit: false), Empty(2, hasInit: false)]);

        Assert.StartsWith($"{Api(2)}: with --bootstrap manual", objections, StringComparison.Ordinal);
        Assert.Empty(PlannedCluster.ObjectionsToCreating(plan, [Empty(1, hasInit: true), Empty(2, hasInit: false)]));
    }

    [Fact]
    public async Task An_init_needs_all_listed_nodes_and_does_not_wait_for_them_for_ever()
    {
        await using ListedWorld world = StartManually(3, started: 2);
        world.Node(1).Init();
        world.UntilSays(1, $"{Api(3)}: nobody answers");
        world.Pass(BootstrapGate.Validity);

        world.Start(3, world.List);
        world.Pass(Long);

        Assert.Empty(world.Shards);
    }

    [Fact]
    public async Task A_first_node_that_votes_alone_gets_ready_late_with_an_alarm_and_no_init_succeeds()
    {
        await using ListedWorld world = StartManually(3, started: 3); // it carries no messages of Raft, so no joiner gets a vote
        world.JoinAnswers = static _ => new JoinAnswer(null, JoinRefusal.NotReachable, "the port is closed");
        world.Until("the shard exists", () => !world.Node(1).Init().Cluster.IsNone);

        world.Pass(FirstVoters.Patience / 2);
        Assert.Equal((true, FirstVoters.Reason), (world.Node(1).Status.IsLeaderHeard, world.Node(1).Status.Unplaced));
        Assert.Empty(world.Node(1).FindMoreAlarms());

        world.Pass(FirstVoters.Patience);
        Assert.Null(world.Node(1).Status.Unplaced);
        Assert.Equal(AlarmCode.VotersLacking, Assert.Single(world.Node(1).FindMoreAlarms()).Code);
        Assert.All(world.All, node => Assert.Contains("the port is closed", Init(world, node).Waiting, StringComparison.Ordinal));

        world.JoinAnswers = static _ => null;
        world.Until("all have a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.All(world.All, node => Assert.Contains("has no vote yet", Init(world, node).Waiting, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false, 1, true)]
    [InlineData(true, 3, true)]
    [InlineData(true, 1, false)]
    public void An_only_voter_with_a_list_has_an_alarm_unless_the_others_were_removed(bool hasRemovals, int size, bool hasAlarm)
    {
        var time = new SteppedTime();
        var first = new FirstVoters(listed: 3, votersOption: 0, time);
        ReplicaStatus status = Voters.StatusOf(Voters.Voter(1)) with { HasRemovals = hasRemovals, Size = size };
        first.NoteStart();
        Assert.Null(first.FindAlarm(status));

        time.Advance(FirstVoters.Patience);

        Assert.Equal(hasAlarm, first.FindAlarm(status) is not null);
        Assert.Null(first.FindAlarm(status with { Members = [Voters.Voter(1), Voters.Voter(2)] }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_init_waits_for_a_silent_node_only_while_the_shard_lacks_voters(bool lacksVoters)
    {
        await using ListedWorld world = StartManually(3, started: 3);
        world.Until("all have a shard", () => world.All.All(node => !world.Node(node).Init().Cluster.IsNone));
        world.ChangeReport = report => report with { Waiting = null, LacksVoters = lacksVoters };
        await world.CrashAsync(3);

        InitAnswer answer = Init(world, 1);

        Assert.Equal(lacksVoters, answer.Cluster.IsNone);
        Assert.Equal(lacksVoters, answer.Waiting.EndsWith($"{Api(3)}: nobody answers", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_member_has_an_alarm_while_an_old_machine_dials_it()
    {
        await using ListedWorld world = StartManually(2, started: 2);
        world.Until("all have a shard", () => world.All.All(node => !world.Node(node).Init().Cluster.IsNone));
        var old = new PeerIdentity(new NodeId(9), new ShardId(9), new ClusterId(9), 1, "n9:7000", Api(9));
        world.Node(2).Judge(old with { Cluster = world.Node(2).Report().Cluster }, new NodeId(8));
        Assert.Empty(world.Node(2).FindMoreAlarms());

        world.Node(2).Judge(old, new NodeId(8));

        Alarm alarm = Assert.Single(world.Node(2).FindMoreAlarms());
        Assert.Equal((AlarmCode.OtherCluster, true), (alarm.Code, alarm.Text.Contains(Api(9), StringComparison.Ordinal)));
        world.Pass(ForeignDiallers.Memory);
        Assert.Empty(world.Node(2).FindMoreAlarms());
    }

    [Fact]
    public async Task A_restarted_member_names_its_shard_while_it_asks_the_others()
    {
        await using ListedWorld world = await WithLoneMembersAsync(2);

        world.Start(1, world.List);

        Assert.StartsWith($"this node belongs to shard {world.ShardOf(1)}, but", world.Words(1), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, 0, 2)]
    [InlineData(3, 0, 3)]
    [InlineData(5, 5, 3)]
    [InlineData(3, 1, 1)]
    public void The_first_node_waits_for_three_voters_at_most(int listed, int option, int enough)
    {
        var first = new FirstVoters(listed, option, new SteppedTime());
        first.Begin();
        int[] all = [.. Enumerable.Range(1, listed)];

        int voters = all.First(count => !first.AreLacking(Voters.StatusOf(
            [.. all.Select(node => Voters.Voter((byte)node) with { Role = node <= count ? "voter" : "learner" })])));

        Assert.Equal(enough, voters);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_probe_at_any_listed_address_prevents_the_bootstrap_until_it_ends_and_causes_no_join(int probed)
    {
        await using var world = new ListedWorld(4, seed: 1);
        string[] list = world.List[..3];
        world.Start(4);
        world.Until("the shard lives", () => !world.ShardOf(4).IsNone);
        for (int node = 1; node <= 3; node++) world.Start(node, list);

        Probe(world, probed, list);

        Assert.Equal([world.ShardOf(4)], world.Shards);
        Assert.True(world.ShardOf(probed).IsNone);
        Assert.Contains($"gache cluster remove {new NodeId(1)} --at {Api(4)}", world.Words(1), StringComparison.Ordinal);
        world.Until("the address is released", () => !world.ShardOf(1).IsNone);
    }

    [Fact]
    public async Task A_probe_for_a_list_stops_an_empty_node_without_one_but_neither_another_list_nor_a_node_with_data()
    {
        await using var world = new ListedWorld(4, seed: 1);
        string[] old = [Api(1), Api(2), Api(3)];
        world.Start(1);
        Probe(world, 1, old);
        Assert.Empty(world.Shards);

        world.Start(2, Api(2), Api(4));
        world.Start(4, Api(2), Api(4));
        Probe(world, 2, old);
        Assert.False(world.ShardOf(2).IsNone);

        Probe(world, 1, old);
        Assert.Null(world.Write(1));
    }

    [Fact]
    public async Task An_empty_node_neither_bootstraps_nor_joins_by_earlier_answers_of_DNS()
    {
        await using var world = new ListedWorld(3, seed: 1) { IsDnsDown = true };
        world.Start(1, Api(1), Api(2));
        world.Start(2, Api(1), Api(2));
        world.Pass(Long);
        Assert.Empty(world.Shards);

        world.IsDnsDown = false;
        world.Until("there is a shard", () => !world.ShardOf(1).IsNone);
        world.IsDnsDown = true;
        world.Start(3, Api(1));
        world.Pass(Long);
        Assert.True(world.ShardOf(3).IsNone);

        world.IsDnsDown = false;
        world.Until("it joins", () => world.ShardOf(3) == world.ShardOf(1));
    }

    [Fact]
    public async Task Of_three_databases_with_one_list_only_the_first_serves_and_the_others_stay_up()
    {
        await using ListedWorld world = await WithLoneMembersAsync(3);
        foreach (int node in world.All)
        {
            world.Start(node, world.List);
            world.Pass(Long);
        }

        Assert.Equal([null, RefusalCode.NotServing, RefusalCode.NotServing], world.All.Select(world.Write));
        Assert.All(world.All, node => Assert.True(world.Has(node, AlarmCode.OtherCluster)));
        Assert.All(world.All, node => Assert.False(world.Node(node).Ended.IsCompleted));

        foreach (int node in (int[])[1, 3])
        {
            await world.CrashAsync(node);
            world.Wipe(node);
        }

        foreach (int node in (int[])[1, 3]) world.Start(node, world.List);
        world.Until("the emptied nodes join the last one", () => world.All.All(node => world.ShardOf(node) == world.ShardOf(2)));
    }

    [Fact]
    public async Task A_lone_member_outwaits_a_restart_of_the_other_cluster_but_not_its_end()
    {
        await using ListedWorld world = await WithLoneMembersAsync(2);
        world.Start(1);
        world.Start(2, world.List);
        world.Until("it finds the other cluster", () => world.Has(2, AlarmCode.OtherCluster));

        await world.CrashAsync(1);

        world.Pass(LoneMemberCheck.Memory / 2);
        Assert.Equal(NodeState.Checking, world.Node(2).State);
        world.Until("it serves", () => world.Node(2).State == NodeState.Member && !world.Has(2, AlarmCode.OtherCluster));
    }

    private static InitAnswer Init(ListedWorld world, int node)
    {
        Task<InitAnswer> answer = world.Node(node).InitAsync(CancellationToken.None);
        world.Until("the init is answered", () => answer.IsCompleted);
        return answer.Result;
    }

    private static ListedWorld StartManually(int count, int started)
    {
        var world = new ListedWorld(count, seed: 1) { Change = static (_, options) => options with { BootstrapsManually = true } };
        for (int node = 1; node <= started; node++) world.Start(node, count == 1 ? [] : world.List);
        return world;
    }

    private static async Task<ListedWorld> WithLoneMembersAsync(int count)
    {
        var world = new ListedWorld(count, seed: 1);
        foreach (int node in world.All) world.Start(node);
        world.Until("each has a shard", () => world.Shards.Length == count);
        foreach (int node in world.All) await world.CrashAsync(node);
        return world;
    }

    /// <summary>Probes a node for a while, as the leader at n4 does for a dropped member that had this list.</summary>
    private static void Probe(ListedWorld world, int node, string[] list)
    {
        var live = new LiveSettings(new());
        var leader = new PeerIdentity(new NodeId(4), new ShardId(9), new ClusterId(9), 1, "n4:7000", Api(4));
        var guard = new FounderGuard(
            live, world.Time, list, (former, options) => world.Node(node).Claimed(leader with { Options = options }, former.Node));
        guard.Check(Voters.StatusOf(Voters.Voter(1), Voters.Voter(2)));
        for (int second = 0; second < Long.TotalSeconds; second++)
        {
            guard.Check(Voters.StatusOf(Voters.Voter(4)) with { Dropped = [new(1)] });
            world.Pass(TimeSpan.FromSeconds(1));
        }
    }
}
