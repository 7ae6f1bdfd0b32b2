using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Xunit;

namespace Gache.Store.Tests.Memory;

public sealed class LargeValueTests
{
    [Fact]
    public void A_pinned_value_stays_valid_after_its_replacement_and_the_end_of_the_store()
    {
        byte[] bytes = StoreDriver.Value(100_000, 1);
        var store = new KeyValueStore();
        store.Set("a"u8, bytes);
        Assert.True(store.TryGet("a"u8, out ValueRef value));
        Assert.True(value.IsLarge);
        LargeValue pinned = value.Pin();
        LargeValue again = value.Pin();

        store.Set("a"u8, "small"u8);
        store.Delete("a"u8);
        store.Dispose();
        Assert.True(pinned.Memory.Span.SequenceEqual(bytes));
        Assert.True(store.NativeBytes > bytes.Length);

        pinned.Release();
        pinned.Release();
        Assert.True(again.Memory.Span.SequenceEqual(bytes));
        Assert.Throws<ObjectDisposedException>(() => pinned.GetSpan().Length);
        again.Release();
        Assert.Equal(0, store.NativeBytes);
    }

    [Fact]
    public void Readers_on_other_threads_can_release_values_while_the_store_changes()
    {
        var store = new KeyValueStore();
        var sent = new List<Task<bool>>();
        for (int i = 0; i < 2_000; i++)
        {
            store.Set("a"u8, StoreDriver.Value(5_000, i));
            Assert.True(store.TryGet("a"u8, out ValueRef value));
            LargeValue pinned = value.Pin();
            int seed = i;
            sent.Add(Task.Run(
                () =>
                {
                    bool isWhole = pinned.Memory.Span.SequenceEqual(StoreDriver.Value(5_000, seed));
                    pinned.Release();
                    return isWhole;
                },
                TestContext.Current.CancellationToken));
        }

        Assert.All(sent, task => Assert.True(task.GetAwaiter().GetResult()));
        store.Dispose();
        Assert.Equal(0, store.NativeBytes);
    }

    [Fact]
    public void Memory_follows_the_data_when_the_sizes_of_values_change()
    {
        const int Full = 16 << 20;
        using var store = new KeyValueStore();
        var random = new Random(1);
        var kept = new List<(byte[] Key, int Length, int Seed)>();
        int number = 0;
        foreach (int length in (int[])[2_500, 7_000, 30_000, 40_000, 900_000, 2_100])
        {
            var written = new List<(byte[] Key, int Length, int Seed)>();
            for (; store.Bytes < Full; number++)
            {
                written.Add((BitConverter.GetBytes(number), length, number));
                store.Set(written[^1].Key, StoreDriver.Value(length, number));
            }

            Assert.InRange(store.NativeBytes, store.DataBytes, (Full * 9 / 8) + (6 << 20));
            foreach ((byte[] Key, int Length, int Seed) one in written)
            {
                if (random.Next(8) == 0) kept.Add(one);
                else store.Delete(one.Key);
            }
        }

        Assert.All(kept, one => Assert.True(store.Get(one.Key).AsSpan().SequenceEqual(StoreDriver.Value(one.Length, one.Seed))));
        store.Dispose();
        Assert.Equal(0, store.NativeBytes);
    }

    [Theory]
    [InlineData(32, 1_600_000)]
    [InlineData(200, 2_000_000)]
    public void A_nearly_empty_store_keeps_up_to_two_mebibytes_for_its_next_batch(int values, long leastKeptBytes)
    {
        using var store = new KeyValueStore();
        store.Set("{a}"u8, new byte[50_000]);
        for (byte i = 0; i < values; i++) store.Set([.. "{a}"u8, i], new byte[50_000]);
        for (byte i = 0; i < values; i++) store.Delete([.. "{a}"u8, i]);

        long withSpares = store.NativeBytes;
        store.Set("{a}"u8, new byte[sizeof(long)]); // the last large value takes the spare memory with it

        Assert.InRange(withSpares - store.NativeBytes, leastKeptBytes, (2 << 20) + 60_000);
    }

    [Fact]
    public void Values_that_readers_hold_stay_in_place_while_their_neighbours_move()
    {
        using var store = new KeyValueStore();
        var pinned = new List<(LargeValue Value, int Seed)>();
        for (int i = 0; i < 2_000; i++)
        {
            store.Set(BitConverter.GetBytes(i), StoreDriver.Value(3_000, i));
            if (i % 35 == 0 && store.TryGet(BitConverter.GetBytes(i), out ValueRef value)) pinned.Add((value.Pin(), i));
        }

        for (int i = 0; i < 2_000; i++)
            if (i % 10 != 0) store.Delete(BitConverter.GetBytes(i));
        for (int i = 2_000; i < 4_000; i++) store.Set(BitConverter.GetBytes(i), StoreDriver.Value(3_000, i));

        Assert.All(pinned, one => Assert.True(one.Value.Memory.Span.SequenceEqual(StoreDriver.Value(3_000, one.Seed))));
        for (int i = 0; i < 4_000; i += 10)
            Assert.True(store.Get(BitConverter.GetBytes(i)).AsSpan().SequenceEqual(StoreDriver.Value(3_000, i)));
        pinned.ForEach(static one => one.Value.Release());
        store.Dispose();
        Assert.Equal(0, store.NativeBytes);
    }

    [Fact]
    public void A_small_value_cannot_be_pinned()
    {
        using var store = new KeyValueStore();
        store.Set("a"u8, new byte[BlockRecord.InlineBytesMax - 1]);
        Assert.Throws<InvariantBrokenException>(() =>
        {
            Assert.True(store.TryGet("a"u8, out ValueRef value));
            value.Pin();
        });
    }

    [Fact]
    public void The_byte_count_matches_the_stored_data()
    {
        using var store = new KeyValueStore();
        long empty = store.Bytes;
        store.Set("a"u8, new byte[1_000_000]);
        Assert.InRange(store.Bytes - empty, 1_000_000, 1_001_000);
        store.Set("a"u8, new byte[1_000]);
        Assert.InRange(store.Bytes - empty, 1_000, 1_200);
        store.Delete("a"u8);
        Assert.Equal(empty, store.Bytes);
    }
}
