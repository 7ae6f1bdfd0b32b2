using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Membership;
using Gache.Replication.Reads;
using Gache.Replication.Transport;
using Gache.Tests;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks a recovered shard at an address that the old members do not know.</summary>
[StartsFirst]
public sealed class NewAddressTests
{
    /// <summary>P1: the address may be that of another shard's member, and clients still send their writes there.</summary>
    [Theory]
    [InlineData(false, "")]
    [InlineData(false, "n4:8000")]
    [InlineData(true, "")]
    public async Task A_lone_member_at_a_new_address_serves_nobody_before_it_has_listened(bool isToRecover, string list)
    {
        await using var world = new ListedWorld(4, seed: 1);
        var alone = new Configuration([OldMember.Three.Members[0]], [new(1)]);
        world.Put(4, isToRecover ? OldMember.DiskToRecover(configuration: alone) : OldMember.Disk(1, configuration: alone));
        Start();
        if (!isToRecover) world.UntilSays(4, "checking whether this address belongs to another shard");
        for (int starts = 0; starts < 2; starts++)
        {
            Assert.Null(world.Node(4).Replica);
            world.Node(4)
                .Judge(new PeerIdentity(new NodeId(77), new ShardId(78), new ClusterId(79), 7, "n3:7000", "n3:8000"), new NodeId(76));
            world.Until("it has listened", () => world.Node(4).Replica is not null);
            Assert.Equal(RefusalCode.NotServing, world.Write(4));
            world.Until("it leads", () => world.Node(4).Status.IsLeaderHeard);
            Task<JoinAnswer> join = world.Node(4).JoinAsync(new JoinRequest("n2:7000", new NodeId(50), "n2:8000", default, default));
            world.Until("it answers", () => join.IsCompleted);
            Assert.Equal(RefusalCode.NotServing, (await join).Refusal?.Code);
            if (starts > 0) break;
            await world.CrashAsync(4);
            Start(); // the address is still new
        }

        for (int seconds = 0; seconds < 600 && world.Write(4) is not null; seconds++)
            world.Pass(TimeSpan.FromSeconds(1));
        Assert.Null(world.Write(4)); // nobody has called again

        void Start()
        {
            if (list.Length > 0) world.Start(4, list);
            else world.Start(4);
        }
    }

    /// <summary>Requests come from other threads, also while the member is just beginning.</summary>
    [Fact]
    public async Task A_lone_member_whose_address_is_claimed_refuses_the_very_first_request()
    {
        await using var world = new ListedWorld(4, seed: 1);
        world.Put(4, OldMember.Disk(1, configuration: new Configuration([OldMember.Three.Members[0]], [new(1)])));
        world.Start(4);
        world.UntilSays(4, "checking whether this address belongs to another shard");
        world.Node(4).Judge(new PeerIdentity(new NodeId(77), new ShardId(78), new ClusterId(79), 7, "n3:7000", "n3:8000"), new NodeId(76));

        Task<ReadAnswer>? first = null;
        bool mayServe = true;
        world.Identified = () =>
        {
            mayServe = world.Node(4).Status.MayServe;
            first ??= world.Node(4).Replica?.ReadAsync("key"u8.ToArray(), ReadLevel.Stale).AsTask();
        };
        world.Until("the read is answered", () => first is { IsCompleted: true });
        Assert.Contains("trying to reach another member of that shard", (await first!).Refusal?.Detail, StringComparison.Ordinal);
        Assert.False(mayServe);
    }

    /// <summary>
    /// P1: weeks of acknowledged writes are not given up for one minute of an old shard that was dead meanwhile, wherever the folder was
    /// restored.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task A_recovered_shard_continues_when_old_members_return(int at)
    {
        await using var world = new ListedWorld(4, seed: 1);
        world.Put(at, OldMember.DiskToRecover(configuration: OldMember.LedByTwo));
        world.Start(at);
        world.Until("the new shard leads", () => world.Node(at).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(200)); // stands for weeks
        Assert.Null(world.Write(at));

        world.Put(2, OldMember.Disk(2, 2, configuration: OldMember.LedByTwo));
        world.Start(2);
        world.UntilSays(2, "To join shard");
        world.Pass(TimeSpan.FromSeconds(120));
        Assert.Equal("new: , old: NotServing", $"new: {world.Write(at)}, old: {world.Write(2)}");
    }

    /// <summary>
    /// P9: two shards recovered from copies of one folder. The later one has a new address, and no raft port: it is a shard of one node.
    /// </summary>
    [Theory]
    [InlineData(1, true)]
    [ThoroughData(2, true)]
    [ThoroughData(1, false)]
    [InlineData(2, false)]
    public async Task Only_one_of_two_recovered_shards_takes_writes(int seed, bool hasRaft)
    {
        await using var world = new ListedWorld(4, seed);
        world.Put(1, OldMember.DiskToRecover());
        world.Start(1);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(80));
        await world.CrashAsync(1);
        world.Put(4, OldMember.DiskToRecover());
        if (!hasRaft) world.WithoutRaft.Add(4);
        world.Start(4);
        world.Until("n4 leads", () => world.Node(4).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(80));
        world.Start(1);
        world.Until("n1 leads again", () => world.Node(1).Status.IsLeaderHeard);
        world.Until("one of them gives way", () => world.Node(1).HasGivenWay || world.Node(4).HasGivenWay);
        world.Pass(TimeSpan.FromSeconds(120));
        Assert.Equal("n1: NotServing, n4: ", $"n1: {world.Write(1)}, n4: {world.Write(4)}");
    }

    /// <summary>
    /// P1, P9: the old shard comes from another address, and dials only the addresses that it knows. n4 joined the recovered shard at a new
    /// address, and may lead it.
    /// </summary>
    [Fact]
    public async Task Every_member_of_a_recovered_shard_hears_that_it_gave_way()
    {
        await using var world = new ListedWorld(5, seed: 1);
        world.Put(5, OldMember.Disk(2, 2, configuration: OldMember.LedByTwo));
        world.Start(5);
        world.Until("n5 leads alone", () => world.Node(5).Status.IsLeaderHeard);
        for (int other = 1; other <= 4; other++) world.Cut.UnionWith([(5, other), (other, 5)]);
        world.Put(1, OldMember.DiskToRecover());
        world.Start(1);
        world.Until("n1 leads a new shard", () => world.Node(1).Status.IsLeaderHeard);
        for (int joiner = 2; joiner <= 4; joiner++) world.Start(joiner, "n1:8000");
        world.Until("they have joined it", () => Enumerable.Range(2, 3).All(node => world.ShardOf(node) == world.ShardOf(1)));
        world.Pass(TimeSpan.FromSeconds(70));

        world.Cut.Clear();
        for (int dialled = 1; dialled <= 3; dialled++)
        {
            world.Node(dialled)
                .Judge(
                    new PeerIdentity(new NodeId(2), OldMember.Old.Shard, OldMember.Old.Cluster, 7, "n5:7000", "n5:8000"),
                    new NodeId((ulong)dialled));
        }

        world.Until("n1 to n4 hear that it gave way", () => Enumerable.Range(1, 4).All(node => world.Node(node).HasGivenWay));
    }

    /// <summary>
    /// P1, P9: n1 gave way to n4, which was recovered from the same shard. That does not say that the old shard continues.
    /// </summary>
    [Fact]
    public async Task Old_members_stay_away_if_one_recovered_shard_gave_way_to_another()
    {
        await using var world = new ListedWorld(4, seed: 1);
        world.Put(1, OldMember.DiskToRecover(configuration: OldMember.LedByTwo));
        world.Start(1);
        world.Until("n1 leads", () => world.Node(1).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(80));
        world.Put(3, OldMember.Disk(3, 3, configuration: OldMember.LedByTwo));
        world.Start(3);
        world.UntilSays(3, "To join shard");
        await world.CrashAsync(1);
        world.Cut.UnionWith([(3, 4), (4, 3)]);
        world.Put(4, OldMember.DiskToRecover(configuration: OldMember.LedByTwo));
        world.Start(4);
        world.Until("n4 leads", () => world.Node(4).Status.IsLeaderHeard);
        world.Pass(TimeSpan.FromSeconds(80));
        world.Start(1);
        world.Until("n1 gives way to n4", () => world.Node(1).HasGivenWay);
        Assert.False(world.Node(4).HasGivenWay);

        world.Put(2, OldMember.Disk(2, 2, configuration: OldMember.LedByTwo));
        world.Start(2);
        world.Pass(TimeSpan.FromSeconds(60));
        Assert.Equal("n2 False, n3 False", $"n2 {world.Node(2).Replica is not null}, n3 {world.Node(3).Replica is not null}");
    }
}
