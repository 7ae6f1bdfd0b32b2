using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Tests.Moves;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Items;

/// <summary>P10: removing a collection costs O(1), and its items go in slices.</summary>
public sealed class RemovedCollectionTests : IDisposable
{
    private const int Many = 10_000;

    private static readonly byte[] A = MoveDriver.Key(1);
    private static readonly byte[] B = MoveDriver.Key(2);

    private readonly KeyValueStore store = new();

    private long Records => store.RecordCountOf(MoveDriver.Number);

    public void Dispose() => store.Dispose();

    [Fact]
    public void A_huge_collection_goes_in_slices_and_leaves_no_record_and_no_memory()
    {
        store.Fill(A, Many);
        long changes = store.RecordChanges;
        store.Run(A, keys => keys.Remove(A));
        Assert.InRange(store.RecordChanges - changes, 1, 20);
        Assert.Equal((0, true), (store.KeyCount, store.IsBehind));
        Assert.InRange(store.CatchUp(), Many / 1_100, Many / 1_000);
        Assert.Equal((0, 0, ulong.MaxValue), (Records, store.DataBytes, store.NextDueMilliseconds));
    }

    [Fact]
    public void A_small_collection_needs_no_further_entry()
    {
        store.Fill(A, KeyValueStore.DroppedAtOnce, valueBytes: 5_000);
        store.Delete(A);
        Assert.Equal((0, 0, false), (Records, store.DataBytes, store.IsBehind));
    }

    [Fact]
    public void The_deletion_of_items_delays_no_expiry()
    {
        store.Fill(A, Many);
        store.Fill(B, 1, new Expiry(ExpiryKind.After, 5));
        store.Delete(A);
        store.Apply(store.AppliedIndex + 1, Command.EncodeTime(5));
        Assert.Equal(0, store.KeyCount);
        Assert.InRange(Records, Many / 2, Many);
    }

    [Fact]
    public void Items_are_deleted_as_fast_as_commands_add_new_ones()
    {
        for (int i = 0; i < 20; i++) store.Fill(A, 200);
        Assert.InRange(Records, 200, 402);
    }

    [Fact]
    public void A_leader_does_not_hurry_the_deletion_beside_a_snapshot()
    {
        store.Fill(A, 100);
        SnapshotCapture capture = store.BeginSnapshot();
        store.Delete(A);
        Assert.False(store.IsBehind);
        capture.Drain();
        Assert.True(store.IsBehind);
    }

    [Fact]
    public void An_id_is_used_again_only_when_its_last_item_has_gone()
    {
        store.Fill(A, 2_000);
        ulong id = IdOf(A);
        store.Fill(A, 1);
        Assert.NotEqual(id, IdOf(A));
        store.Delete(A);
        store.CatchUp();
        store.Fill(B, 50);
        store.Apply(store.AppliedIndex + 1, Command.EncodeTime(1));
        Assert.Equal((id, 50), (IdOf(B), store.ItemsOf(B)));
    }

    [Fact]
    public void Collections_stay_apart_when_their_ids_get_a_second_byte()
    {
        for (int i = 0; i < 300; i++) store.Fill(MoveDriver.Key(i), 1 + (i % 12));
        for (int i = 0; i < 300; i += 2) store.Delete(MoveDriver.Key(i));
        store.AssertWhole(MoveDriver.Number);
        Assert.All(Enumerable.Range(0, 300), i => Assert.Equal(i % 2 * (1 + (i % 12)), store.ItemsOf(MoveDriver.Key(i))));
    }

    [Theory]
    [InlineData(ExpiryKind.After)]
    [InlineData(ExpiryKind.AtDate)]
    public void A_command_replaces_an_expired_collection_that_is_not_deleted_yet(ExpiryKind kind)
    {
        for (int i = 10; i < 40; i++) store.Fill(MoveDriver.Key(i), 1, new Expiry(kind, 4)); // these are deleted first
        store.Fill(A, 100, new Expiry(kind, 5));
        store.Run(A, keys => keys.Open(A, ValueKind.List)!.Append(3), new Moment(5, 5));
        store.AssertWhole(MoveDriver.Number);
        store.CatchUp();
        Assert.Equal((3, 4), (store.ItemsOf(A), Records));
    }

    [Fact]
    public void A_rename_within_a_slot_touches_no_item()
    {
        store.Fill(A, 1_000);
        long changes = store.RecordChanges;
        store.Run(A, keys => keys.Copy(A, B, Expiry.Never, removesSource: true));
        Assert.InRange(store.RecordChanges - changes, 1, 10);
        Assert.Equal((0, 1_000), (store.ItemsOf(A), store.ItemsOf(B)));
    }

    [Fact]
    public void A_command_may_open_a_missing_key_twice()
    {
        store.Run(A, keys =>
        {
            (Collection one, Collection other) = (keys.Open(A, ValueKind.List)!, keys.Open(A, ValueKind.List)!);
            one.Append(1);
            other.Append(1);
        });
        Assert.Equal(2, store.ItemsOf(A));
    }

    [Fact]
    public void A_shard_that_has_only_the_items_of_a_removed_collection_restarts_and_takes_no_other_slots()
    {
        store.Run(A, keys =>
        {
            keys.Open(A, ValueKind.List)!.Append(100);
            keys.Remove(A);
        });
        using KeyValueStore restarted = MoveDriver.ThroughSnapshot(store);
        Assert.Equal((0ul, true), (restarted.Revision, restarted.IsBehind));
        Assert.False(MoveDriver.Apply(restarted, new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode()));
    }

    private ulong IdOf(byte[] key) => store.TryGet(key, out ValueRef value) ? value.Head!.Value.Id : 0;
}
