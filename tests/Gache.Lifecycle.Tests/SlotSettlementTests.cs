using System.Text;
using Gache.Lifecycle.Recovery;
using Gache.Primitives;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks what a recovery does with slots in every phase of a move.</summary>
public sealed class SlotSettlementTests
{
    private static readonly ShardId Old = new(2);
    private static readonly ShardId Other = new(9);
    private static readonly byte[] Key = "key"u8.ToArray();
    private static readonly int KeySlot = Slot.Of(Key);

    [Theory]
    [InlineData(SlotPhase.Owned)]
    [InlineData(SlotPhase.Leaving)]
    [InlineData(SlotPhase.Keeping)]
    [InlineData(SlotPhase.Handed)]
    public void A_slot_that_another_shard_owns_by_now_is_given_up_with_its_keys(SlotPhase phase)
    {
        using KeyValueStore store = StoreWith(phase);
        SlotSettlement settled = Settle(store, (Other, 5));

        Assert.Equal((SlotPhase.None, false), (store.SlotAt(KeySlot).Phase, store.TryGet(Key, out _)));
        Assert.Equal(SlotSet.Of(KeySlot, KeySlot), settled.GivenUp);
        Assert.Equal(Slot.Count - 1, store.ServedSlots().Count);

        // The slot can return by a move.
        Assert.Equal(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 6, Other, 1)));
    }

    [Theory]
    [InlineData(SlotPhase.Owned)]
    [InlineData(SlotPhase.Leaving)]
    [InlineData(SlotPhase.Keeping)]
    [InlineData(SlotPhase.Handed)]
    public void A_slot_that_no_other_shard_took_over_keeps_its_keys(SlotPhase phase)
    {
        using KeyValueStore store = StoreWith(phase);
        Apply(store, Command.EncodeSet("{key}2"u8, new byte[2 << 20])); // a key of the same slot; refused if the slot is handed over
        SlotSettlement settled = Settle(store, (Old, 1));

        // The target may own a handed-over slot at any moment. It is asked later.
        Assert.Equal(phase != SlotPhase.Handed, store.SlotAt(KeySlot).IsServed);
        Assert.True(store.TryGet(Key, out ValueRef value));
        Assert.Equal("value", Encoding.UTF8.GetString(value.Bytes));
        Assert.Equal((0, 0), (settled.GivenUp.Count, settled.Gained.Count));
    }

    /// <summary>
    /// The folder's log ends with an entry that was never committed: the move was given up. The majority had handed the slot over instead.
    /// </summary>
    [Fact]
    public void A_slot_that_was_kept_only_in_this_folder_is_given_up_at_the_epoch_of_its_move()
    {
        using KeyValueStore store = StoreWith(SlotPhase.Keeping); // at epoch 3
        Settle(store, (Other, 2));
        Assert.Equal((SlotPhase.None, 2ul), (store.SlotAt(KeySlot).Phase, store.SlotAt(KeySlot).Epoch));

        // It can come back at once.
        Assert.Equal(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 3, Other, 1)));
    }

    /// <summary>
    /// The move in this folder was given up, and the slot then went to another shard, which is down. The target of the first move would say
    /// that it never owned the slot, and the old copy would be served.
    /// </summary>
    [Theory]
    [InlineData(SlotPhase.Leaving)]
    [InlineData(SlotPhase.Keeping)]
    [InlineData(SlotPhase.Handed)]
    public void The_copy_of_a_slot_is_kept_for_the_shard_that_owns_it_and_not_for_the_target_of_an_earlier_move(SlotPhase phase)
    {
        using KeyValueStore store = StoreWith(phase);
        var owner = new ShardId(10);
        new SlotSettlement(store, Old, new RecoverySight { OwnerOf = slot => slot == KeySlot ? (owner, 4ul) : default }).Apply();
        SlotState now = store.SlotAt(KeySlot);
        Assert.Equal((SlotPhase.Handed, owner, 4ul, true), (now.Phase, now.Transfer.Peer, now.Epoch, store.TryGet(Key, out _)));
    }

    /// <summary>The target may own the slot, but does not answer.</summary>
    [Fact]
    public void A_slot_that_was_handed_to_a_missing_shard_stays_handed_over()
    {
        using KeyValueStore store = StoreWith(SlotPhase.Handed);
        new SlotSettlement(store, Old, RecoverySight.Nothing).Apply();
        Assert.Equal((SlotPhase.Handed, true), (store.SlotAt(KeySlot).Phase, store.TryGet(Key, out _)));
    }

    [Fact]
    public void A_slot_that_had_come_back_is_served_without_a_copy_of_its_values()
    {
        using KeyValueStore store = StoreWith(SlotPhase.Leaving);
        (ScratchSpace.Temporary with { MemoryBytes = 0 }).Attach(store);
        Apply(store, Command.EncodeSet("{key}2"u8, new byte[20_000]));
        Apply(store, new SlotCommand(CommandKind.Hand, KeySlot, 1, Other));
        UInt128 checksum = store.SlotChecksum(KeySlot);

        Settle(store, (Old, 3));

        Assert.Equal((new SlotState(SlotPhase.Owned, 3, default), checksum), (store.SlotAt(KeySlot), store.SlotChecksum(KeySlot)));
        Assert.InRange(store.Pager.WrittenBytes, 20_000, 39_999); // a copy would have been written once more
    }

    [Fact]
    public void A_slot_that_the_old_shard_got_after_the_backup_begins_empty()
    {
        using KeyValueStore store = StoreWith(SlotPhase.Handed);
        Apply(store, new SlotCommand(CommandKind.Release, KeySlot, store.SlotAt(KeySlot).Epoch, Number: 100));
        SlotSettlement settled = Settle(store, (Old, 7));

        Assert.Equal(new SlotState(SlotPhase.Owned, 7, default), store.SlotAt(KeySlot));
        Assert.Equal(SlotSet.Of(KeySlot, KeySlot), settled.Gained);
    }

    /// <summary>
    /// Its source may still have the slot, or may have deleted it because the lost shard had it. The source is asked later.
    /// </summary>
    [Theory]
    [InlineData(9, 3)]
    [InlineData(0, 0)]
    public void An_import_stays_if_no_node_reports_its_arrival(int owner, ulong epoch)
    {
        using KeyValueStore store = StoreWithImport();
        SlotState before = store.SlotAt(KeySlot);
        Settle(store, (new ShardId((UInt128)owner), epoch));
        Assert.Equal(before, store.SlotAt(KeySlot));
        Assert.True(store.RecordCountOf(KeySlot) > 0, "the records may be all that is left");
    }

    [Fact]
    public void A_slot_that_arrived_and_went_on_to_a_third_shard_is_given_up()
    {
        using KeyValueStore store = StoreWithImport();
        SlotSettlement settled = Settle(store, (new ShardId(11), 5));
        Assert.Equal(new SlotState(SlotPhase.None, 5, default), store.SlotAt(KeySlot)); // its source hears that it had arrived
        Assert.Equal(SlotSet.Of(KeySlot, KeySlot), settled.GivenUp);
    }

    /// <summary>
    /// The slot came after this folder's state, and went on to another shard. Its first source missed that and still has a copy for this
    /// shard.
    /// </summary>
    [Theory]
    [InlineData(SlotPhase.None)]
    [InlineData(SlotPhase.Cleaning)]
    [InlineData(SlotPhase.Dropped)]
    public void An_old_copy_of_a_slot_that_moved_on_is_not_used(SlotPhase phase)
    {
        using KeyValueStore store = StoreWith(SlotPhase.Owned);
        Apply(store, Command.EncodeSet("{key}2"u8, "value"u8));
        Apply(store, new SlotsCommand(CommandKind.Leave, Other, false, SlotSet.Of(KeySlot, KeySlot)).Encode());
        Apply(store, new SlotCommand(CommandKind.Hand, KeySlot, 1, Other));
        Apply(store, new SlotCommand(CommandKind.Release, KeySlot, 2, Number: phase == SlotPhase.Cleaning ? 1u : 100u));
        if (phase == SlotPhase.Dropped) Apply(store, new SlotCommand(CommandKind.DropImport, KeySlot, 3, Other));
        Assert.Equal(phase, store.SlotAt(KeySlot).Phase);

        SlotSettlement settled = Settle(store, (Other, 7));
        Assert.Equal(new SlotState(SlotPhase.None, 7, default), store.SlotAt(KeySlot));
        Assert.Equal(0, store.RecordCountOf(KeySlot));
        Assert.Equal((0, 0), (settled.GivenUp.Count, settled.Gained.Count));
        Assert.NotEqual(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 6, new ShardId(11), 1)));
        Assert.Equal(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 8, Other, 1)));
    }

    /// <summary>
    /// The slot went round since this folder's state: away, back to this shard, and on to another one. The shard that sent it back missed
    /// that, and still has a copy for this shard.
    /// </summary>
    [Theory]
    [InlineData(SlotPhase.Owned)]
    [InlineData(SlotPhase.Leaving)]
    [InlineData(SlotPhase.Keeping)]
    [InlineData(SlotPhase.Handed)]
    public void An_old_copy_of_a_slot_that_went_round_is_not_taken(SlotPhase phase)
    {
        using KeyValueStore store = StoreWith(phase);
        Settle(store, (Other, 7));
        Assert.NotEqual(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 6, new ShardId(11), 1)));
        Assert.Equal(ApplyStatus.Done, Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 8, Other, 1)));
    }

    /// <summary>
    /// The folder is older than the end of the import. The source may have deleted the slot, so that no other shard has it, or may not have
    /// heard that it arrived.
    /// </summary>
    [Theory]
    [InlineData(4)]
    [InlineData(6)] // it had gone on since, and come back
    public void An_import_that_had_ended_at_the_other_members_is_served(ulong epoch)
    {
        using KeyValueStore store = StoreWith(SlotPhase.Handed);
        Apply(store, new SlotCommand(CommandKind.Release, KeySlot, store.SlotAt(KeySlot).Epoch, Number: 100));
        Apply(store, new SlotCommand(CommandKind.BeginImport, KeySlot, 4, Other, Stream: 3));
        SlotSettlement settled = Settle(store, (Old, epoch));
        Assert.True(store.SlotAt(KeySlot).IsServed);
        Assert.Equal(SlotSet.Of(KeySlot, KeySlot), settled.Gained);
    }

    [Fact]
    public void An_import_that_lacks_only_its_last_entry_keeps_its_records()
    {
        using KeyValueStore store = StoreWithImport();
        Settle(store, (Old, 4));
        Assert.True(store.SlotAt(KeySlot).IsServed);
        Assert.True(store.TryGet(Key, out _), "the only copy of the slot was deleted");
    }

    /// <summary>
    /// Both shards lost their majority while the slot moved between them. Either the source or the target is recovered first.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_slot_between_two_shards_that_are_both_recovered_is_kept_by_one(bool isSourceFirst)
    {
        using KeyValueStore source = StoreWith(SlotPhase.Handed); // epoch 2, handed to Other; it has not heard that the slot arrived
        byte[] records;
        using (SlotExport export = source.BeginExport(KeySlot)) records = export.Next(1 << 20);
        using KeyValueStore target = new();
        Apply(target, new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode());
        var import = new SlotCommand(CommandKind.BeginImport, KeySlot, 2, Old, Stream: 3);
        Apply(target, import);

        // Only the last entry is missing.
        Assert.Equal(ApplyStatus.Done, Apply(target, (import with { Kind = CommandKind.Import, Number = 0 }).Encode(records)));

        // Gossip still has the claim of the target's dead members that they own the slot.
        (ShardId Shard, ulong Epoch) owner = (Other, 2);
        if (isSourceFirst)
        {
            new SlotSettlement(source, Old, new RecoverySight { OwnerOf = _ => owner, HasLeader = _ => false }).Apply();
            new SlotSettlement(
                target, Other, new RecoverySight { OwnerOf = slot => slot == KeySlot ? owner : (Old, 1), HasLeader = _ => true }).Apply();
        }
        else
        {
            new SlotSettlement(
                target, Other, new RecoverySight { OwnerOf = slot => slot == KeySlot ? owner : (Old, 1), HasLeader = _ => false }).Apply();
            new SlotSettlement(
                source, Old, new RecoverySight { OwnerOf = _ => (new ShardId(10), 2 + RecoveryRaise.LeastEpochs), HasLeader = _ => true })
                    .Apply();
        }

        Assert.True(source.TryGet(Key, out _) || target.TryGet(Key, out _), "both copies were deleted");
    }

    private static SlotSettlement Settle(KeyValueStore store, (ShardId Shard, ulong Epoch) owner)
    {
        var settlement = new SlotSettlement(
            store, Old, new RecoverySight { OwnerOf = slot => slot == KeySlot ? owner : (Old, 1), HasLeader = _ => true });
        settlement.Apply();
        return settlement;
    }

    private static KeyValueStore StoreWith(SlotPhase phase)
    {
        var store = new KeyValueStore();
        Apply(store, Command.EncodeSet(Key, "value"u8));
        if (phase != SlotPhase.Owned)
            Apply(store, new SlotsCommand(CommandKind.Leave, Other, false, SlotSet.Of(KeySlot, KeySlot)).Encode());
        if (phase == SlotPhase.Keeping) Apply(store, new SlotCommand(CommandKind.Keep, KeySlot, 1));
        if (phase == SlotPhase.Handed) Apply(store, new SlotCommand(CommandKind.Hand, KeySlot, 1, Other));
        Assert.Equal(phase, store.SlotAt(KeySlot).Phase);
        return store;
    }

    /// <summary>Returns a store that imports the slot from <see cref="Other"/> at epoch 4, and has all its records.</summary>
    private static KeyValueStore StoreWithImport()
    {
        using KeyValueStore source = StoreWith(SlotPhase.Handed);
        byte[] records;
        using (SlotExport export = source.BeginExport(KeySlot)) records = export.Next(1 << 20);
        KeyValueStore store = StoreWith(SlotPhase.Handed);
        Apply(store, new SlotCommand(CommandKind.Release, KeySlot, store.SlotAt(KeySlot).Epoch, Number: 100));
        var import = new SlotCommand(CommandKind.BeginImport, KeySlot, 4, Other, Stream: 3);
        Apply(store, import);
        Assert.Equal(ApplyStatus.Done, Apply(store, (import with { Kind = CommandKind.Import, Number = 0 }).Encode(records)));
        Assert.True(store.RecordCountOf(KeySlot) > 0);
        return store;
    }

    private static ApplyStatus Apply(KeyValueStore store, SlotCommand command) => Apply(store, command.Encode());

    private static ApplyStatus Apply(KeyValueStore store, byte[] command) => store.Apply(store.AppliedIndex + 1, command).Status;
}
