using System.Text;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Tests.Blocks;
using Gache.Store.Tests.Items;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>P5: a rehearsal inserts new items only when it reads items again, and no command can tell.</summary>
public sealed class DeferredItemsTests : IDisposable
{
    private const int Stored = 100;

    private static readonly byte[] Key = "{a}stream"u8.ToArray();

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;

    public DeferredItemsTests()
    {
        store.Run(Key, filling => filling.Create(Key, ValueKind.Stream, default)!.Append(Stored, valueBytes: 100));
        keys = new Rehearsal(store, ItemDriver.MaxEntryBytes);
        keys.Begin(default);
    }

    public void Dispose() => store.Dispose();

    [Fact]
    public void Items_that_nobody_reads_are_inserted_only_by_apply()
    {
        for (int i = 0; i < 50; i++) Run(items => items.Append(1));
        Run(items => Assert.False(items.Contains("missing"u8)));
        Assert.Equal(Stored, store.Table.ItemCount);

        Apply(keys.End());
        Assert.Equal(Stored + 50, store.Table.ItemCount);
    }

    [Fact]
    public void A_search_that_returns_no_bytes_inserts_items_only_if_it_needs_one_of_them()
    {
        Run(items => items.Put("a"u8, "first"u8));
        Run(items => Assert.True(items.Holds("a"u8, "first"u8)));
        Run(items => items.Put("b"u8, "second"u8));
        Run(items => Assert.Equal((true, false), (items.Holds("a"u8, "first"u8), items.Holds("a"u8, "second"u8))));
        Apply(keys.End());

        keys.Begin(default);
        Run(items => items.Put("c"u8, "third"u8));
        Run(items => Assert.True(items.Contains("a"u8) && items.Holds("b"u8, "second"u8) && !items.Holds("b"u8, "first"u8)));
        Assert.Equal(Stored + 2, store.Table.ItemCount);
        Run(items => Assert.True(items.TryGet("a"u8, out _)));
        Assert.Equal(Stored + 3, store.Table.ItemCount);
        Apply(keys.End());
    }

    [Fact]
    public void A_later_command_finds_an_item_by_its_key_and_by_its_rank()
    {
        Run(items => Assert.True(items.Put("a"u8, "first"u8)));
        Run(items => Assert.False(items.Put("a"u8, "second"u8)));
        Run(items => Assert.True(items.Put("b"u8, "third"u8)));
        Run(items => Assert.Equal("third"u8, items.At(Stored + 1).Value));
        Run(items => Assert.True(items.TryGet("a"u8, out ReadOnlySpan<byte> value) && value.SequenceEqual("second"u8)));
        Apply(keys.End());
    }

    [Fact]
    public void A_refused_command_takes_back_its_own_items_and_no_others()
    {
        Run(items => items.Put("a"u8, "kept"u8));
        Run(items => items.Put("b"u8, "lost"u8), isRefused: true);
        Run(items => Assert.True(items.Put("c"u8, "lost"u8) && items.Contains("c"u8)), isRefused: true);
        Run(items => Assert.Equal((true, false, false), (items.Contains("a"u8), items.Contains("b"u8), items.Contains("c"u8))));

        Apply(keys.End());
        Assert.Equal(Stored + 1, store.Table.ItemCount);
    }

    [Fact]
    public void A_pushed_item_is_known_as_the_end_until_anything_else_happens_to_items()
    {
        Run(items => items.Push("a"u8, "first"u8, isFirst: false));
        Run(items => Assert.Equal("a"u8, items.LastPushed(isFirst: false)));
        Run(items => Assert.True(items.LastPushed(isFirst: true).IsEmpty));
        Run(items => items.Push("b"u8, "lost"u8, isFirst: false), isRefused: true);
        Run(items => items.Put("c"u8, "same"u8)); // it takes the place of the lost one
        Run(items => Assert.True(items.LastPushed(isFirst: false).IsEmpty));
        Run(items => items.Push("d"u8, "last"u8, isFirst: false));
        Assert.Equal(Stored, store.Table.ItemCount);

        Run(items => Assert.True(items.Remove("d"u8) && items.LastPushed(isFirst: false).IsEmpty));
        Apply(keys.End());
        Assert.Equal(Stored + 2, store.Table.ItemCount);
    }

    [Fact]
    public void A_pending_item_is_not_taken_for_the_push_of_an_earlier_rehearsal()
    {
        Run(items => items.Push("z"u8, "same"u8, isFirst: false));
        Apply(keys.End());
        keys.Begin(default);
        Run(items => items.Put("a"u8, "same"u8));
        byte[][] pending = keys.End();
        keys.Begin(default);
        keys.Follow(pending.Single());
        Run(items => Assert.True(items.LastPushed(isFirst: false).IsEmpty));
        Apply([.. pending, .. keys.End()]);
    }

    [Fact]
    public void A_rehearsal_finds_the_items_of_a_pending_entry()
    {
        Run(items => items.Put("a"u8, "pending"u8));
        byte[][] pending = keys.End();
        keys.Begin(default);
        keys.Follow(pending.Single());
        Run(items => Assert.True(items.Put("b"u8, "new"u8)));
        Assert.Equal(Stored, store.Table.ItemCount);

        Run(items => Assert.True(items.Remove("a"u8)));
        Apply([.. pending, .. keys.End()]);
        Assert.Equal(Stored + 1, store.Table.ItemCount);
    }

    /// <summary>A command holds the bytes of one key while it reads another, as a union does.</summary>
    [Fact]
    public void The_inserts_move_no_record_of_a_key()
    {
        Apply(keys.End());
        byte[][] others = [.. Enumerable.Range(0, 30).Select(static i => Encoding.ASCII.GetBytes($"key{i}"))];
        foreach ((int i, byte[] other) in others.Index())
            store.Run(other, filling => filling.Put(other, Encoding.ASCII.GetBytes(new string('x', 65 * i)), default));

        keys.Begin(default);
        Run(items => items.Append(500, valueBytes: 60));
        Run(items =>
        {
            nint[] before = AddressesOf(others);
            Assert.True(items.Contains("000000"u8));
            Assert.Equal(before, AddressesOf(others));
        });
        Apply(keys.End());
    }

    /// <summary>P10: each insert splits a full leaf, and no new block has the size of the old one.</summary>
    [Fact]
    public void The_inserts_leave_few_free_blocks_behind()
    {
        const int Items = 100_000;
        Apply(keys.End());
        for (int i = 0; i < Items; i += 20_000) store.Run(Key, filling => filling.Open(Key, ValueKind.Stream)!.Append(20_000, 200));
        store.Pager.BudgetBytes = 32 << 20;
        long before = store.Ledger.SlabBytes;

        keys.Begin(default);
        Run(items =>
        {
            for (int i = 0; i < Items; i += 25) items.Put(Encoding.ASCII.GetBytes($"{i:d6}x"), new byte[200]);
            Assert.True(items.Contains("000000"u8));
            Assert.InRange(store.Ledger.SlabBytes - before, 0, 8 << 20);
        });
        Apply(keys.End());
    }

    private unsafe nint[] AddressesOf(byte[][] others) =>
        [.. others.Select(key => store.Table.Blocks.TryFind(Slot.Of(key), key, out var record) ? (nint)record.Address : 0)];

    private void Run(Action<Collection> command, bool isRefused = false)
    {
        keys.BeginCommand(Slot.Of(Key), null);
        command(keys.Open(Key, ValueKind.Stream)!);
        if (isRefused) keys.Refuse(CommandEnd.NoSpace);
        Assert.Equal(isRefused ? CommandEnd.NoSpace : CommandEnd.Done, keys.EndCommand(out _));
    }

    private void Apply(byte[][] entries)
    {
        foreach (byte[] entry in entries) store.Apply(store.AppliedIndex + 1, entry);
        store.AssertWhole(Slot.Of(Key));
        ForestStructure.Check(store.Table.Blocks);
    }
}
