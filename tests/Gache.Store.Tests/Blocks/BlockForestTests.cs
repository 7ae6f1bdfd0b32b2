using System.Buffers.Binary;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Blocks;

public sealed class BlockForestTests : IDisposable
{
    private const int AnySlot = 4711;
    private readonly NativeLedger ledger = new();
    private readonly BlockForest forest;

    public BlockForestTests() => forest = new BlockForest(ledger);

    public void Dispose() => forest.Clear();

    public static TheoryData<int, int> KeySizes => new() { { 8, 0 }, { 8, 100 }, { 700, 3 }, { 2_048, 0 } };

    [Theory]
    [MemberData(nameof(KeySizes))]
    public void One_slot_holds_keys_that_come_and_go_in_any_order(int keyBytes, int valueBytes)
    {
        var random = new Random(keyBytes);
        var model = new SortedSet<ulong>();
        int keys = keyBytes > 1_000 ? 2_000 : 20_000;
        for (int i = 0; i < keys; i++) PutOnce(model, (ulong)random.Next(keys), keyBytes, valueBytes);
        CheckAll(model, keyBytes);

        ulong[] there = [.. model];
        random.Shuffle(there);
        for (int i = 0; i < there.Length; i++)
        {
            if (i == there.Length / 2) CheckAll(model, keyBytes);
            RemoveOnce(model, there[i], keyBytes);
        }

        Assert.True(forest.IsEmpty(AnySlot));
        Assert.Equal(0, forest.UsedBytes);
    }

    /// <summary>A search compares the first eight bytes as a number, to which a zero looks like the end of a key.</summary>
    [Fact]
    public void Short_keys_and_keys_with_zeros_have_the_ranks_of_their_byte_order()
    {
        var random = new Random(1);
        var model = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (x, y) => x.AsSpan().SequenceCompareTo(y)));
        int tree = Trees.ItemsOf(AnySlot);
        var path = default(BlockPath);
        while (model.Count < 5_000)
        {
            byte[] key = random.GetItems<byte>([0, 0, 1, 255], random.Next(12));
            forest.Seek(tree, key, ref path);
            Assert.Equal(!model.Add(key), path.IsFound);
            forest.Put(ref path, new RecordDraft(key, 0, ulong.MaxValue, default));
            forest.Settle();
        }

        Assert.All(model.Index(), one => Assert.Equal(one.Index, forest.RankOf(tree, one.Item)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Keys_that_arrive_in_order_leave_full_blocks(bool ascending)
    {
        var model = new SortedSet<ulong>();
        for (ulong i = 0; i < 10_000; i++) PutOnce(model, ascending ? i : 10_000 - i, keyBytes: 15, valueBytes: 100);
        CheckAll(model, keyBytes: 15);
        long recordBytes = 10_000 * (BlockRecord.HeadBytes + 15 + 100 + Block.IndexBytes);
        Assert.InRange(forest.UsedBytes, recordBytes, recordBytes * 108 / 100);
    }

    [Fact]
    public void A_small_store_that_changes_seldom_asks_the_system_for_memory()
    {
        var random = new Random(4);
        var path = default(BlockPath);
        int times = 0;
        for (int i = 0; i < 20_000; i++)
        {
            long before = ledger.SlabBytes;
            byte[] key = [(byte)random.Next(5)];
            forest.Seek(random.Next(20), key, ref path);
            if (path.IsFound && random.Next(2) == 0) forest.Remove(ref path);
            else forest.Put(ref path, new RecordDraft(key, 0, 1, new byte[random.Next(BlockRecord.InlineBytesMax)]));
            forest.Settle();
            if (ledger.SlabBytes != before) times++;
        }

        Assert.InRange(times, 1, 500);
    }

    [Fact]
    public void A_slot_with_one_short_key_takes_a_cache_line()
    {
        var path = default(BlockPath);
        for (int slot = 0; slot < Slot.Count; slot++)
        {
            forest.Seek(slot, "key"u8, ref path);
            forest.Put(ref path, new RecordDraft("key"u8, 0, 1, "value"u8));
            forest.Settle();
        }

        Assert.Equal(Slot.Count * 64, forest.UsedBytes);
        Assert.InRange(ledger.SlabBytes, forest.UsedBytes, forest.UsedBytes + SlabPool.SlabBytes);
    }

    [Fact]
    public void A_few_holes_among_many_blocks_wait_for_the_next_blocks()
    {
        const int Trees = 2_000, Removed = 100;
        var path = default(BlockPath);
        nint[] places = [.. Enumerable.Range(0, Trees).Select(Plant)];
        Uproot(0);
        Assert.Equal(places[^1], PlaceOf(Trees - 1));
        Assert.Equal(places[0], Plant(0));

        for (int tree = 0; tree < Removed; tree++) Uproot(tree);
        Assert.Equal(Removed - 16, Enumerable.Range(Removed, Trees - Removed).Count(tree => PlaceOf(tree) != places[tree]));
        ForestStructure.Check(forest);

        nint Plant(int tree)
        {
            forest.Seek(tree, "key"u8, ref path);
            forest.Put(ref path, new RecordDraft("key"u8, 0, 1, []));
            forest.Settle();
            return PlaceOf(tree);
        }

        unsafe nint PlaceOf(int tree) => (nint)forest.RootOf(tree).Address;

        void Uproot(int tree)
        {
            forest.Seek(tree, "key"u8, ref path);
            forest.Remove(ref path);
            forest.Settle();
        }
    }

    [Fact]
    public void Memory_is_returned_when_keys_are_deleted_in_any_order()
    {
        var path = default(BlockPath);
        Span<byte> key = stackalloc byte[8];
        byte[] value = new byte[100];
        const int Keys = 200_000;
        for (int i = 0; i < Keys; i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(key, i);
            forest.Seek(i % 500, key, ref path);
            forest.Put(ref path, new RecordDraft(key, 0, 1, value));
            forest.Settle();
        }

        // Every tenth key stays, so that each slab keeps some.
        for (int i = 0; i < Keys; i++)
        {
            if (i / 500 % 10 == 0) continue;
            BinaryPrimitives.WriteInt64BigEndian(key, i);
            forest.Seek(i % 500, key, ref path);
            Assert.True(path.IsFound);
            forest.Remove(ref path);
            forest.Settle();
        }

        ForestStructure.Check(forest);
        long left = Keys / 10 * (BlockRecord.HeadBytes + 8 + 100 + Block.IndexBytes);
        Assert.InRange(forest.UsedBytes, left, left * 125 / 100);

        // At most one half-used slab for each of the sizes, and the spare ones.
        Assert.InRange(ledger.SlabBytes, forest.UsedBytes, forest.UsedBytes * 105 / 100 + (BlockSizes.Count + 1) * SlabPool.SlabBytes);
        forest.Clear();
        Assert.Equal(0, ledger.SlabBytes);
    }

    [Fact]
    public void Records_that_become_shorter_return_memory()
    {
        var model = new SortedSet<ulong>();
        for (ulong i = 0; i < 10_000; i++) PutOnce(model, i, keyBytes: 15, valueBytes: 100);
        var path = default(BlockPath);
        for (ulong i = 0; i < 10_000; i++)
        {
            byte[] key = Key(i, 15);
            forest.Seek(AnySlot, key, ref path);
            forest.Put(ref path, new RecordDraft(key, 0, i + 1, new byte[50]));
            forest.Settle();
        }

        CheckAll(model, keyBytes: 15);
        long recordBytes = 10_000 * (BlockRecord.HeadBytes + 15 + 50 + Block.IndexBytes);
        Assert.InRange(forest.UsedBytes, recordBytes, recordBytes * 115 / 100);
    }

    private void PutOnce(SortedSet<ulong> model, ulong number, int keyBytes, int valueBytes)
    {
        var path = default(BlockPath);
        byte[] key = Key(number, keyBytes);
        forest.Seek(AnySlot, key, ref path);
        Assert.Equal(!model.Add(number), path.IsFound);
        BlockRecord written = forest.Put(ref path, new RecordDraft(key, 0, number + 1, new byte[valueBytes]));
        Assert.True(written.Key.SequenceEqual(key));
        forest.Settle();
    }

    private void RemoveOnce(SortedSet<ulong> model, ulong number, int keyBytes)
    {
        var path = default(BlockPath);
        forest.Seek(AnySlot, Key(number, keyBytes), ref path);
        Assert.True(path.IsFound);
        Assert.Equal(number + 1, path.Record.Revision);
        forest.Remove(ref path);
        forest.Settle();
        model.Remove(number);
        Assert.False(forest.TryFind(AnySlot, Key(number, keyBytes), out _));
    }

    private void CheckAll(SortedSet<ulong> model, int keyBytes)
    {
        ForestStructure.Check(forest);
        var cursor = default(BlockCursor);
        cursor.SeekBehind(forest, AnySlot, default);
        foreach (ulong number in model)
        {
            Assert.False(cursor.IsAtEnd);
            Assert.Equal(number + 1, cursor.Record.Revision);
            Assert.True(forest.TryFind(AnySlot, Key(number, keyBytes), out BlockRecord found));
            Assert.Equal(number + 1, found.Revision);
            cursor.MoveNext();
        }

        Assert.True(cursor.IsAtEnd);
    }

    // The number is at the end, so that long keys share a long prefix and separators become long, too.
    private static byte[] Key(ulong number, int length)
    {
        byte[] key = new byte[length];
        key.AsSpan(0, length - sizeof(ulong)).Fill((byte)'k');
        BinaryPrimitives.WriteUInt64BigEndian(key.AsSpan(length - sizeof(ulong)), number);
        return key;
    }
}
