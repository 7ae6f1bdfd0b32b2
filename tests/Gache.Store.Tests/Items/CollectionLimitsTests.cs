using Gache.Store.Effects;
using Gache.Store.Items;
using Xunit;

namespace Gache.Store.Tests.Items;

/// <summary>P10: the bounds of memory and work for commands on collections.</summary>
public sealed class CollectionLimitsTests : IDisposable
{
    private static readonly byte[] Queue = "{q}waiting"u8.ToArray();
    private static readonly byte[] Taken = "{q}taken"u8.ToArray();

    private readonly KeyValueStore store = new();

    public CollectionLimitsTests() => store.Fill(Queue, 20);

    public void Dispose() => store.Dispose();

    [Fact]
    public void Without_space_a_queue_can_be_emptied_but_takes_no_item()
    {
        Assert.Equal(CommandEnd.NoSpace, RunFull(keys => Open(keys, Queue).Append(1), usedReserve: 0));
        Assert.Equal(CommandEnd.NoSpace, RunFull(keys => keys.Copy(Queue, Taken, Expiry.Never, removesSource: false), usedReserve: 0));
        for (int i = 0; i < 20; i++) Assert.Equal(CommandEnd.Done, RunFull(keys => Open(keys, Queue).RemoveRange(0, 1), usedReserve: 1));
        Assert.Equal(0, store.DataBytes);
    }

    [Fact]
    public void A_refused_command_leaves_no_block_that_it_has_enlarged()
    {
        long before = store.DataBytes;
        Assert.Equal(CommandEnd.NoSpace, RunFull(keys => Open(keys, Queue).Append(1, valueBytes: 2_000), usedReserve: 1));
        Assert.InRange(store.DataBytes, before, before + 128);
    }

    [Fact]
    public void Blocks_that_keep_their_size_in_a_rehearsal_shrink_when_its_entry_is_applied()
    {
        long before = store.DataBytes;
        store.Run(Queue, keys => Open(keys, Queue).Append(1_000, valueBytes: 100));
        store.Run(Queue, keys => Open(keys, Queue).RemoveRange(20, 1_000));
        Assert.InRange(store.DataBytes, before, before + 128);
    }

    [Fact]
    public void Without_space_a_collection_can_be_removed_or_replaced_by_less()
    {
        store.Fill(Taken, 20);
        Assert.Equal(CommandEnd.Done, RunFull(keys => keys.Remove(Taken), usedReserve: 1));
        Assert.Equal(CommandEnd.Done, RunFull(keys => keys.Put(Queue, new byte[100], Expiry.Never), usedReserve: 1));
    }

    [Theory]
    [InlineData(0.9, CommandEnd.Done, CommandEnd.Done)]
    [InlineData(1, CommandEnd.NoSpace, CommandEnd.Done)]
    public void A_removal_opens_the_reserve_and_a_move_always_passes(double usedReserve, CommandEnd removing, CommandEnd working)
    {
        Assert.Equal(removing, RunFull(usedReserve: usedReserve, command: keys =>
        {
            keys.Remove(Queue);
            Open(keys, Taken).Append(1, valueBytes: 20_000);
        }));
        Assert.Equal(working, RunFull(usedReserve: usedReserve, command: keys =>
        {
            using MoveScope move = keys.BeginMove();
            keys.NoteMovedItems();
            Open(keys, Taken).Append(1);
        }));
    }

    [Fact]
    public void An_item_or_a_command_that_is_too_large_changes_nothing()
    {
        UInt128 before = store.Checksum;
        Assert.Equal(CommandEnd.TooLarge, store.Run(Queue, keys => Open(keys, Queue).Append(1, StoreLimits.MaxStoredBytes + 1)));
        Assert.Equal(CommandEnd.TooLarge, store.Run(Queue, keys => Open(keys, Queue).Append(3, 8 << 20), isLong: false));
        Assert.Equal((before, 0), (store.Checksum, store.Ledger.ValueBytes));
    }

    [Fact]
    public void A_command_that_runs_out_of_work_at_any_point_changes_nothing()
    {
        UInt128 before = store.Checksum;
        int left = 0;
        for (; store.Run(Queue, Command) != CommandEnd.Done; left += 1_000) Assert.Equal(before, store.Checksum);
        Assert.True(left > 50_000);
        Assert.Equal((0, 10), (store.ItemsOf(Queue), store.ItemsOf(Taken)));

        void Command(Rehearsal keys)
        {
            keys.Spend(keys.WorkLeft - left);
            keys.Open(Queue, ValueKind.List)?.RemoveRange(5, 10);
            keys.Copy(Queue, "other slot"u8.ToArray(), Expiry.Never, removesSource: false);
            keys.Copy(Queue, Taken, Expiry.Never, removesSource: true);
        }
    }

    private static Collection Open(Rehearsal keys, byte[] key) => keys.Open(key, ValueKind.List)!;

    private CommandEnd RunFull(Action<Rehearsal> command, double usedReserve) => store.Run(Queue, command, default, false, usedReserve);
}
