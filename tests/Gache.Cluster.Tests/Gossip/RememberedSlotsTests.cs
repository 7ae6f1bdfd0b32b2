using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Xunit;

namespace Gache.Cluster.Tests.Gossip;

/// <summary>Checks what a recovery sees of a shard whose members have just started.</summary>
public sealed class RememberedSlotsTests
{
    /// <summary>P9: after a power cut one member of the other shard is up. Its log is not applied yet, so it tells no slots.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_recovery_remembers_the_slots_of_a_shard_that_is_starting(bool isUp)
    {
        var world = new GossipWorld();
        GossipMachine recovers = world.Add(), first = world.Add(recovers), second = world.Add(recovers);
        recovers.Slots = [];
        foreach (GossipMachine node in new[] { first, second }) (node.Shard, node.Slots) = (new ShardId(9), [new SlotRange(0, 99, 7)]);
        foreach (GossipMachine node in world.Machines) node.Start();
        world.RunUntil(() => recovers.Sees(world.Machines), TimeSpan.FromSeconds(30));
        world.Run(TimeSpan.FromSeconds(10));
        foreach (GossipMachine node in world.Machines) node.Kill();

        recovers.Start();
        Assert.Equal((first.Shard, 7ul), new SlotMap(recovers.Gossip.Recall()).OwnerOf(50));
        first.Slots = []; // OwnRecord: AppliedIndex is below FoundingEntries until a leader has committed
        if (isUp) first.Start();
        world.Run(TimeSpan.FromSeconds(10)); // ClusterTimes.LongestLookAround
        Assert.Equal((first.Shard, 7ul), new SlotMap(recovers.Gossip.Recall()).OwnerOf(50));
    }

    /// <summary>P9: the only member of the other shard starts. First it loads its snapshot, which is from before it got slot 50.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_recovery_remembers_the_slots_of_a_lone_member_that_has_not_applied_its_log(bool isLoading)
    {
        var world = new GossipWorld();
        GossipMachine recovers = world.Add(), lone = world.Add(recovers);
        (recovers.Slots, lone.Shard, lone.Slots) = ([], new ShardId(9), [new SlotRange(0, 99, 7)]);
        foreach (GossipMachine node in world.Machines) node.Start();
        world.RunUntil(() => recovers.Sees(world.Machines), TimeSpan.FromSeconds(30));
        world.Run(TimeSpan.FromSeconds(10));

        lone.Kill();
        (lone.IsLoading, lone.Slots) = (isLoading, isLoading ? [] : [new SlotRange(0, 9, 7), new SlotRange(200, 200, 9)]);
        lone.Start();
        world.Run(TimeSpan.FromSeconds(40));
        Assert.Equal((lone.Shard, 7ul), new SlotMap(recovers.Gossip.Recall()).OwnerOf(50));
        NodeView shown = Assert.Single(recovers.Others);
        Assert.Equal((lone.Shard, true), (shown.Record.Shard, shown.IsAlive)); // so nobody can adopt its slots

        foreach (GossipMachine node in world.Machines) node.Kill();
        recovers.Start();
        var remembered = new SlotMap(recovers.Gossip.Recall());
        Assert.Equal((lone.Shard, isLoading ? default : lone.Shard), (remembered.OwnerOf(50).Shard, remembered.OwnerOf(200).Shard));
    }
}
