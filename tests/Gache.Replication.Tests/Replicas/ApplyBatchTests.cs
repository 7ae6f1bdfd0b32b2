using Gache.Raft.Log;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Replication.Apply;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

public sealed class ApplyBatchTests
{
    [Fact]
    public void Sixteen_small_entries_are_one_group_and_the_store_gets_all_their_keys()
    {
        var group = new ApplyBatch();
        ulong index = 0;
        while (!group.IsFull) group.Add(Set(++index, "some value"u8));
        Assert.Equal((ulong)KeyValueStore.MaxExpected, index);
        Assert.Equal(Enumerable.Range(1, 16).Select(i => (ulong)i), group.Entries.ToArray().Select(entry => entry.Index));
        Assert.All(group.Keys.ToArray(), key => Assert.Equal("key"u8, key.Span));
    }

    [Fact]
    public void Large_entries_are_applied_one_at_a_time_to_save_memory()
    {
        var group = new ApplyBatch();
        group.Add(Set(1, new byte[8 << 20]));
        Assert.True(group.IsFull);
        group.Clear();
        Assert.False(group.IsFull);
        group.Add(Set(2, default));
        Assert.False(group.IsFull);
    }

    [Fact]
    public void Applied_entries_are_released()
    {
        var group = new ApplyBatch();
        WeakReference payload = AddAndClear(group);
        GC.Collect();
        Assert.False(payload.IsAlive);
        GC.KeepAlive(group);
    }

    [Fact]
    public void An_entry_that_is_not_a_command_has_no_key()
    {
        var group = new ApplyBatch();
        group.Add(new Entry(1, 1, EntryKind.NoOp, default));
        group.Add(new Entry(2, 1, EntryKind.Configuration, Command.EncodeSet("key"u8, default)));
        group.Add(new Entry(3, 1, EntryKind.Command, Command.EncodeTime(1)));
        Assert.All(group.Keys.ToArray(), key => Assert.True(key.IsEmpty));
    }

    // A method of its own, so that no local variable of the test keeps the object alive.
    private static WeakReference AddAndClear(ApplyBatch group)
    {
        Entry entry = Set(1, new byte[100]);
        group.Add(entry);
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(entry.Payload, out ArraySegment<byte> bytes));
        group.Clear();
        return new WeakReference(bytes.Array);
    }

    private static Entry Set(ulong index, ReadOnlySpan<byte> value) => new(index, 1, EntryKind.Command, Command.EncodeSet("key"u8, value));
}
