using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Cluster.Tests.Slots;

/// <summary>Checks slots with two owners, which a recovery or an old copy of a folder can cause. Every node reports them.</summary>
public sealed class ContestedSlotsTests
{
    private static readonly ShardId Own = new(1);
    private static readonly ShardId Other = new(2);

    [Fact]
    public void A_slot_with_a_second_owner_at_a_later_epoch_is_reported_once_this_is_certain()
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        var map = new SlotMap(View(own, [new(90, 120, 6)]));
        contested.Look(Own, own, Serves, map);
        Assert.Empty(contested.Alarms); // the slot may be in the middle of a hand-over
        for (int i = 0; i < 10; i++) contested.Look(Own, own, Serves, map);

        string words = Assert.Single(contested.Alarms).Text;
        Assert.Contains("90-99", words, StringComparison.Ordinal);
        Assert.Contains(Other.ToString(), words, StringComparison.Ordinal);

        SlotRange[] less = [new(0, 89, 5)];
        contested.Look(Own, less, Serves, map);
        Assert.Empty(contested.Alarms);
    }

    /// <summary>Nobody knows which data is newer if the other shard was recovered. But a move shows that this shard's log had been longer.</summary>
    [Theory]
    [InlineData(6, true)] // it got the slot from this shard
    [InlineData(9, true)] // and it went on
    [InlineData(7 + (3 * (ulong)RecoveryRaise.LeastEpochs), false)] // it was recovered from a folder of the time before this shard got the slot, and gave a move up since
    [InlineData(5 + RecoveryRaise.LeastEpochs, false)] // an operator gave it the slot
    public void A_shard_does_not_serve_what_it_had_handed_over_by_its_own_later_log(ulong epoch, bool isOutdated)
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        var map = new SlotMap(View(own, [new(90, 120, epoch)]));
        for (int i = 0; i < 10; i++) contested.Look(Own, own, Serves, map);
        Assert.Equal(isOutdated ? SlotSet.Of(90, 99) : null, contested.Outdated);
        Assert.Single(contested.Alarms);
    }

    /// <summary>While a slot is handed over, its new owner is known a moment earlier. But a node that has just started hands none over.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_node_that_started_from_old_data_serves_none_of_these_slots_as_soon_as_it_hears_of_the_owner(bool isLate, bool isKnown)
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        if (isLate) contested.Look(Own, own, Serves, new SlotMap(View(own, [new(100, 120, 6)])), mayLack: !isKnown);
        contested.Look(Own, own, Serves, new SlotMap(View(own, [new(90, 120, 6)])));
        Assert.Equal(!(isLate && isKnown), contested.Outdated is not null);
    }

    /// <summary>The present owner hands the slot on. For a moment nobody but this shard announces it.</summary>
    [Fact]
    public void An_old_copy_is_not_served_again_while_the_slot_moves_on()
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        var owned = new SlotMap(View(own, [new(90, 120, 6)]));
        for (int i = 0; i < 10; i++) contested.Look(Own, own, Serves, owned);
        contested.Look(Own, own, Serves, new SlotMap(View(own, [])), former: owned);
        Assert.Equal(SlotSet.Of(90, 99), contested.Outdated);
    }

    [Fact]
    public void An_older_claim_of_another_shard_is_not_reported()
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        var map = new SlotMap(View(own, [new(90, 120, 4)]));
        for (int i = 0; i < 10; i++) contested.Look(Own, own, Serves, map);
        Assert.Empty(contested.Alarms);
    }

    /// <summary>The target of a move has the slots, and its last answer is late.</summary>
    [Fact]
    public void Slots_that_were_handed_over_are_not_reported()
    {
        var contested = new ContestedSlots();
        SlotRange[] own = [new(0, 99, 5)];
        var map = new SlotMap(View(own, [new(90, 90, 6)]));
        for (int i = 0; i < 10; i++) contested.Look(Own, own, slot => slot != 90, map);
        Assert.Empty(contested.Alarms);
    }

    [Fact]
    public void A_member_that_lags_behind_a_long_move_raises_no_alarm()
    {
        var contested = new ContestedSlots();
        for (int applied = 0; applied < 100; applied += 10)
        {
            SlotRange[] own = [new(applied, 199, 5)];
            contested.Look(Own, own, Serves, new SlotMap(View(own, [new(0, applied + 19, 6)])));
            Assert.Empty(contested.Alarms);
        }
    }

    private static bool Serves(int slot) => true;

    private static GossipView View(SlotRange[] own, SlotRange[] other) => new(1, new ClusterId(9), [Node(1, Own, own), Node(2, Other, other)]);

    private static NodeView Node(int number, ShardId shard, SlotRange[] slots) => new(
        new NodeRecord { Node = new NodeId((UInt128)number), Shard = shard, ApiAddress = $"n{number}:8000", ClusterAddress = $"n{number}:9000", Role = NodeRole.Leader, Slots = slots },
        null, true, default);
}
