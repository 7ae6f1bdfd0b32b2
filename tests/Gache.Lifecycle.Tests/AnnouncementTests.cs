using Gache.Lifecycle.Bootstrap;
using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Node.Founding;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks a member that restarts with a list: it may contain nodes of other shards, or none that answers.</summary>
public sealed class AnnouncementTests
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task A_foreign_node_in_the_list_does_not_stop_a_member_and_is_logged_once()
    {
        await using ListedWorld world = await TwoAndAStrangerAsync();
        (ShardId shard, ShardId strange) = (world.ShardOf(2), world.ShardOf(3));

        world.Start(2, "n3:8000", "n1:8000", "n2:8000");
        world.Until("it is logged", () => world.Said.Count($"ignores them: n3:8000 belongs to shard {strange}") > 0);
        world.Pass(Long);

        Assert.False(world.Node(2).Ended.IsCompleted);
        Assert.Equal(shard, world.ShardOf(2));
        Assert.Equal(1, world.Said.Count($"ignores them: n3:8000 belongs to shard {strange}"));
    }

    /// <summary>Somebody put a backup of n3 on n1's new disk, and started it while n3 was down. n1 is the first in the list.</summary>
    [Fact]
    public async Task A_copy_gives_way_to_the_member_at_the_address_that_the_shard_knows()
    {
        await using var world = new ListedWorld(3, seed: 1);
        world.Put(1, OldMember.Disk(3, 3, keys: 10));
        world.Start(1, world.List);
        world.Pass(Long);
        world.Put(3, OldMember.Disk(3, 3));
        world.Start(3, world.List);
        world.Until("one of them ends", () => world.Node(1).Ended.IsCompleted || world.Node(3).Ended.IsCompleted);
        Assert.False(world.Node(3).Ended.IsCompleted);
        Assert.Equal(NodeEndReason.FolderNotUsable, (await world.Node(1).Ended).Reason);
    }

    /// <summary>A lone member changes its own address, so the address says nothing.</summary>
    [Fact]
    public async Task A_lone_member_and_its_copy_do_not_both_serve()
    {
        await using var world = new ListedWorld(2, seed: 1);
        var alone = new Configuration([OldMember.Three.Members[1]], [new NodeId(2)]);
        string[] list = ["n1:8000", "n2:8000"];
        world.Put(1, OldMember.Disk(2, 2, configuration: alone));
        world.Start(1, list);
        world.Until("the copy leads", () => world.Node(1).Status.IsLeaderHeard);
        world.Pass(Long);
        world.Put(2, OldMember.Disk(2, 2, configuration: alone));
        world.Start(2, list);
        world.Until("one of them ends", () => world.Node(1).Ended.IsCompleted || world.Node(2).Ended.IsCompleted);
        world.Pass(Long);
        Assert.NotEqual(world.Node(1).Ended.IsCompleted, world.Node(2).Ended.IsCompleted);
    }

    /// <summary>No node of its own shard answers at the moment. The member reports this and keeps running.</summary>
    [Fact]
    public async Task A_member_waits_if_only_a_part_of_its_list_answers()
    {
        await using ListedWorld world = await TwoAndAStrangerAsync();
        world.Cut.Add((2, 1));

        world.Start(2, "n3:8000", "n1:8000", "n2:8000");
        world.Pass(Long);

        Assert.False(world.Node(2).Ended.IsCompleted);
        world.UntilSays(2, "n1:8000: nobody answers");
    }

    [Fact]
    public async Task A_member_ends_and_names_both_shards_if_its_whole_list_belongs_to_another_one()
    {
        await using ListedWorld world = await TwoAndAStrangerAsync();
        (ShardId shard, ShardId strange) = (world.ShardOf(2), world.ShardOf(3));

        await world.CrashAsync(1);
        world.Start(2, "n3:8000", "n2:8000");
        world.Pass(Announcement.LongestWaitForOwnShard / 2); // the others may be started soon
        Assert.False(world.Node(2).Ended.IsCompleted);
        world.Until("it ended", () => world.Node(2).Ended.IsCompleted);

        NodeEnd end = await world.Node(2).Ended;
        Assert.Equal(NodeEndReason.FolderNotUsable, end.Reason);
        Assert.Contains($"belongs to shard {shard}, but n3:8000 belongs to shard {strange}", end.Detail, StringComparison.Ordinal);
    }

    /// <summary>
    /// If the member has met its own shard, the list is only out of date. Otherwise the next election would end the member, and with it the
    /// rest of the shard.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_list_of_foreign_nodes_ends_a_member_only_if_its_own_shard_never_answered(bool wasHeard)
    {
        var time = new SteppedTime();
        (Announcement telling, ReplicaStatus leaderless) = OneOfTwo(time, new Strangers());

        await telling.AnnounceAsync(leaderless with { IsLeaderHeard = wasHeard }, CancellationToken.None);
        time.Advance(Announcement.LongestWaitForOwnShard);
        Task<bool> tells = telling.AnnounceAsync(leaderless, CancellationToken.None);

        if (wasHeard) Assert.True(await tells); // and there is nothing left to announce
        else await Assert.ThrowsAsync<ForeignFolderException>(() => tells);
    }

    [Fact]
    public async Task A_member_that_hears_its_leader_stops_asking_a_list_of_dead_machines()
    {
        var time = new SteppedTime();
        (Announcement telling, ReplicaStatus leaderless) = OneOfTwo(time, new Strangers { AreDead = true });
        ReplicaStatus led = leaderless with { IsLeaderHeard = true };

        Assert.False(await telling.AnnounceAsync(led, CancellationToken.None));
        time.Advance(Announcement.LongestWaitForOwnShard);
        await telling.AnnounceAsync(led, CancellationToken.None);

        Assert.True(await telling.AnnounceAsync(led, CancellationToken.None));
    }

    /// <summary>The member never got a log, so it is not in the configuration that it knows.</summary>
    [Fact]
    public async Task A_member_that_the_others_do_not_accept_at_its_address_reports_their_reason()
    {
        await using ListedWorld world = await TwoAndAStrangerAsync();
        const string Reason = "nobody answered at n2:7000. The leader must be able to reach the joining node there";
        world.JoinAnswers = _ => new JoinAnswer(null, JoinRefusal.NotReachable, Reason);

        world.Start(2, "n1:8000", "n2:8000");
        world.Until(
            "it says so", () => world.Words(2).Contains($"at n2:7000 (API n2:8000): n1:8000: {Reason}", StringComparison.Ordinal));
        world.Pass(Long);
        Assert.True(world.Has(2, AlarmCode.AddressNotAnnounced));

        await world.CrashAsync(1);
        world.Until(
            "it says that nobody answers", () => world.Words(2).Contains("n1:8000: nobody answers", StringComparison.Ordinal));

        world.Start(1, "n1:8000", "n2:8000");
        world.JoinAnswers = _ => null;
        world.Until("it was told, and only waits for its log", () => !world.Has(2, AlarmCode.AddressNotAnnounced));
    }

    /// <summary>Machines were made from one image that holds a node's folder, and told to join the first.</summary>
    [Theory]
    [InlineData("n1:8000")]
    [InlineData("n1:8000", "n2:8000", "n3:8000")]
    public async Task A_node_with_a_copy_of_anothers_folder_ends_and_says_what_to_delete(params string[] list)
    {
        await using var world = new ListedWorld(3, 1);
        world.Start(1);
        world.Until("n1 is of a shard", () => !world.ShardOf(1).IsNone);
        await world.CrashAsync(1);
        world.Copy(1, 2);
        world.Copy(1, 3);

        world.Start(1, list.Length > 1 ? list : []);
        world.Start(2, list);
        world.Start(3, list);
        world.Until("the copies ended", () => world.Node(2).Ended.IsCompleted && world.Node(3).Ended.IsCompleted);
        world.Pass(Long);

        NodeEnd end = await world.Node(2).Ended;
        Assert.Equal(NodeEndReason.FolderNotUsable, end.Reason);
        Assert.Contains(
            "already runs at n1:8000, and /data is a copy of its data directory. To join as a new member, move /data away",
            end.Detail,
            StringComparison.Ordinal);
        Assert.False(world.Node(1).Ended.IsCompleted);
    }

    /// <summary>
    /// The same while the first machine is still starting. If the copies served, their acknowledged writes would be lost as soon as the
    /// first one runs.
    /// </summary>
    [Theory]
    [InlineData("n1:8000")]
    [InlineData("n1:8000", "n2:8000", "n3:8000")]
    public async Task A_copy_that_should_join_the_first_node_serves_nobody_before_that_node_answers(params string[] list)
    {
        await using var world = new ListedWorld(4, 1);
        world.Start(4);
        world.Until("n4 is of a shard", () => !world.ShardOf(4).IsNone);
        await world.CrashAsync(4);
        for (int copy = 1; copy <= 3; copy++) world.Copy(4, copy);

        world.Start(2, list);
        world.Start(3, list);
        world.Until(
            "they wait", () => world.Words(2).Contains("waits for an answer from n1:8000 (--raft-join)", StringComparison.Ordinal));
        world.Pass(Long);
        Assert.All([2, 3], copy => Assert.False(world.Node(copy).Status.MayServe));

        world.Start(1, list.Length > 1 ? list : []);
        world.Until("the copies ended", () => world.Node(2).Ended.IsCompleted && world.Node(3).Ended.IsCompleted);
        Assert.Contains("already runs at n1:8000", (await world.Node(2).Ended).Detail, StringComparison.Ordinal);
        world.Until("the first one serves", () => world.Node(1).Status.MayServe);
    }

    /// <summary>One machine has an old folder of the member at the other one. The list names only the other one.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)] // the member moved there
    [InlineData(true, 100)] // the old folder elects itself before it asks, and its term is then the higher one
    public async Task Of_two_machines_with_a_members_folder_the_one_with_the_old_folder_ends(bool isOlder, int headStartTicks = 0)
    {
        await using var world = new ListedWorld(4, 1);
        world.Threads.HeadStartTicks = headStartTicks;
        var moved = new Configuration(
            [OldMember.Three.Members[0], new Member(new NodeId(2), "n4:7000", "n4:8000"), OldMember.Three.Members[2]], [new(2)],
            learners: [new(1), new(3)]);
        world.Put(4, OldMember.Disk(2, 2, OldMember.Keys + 9, isOlder ? moved : OldMember.LedByTwo));
        world.Put(2, OldMember.Disk(2, 2, configuration: OldMember.LedByTwo));
        world.Start(4, "n1:8000", "n4:8000");
        world.Pass(TimeSpan.FromSeconds(1));
        world.Start(2, "n1:8000", "n4:8000");
        world.Until("n2 leads or has ended", () => world.Node(2).Ended.IsCompleted || world.Node(2).Status.IsLeaderHeard);
        world.Pass(Long);
        Assert.Equal(isOlder, world.Node(2).Ended.IsCompleted);
    }

    [Fact]
    public async Task A_member_that_is_known_at_its_address_starts_at_once()
    {
        await using ListedWorld world = await TwoAndAStrangerAsync();
        await world.CrashAsync(1);

        world.Start(1, "n1:8000", "n2:8000");
        world.Pass(Long);

        Assert.False(world.Has(1, AlarmCode.AddressNotAnnounced));
    }

    /// <summary>Starts n1 and n2 in one shard and n3 in another, and stops n2.</summary>
    private static async Task<ListedWorld> TwoAndAStrangerAsync()
    {
        var world = new ListedWorld(3, 1);
        world.Start(1, "n1:8000", "n2:8000");
        world.Start(2, "n1:8000", "n2:8000");
        world.Start(3);
        world.Until("all belong to a shard", () => world.All.All(node => !world.ShardOf(node).IsNone));
        Assert.Equal(2, world.Shards.Length);
        await world.CrashAsync(2);
        return world;
    }

    private static (Announcement Telling, ReplicaStatus Leaderless) OneOfTwo(SteppedTime time, Strangers strangers)
    {
        var who = new FolderIdentity(new NodeId(2), new ShardId(1), new ClusterId(1));
        var options = new ShardNodeOptions
        {
            Folder = "/data", RaftAddress = "n2:7000", ApiAddress = "n2:8000", JoinAddresses = ["n1:8000"], Time = time,
            JoinClient = strangers,
            Transport = (_, _) => throw new InvalidOperationException("nothing is sent here"), Loggers = new SaidLog(),
        };
        var telling = new Announcement(
            options, new ListedNodes(strangers, "n2:8000"), who, 1,
            new JoinRequest("n2:7000", who.Node, "n2:8000", who.Cluster, who.Shard),
            NullLogger.Instance);
        ReplicaStatus leaderless = ReplicaStatus.Outside(who.Node, "", 0) with
        {
            Members = [new MemberStatus(who.Node, "n2:7000", "n2:8000", "voter", null, true),
                new MemberStatus(new NodeId(3), "n3:7000", "n3:8000", "voter", null, null)],
        };
        return (telling, leaderless);
    }

    /// <summary>Every node that is asked belongs to another shard.</summary>
    private sealed class Strangers : IJoinClient
    {
        public bool AreDead { get; init; }

        public Task<JoinAnswer?> AskAsync(string apiAddress, JoinRequest request, CancellationToken cancel) =>
            Task.FromResult<JoinAnswer?>(null);

        public Task<FolderReport?> ReportAsync(string apiAddress, CancellationToken cancel) =>
            Task.FromResult(AreDead ? null : new FolderReport(new NodeId(1), apiAddress, false, new ShardId(2), null));

        public Task<FolderReport?> AskConsentAsync(string apiAddress, FoundingConsent wanted, CancellationToken cancel) =>
            ReportAsync(apiAddress, cancel);

        public Task<IReadOnlyList<string>> ResolveAsync(string apiAddress, NameFallback fallback, CancellationToken cancel) =>
            Task.FromResult<IReadOnlyList<string>>([apiAddress]);
    }
}
