using Gache.Lifecycle.Recovery;
using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks the first start after <c>recover</c>. It creates a new shard only if the old one is gone, and only one.</summary>
public sealed class RecoveryStartTests
{
    [Fact]
    public async Task A_shard_whose_other_members_are_gone_is_recovered_and_a_joiner_learns_of_it()
    {
        await using var world = new ListedWorld(2, seed: 1);
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Start(1);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
        ShardId made = world.ShardOf(1);
        Assert.NotEqual(OldMember.Old.Shard, made);
        Assert.Equal(OldMember.Keys, world.Node(1).Status.KeyCount);

        world.Start(2, "n1:8000");
        world.Until("n2 has joined", () => world.ShardOf(2) == made);
        foreach (int node in world.All) Assert.Equal(OldMember.Old.Shard, Assert.Single(world.Node(node).Report().Succeeds).Shard);
    }

    [Fact]
    public async Task A_recovery_waits_as_long_as_another_member_refuses_its_login()
    {
        await using var world = new ListedWorld(2, seed: 1) { ChangeReport = static _ => FolderReport.OfRefusal("it requires TLS") };
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Put(2, OldMember.Disk(2, 2));
        foreach (int node in world.All) world.Start(node);

        world.Pass(TimeSpan.FromSeconds(30));

        Assert.Equal(NodeState.Recovering, world.Node(1).State);
        Assert.Contains("it requires TLS", world.Words(1), StringComparison.Ordinal);
        await world.CrashAsync(2);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
    }

    /// <summary>P9: a member that does not know the old shard would never give way to it.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task A_joiner_learns_of_a_recovery_that_ends_between_its_two_questions(int secondsLater)
    {
        await using var world = new ListedWorld(2, seed: 1) { Distance = TimeSpan.FromSeconds(2) };
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Start(1);
        world.Pass(TimeSpan.FromSeconds(secondsLater));
        world.Start(2, "n1:8000");

        world.Until("n2 has joined", () => !world.ShardOf(2).IsNone);

        Assert.Equal(OldMember.Old.Shard, Assert.Single(world.Node(2).Report().Succeeds).Shard);
    }

    [Fact]
    public async Task A_member_that_gave_up_still_names_the_shard_that_its_own_had_replaced_after_a_restart()
    {
        await using var world = new ListedWorld(1, seed: 1);
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Start(1);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
        ShardId made = world.ShardOf(1);
        await world.CrashAsync(1);
        new RecoveryFiles(new DataFolder(world.Disk(1), "/data"))
            .WriteSuccessor(made, new Successor(new ShardId(9), world.Time.GetUtcNow(), "n9:8000", false));

        world.Start(1);

        Assert.Equal(NodeState.Retired, world.Node(1).State);
        Assert.Equal(OldMember.Old.Shard, Assert.Single(world.Node(1).Report().Succeeds).Shard);
    }

    [Fact]
    public async Task A_shard_of_which_a_majority_answers_is_not_recovered_and_the_folder_stays_as_it_was()
    {
        await using var world = new ListedWorld(3, seed: 1);
        foreach (int node in new[] { 1, 2 })
        {
            world.Put(node, OldMember.Disk(node, node));
            world.Start(node);
        }

        world.Put(3, OldMember.DiskToRecover(member: 3));
        world.Start(3);
        world.Until("n3 ends", () => world.Node(3).Ended.IsCompleted);

        NodeEnd end = await world.Node(3).Ended;
        Assert.Equal(NodeEndReason.FolderNotUsable, end.Reason);
        Assert.Contains($"shard {OldMember.Old.Shard} is alive", end.Detail, StringComparison.Ordinal);
        Assert.Contains("move /data away and start this node with --raft-join n1:8000", end.Detail, StringComparison.Ordinal);
        Assert.Equal(new NodeId(3), new DataFolder(world.Disk(3), "/data").ReadIdentity()!.Node);
    }

    /// <summary>P1: the message must not tell the operator to delete the only member that still has its data.</summary>
    [Fact]
    public async Task A_shard_whose_other_members_lost_their_data_is_recovered_although_they_answer()
    {
        await using var world = new ListedWorld(3, seed: 1);
        foreach (int node in new[] { 1, 2 })
        {
            world.Put(node, OldMember.Disk(node, node));
            new DataFolder(world.Disk(node), "/data").WriteMute(new NodeId((ulong)node), OldMember.Term);
            world.Start(node);
            Assert.True(world.Node(node).Report().IsSilent); // from the beginning: it may be asked before it has read its log
        }

        world.Put(3, OldMember.DiskToRecover(member: 3));
        world.Start(3);
        world.Until("n3 has decided", () => world.Node(3).Ended.IsCompleted || world.Node(3).Status.IsLeaderHeard);
        Assert.False(world.Node(3).Ended.IsCompleted, world.Node(3).Ended.IsCompleted ? (await world.Node(3).Ended).Detail : "");
    }

    /// <summary>
    /// One of three members is dead. If the third were recovered, the second one's data would be discarded. They only have to be started
    /// together.
    /// </summary>
    [Theory]
    [InlineData(3, 2, false, true)]
    [InlineData(3, 2, true, false)] // that one lost its data
    [InlineData(3, 0, false, false)] // nobody answers
    [InlineData(1, 0, false, true)]
    public void A_member_that_has_a_majority_with_the_answering_ones_is_not_recovered(
        int voters, int answers, bool isSilent, bool needsOnlyStart)
    {
        NodeId[] ids = [.. Enumerable.Range(1, voters).Select(id => new NodeId((ulong)id))];
        var configuration = new Configuration([.. ids.Select(id => new Member(id, "", ""))], ids);
        var rule = new RecoveryRule("/data", OldMember.Old with { Node = ids[0] }, configuration, process: 0);
        (string, FolderReport)[] reports = answers == 0
            ? []
            : [(
                "n2:8000",
                new FolderReport(new NodeId((ulong)answers), "n2:8000", false, OldMember.Old.Shard, null) { IsSilent = isSilent })];

        Assert.Null(rule.WhyNot(reports));
        Assert.Equal(needsOnlyStart, rule.NeedsOnlyStart(reports));
    }

    /// <summary>A single voter runs, and an old copy of its folder is to be recovered beside it.</summary>
    [Fact]
    public async Task A_shard_of_one_that_leads_elsewhere_is_not_recovered()
    {
        await using var world = new ListedWorld(2, seed: 1);
        var alone = new Configuration([OldMember.Three.Members[0]], [new NodeId(1)]);
        world.Put(1, OldMember.Disk(1, configuration: alone));
        world.Start(1);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);

        world.Put(2, OldMember.DiskToRecover(member: 1, configuration: alone));
        world.Start(2);
        world.Until("n2 ends", () => world.Node(2).Ended.IsCompleted);
        Assert.Contains("is in contact with its leader", (await world.Node(2).Ended).Detail, StringComparison.Ordinal);
    }

    /// <summary>Three machines are restored from one backup and started together, each with the wish to recover.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Only_one_of_three_copies_of_a_folder_is_recovered(int seed)
    {
        await using var world = new ListedWorld(3, seed);
        foreach (int node in world.All) world.Put(node, OldMember.DiskToRecover(member: 3));
        foreach (int node in world.All) world.Start(node);
        world.Until(
            "all have decided", () => world.All.All(node => world.Node(node).Ended.IsCompleted || world.Node(node).Status.IsLeaderHeard));

        int made = Assert.Single(world.All, node => !world.Node(node).Ended.IsCompleted);
        foreach (int other in world.All.Where(node => node != made))
            Assert.Contains(
                $"and continues as shard {world.ShardOf(made)} at n{made}:8000", (await world.Node(other).Ended).Detail,
                StringComparison.Ordinal);
    }

    /// <summary>A member of the old shard would take a report of two moments to say that a shard without a name has replaced it.</summary>
    [Fact]
    public async Task A_report_names_the_new_shard_and_the_old_one_together()
    {
        await using var world = new ListedWorld(1, seed: 1);
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Start(1);
        ShardNode node = world.Node(1);
        using var isAsking = new ManualResetEventSlim();
        Task<FolderReport> first = Task.Factory.StartNew(
            () =>
            {
                isAsking.Set();
                FolderReport report;
                do report = node.Report();
                while (report is { Shard.IsNone: true, Succeeds: [] } && !node.Ended.IsCompleted);
                return report;
            },
            TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        isAsking.Wait(TestContext.Current.CancellationToken);
        world.Until("n1 has recovered", () => !world.ShardOf(1).IsNone);

        Assert.False((await first).Shard.IsNone);
        Assert.Single((await first).Succeeds);
    }

    [Fact]
    public async Task If_two_members_are_recovered_at_once_the_one_with_the_longer_log_continues()
    {
        await using var world = new ListedWorld(2, seed: 1);
        world.Put(1, OldMember.DiskToRecover(member: 1));
        world.Put(2, OldMember.DiskToRecover(member: 2, keys: OldMember.Keys + 5));
        foreach (int node in world.All) world.Start(node);

        world.Pass(TimeSpan.Zero);
        Assert.All(world.All, node => Assert.NotNull(world.Node(node).Report().Recovers));

        world.Until("n1 ends", () => world.Node(1).Ended.IsCompleted);
        world.Until("n2 leads", () => world.Node(2).Status.IsLeaderHeard);
        Assert.Equal(OldMember.Keys + 5, world.Node(2).Status.KeyCount);
    }
}
