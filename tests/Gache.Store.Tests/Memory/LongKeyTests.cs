using System.Text;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Memory;

/// <summary>Checks that a long key is stored once, and that no format shows where.</summary>
public sealed class LongKeyTests
{
    [Theory]
    [InlineData(200, "", 1.3)]
    [InlineData(200, "{tag}", 1.25)]
    [InlineData(1_500, "", 1.1)]
    [InlineData(2_000, "{tag}", 1.1)]
    [InlineData(3_000, "", 1.1)]
    [InlineData(3_000, "{tag}", 1.1)]
    public void Expiring_keys_take_little_more_than_their_bytes(int keyBytes, string tag, double mostRatio)
    {
        const int Keys = 2_000, ValueBytes = 100;
        using var store = new KeyValueStore();
        long empty = store.Bytes;
        for (int i = 0; i < Keys; i++)
        {
            byte[] key = KeyOf(tag, i * 7_919 % Keys, keyBytes);
            store.Table.Set(Slot.Of(key), key, revision: 1, new byte[ValueBytes], due: 1_000);
        }

        Assert.InRange((store.Bytes - empty) / (double)(Keys * (keyBytes + ValueBytes)), 1, mostRatio);
    }

    [Fact]
    public void A_key_moves_with_its_large_value()
    {
        using var store = new KeyValueStore();
        byte[][] keys = [.. Enumerable.Range(0, 1_000).Select(static i => KeyOf("{tag}", i, 2_000))];
        foreach (byte[] key in keys) store.Set(key, key);
        long full = store.Ledger.Values.Bytes;
        foreach (byte[] key in keys.Where(static (_, i) => i % 10 != 0)) store.Delete(key);
        store.Apply(store.AppliedIndex + 1, Command.EncodeTime(1));
        Assert.InRange(store.Ledger.Values.Bytes, 0, full * 3 / 4);

        for (int i = 0; i < keys.Length; i++) store.Set(KeyOf("{other}", i, 2_000), keys[i]); // they overwrite the old places
        Assert.All(keys.Where(static (_, i) => i % 10 == 0), key => Assert.Equal(key, store.Get(key)));
    }

    [Fact]
    public void The_checksum_is_that_of_released_versions()
    {
        using var store = new KeyValueStore();
        foreach (int keyBytes in (int[])[10, 64, 65, 512, 513, 1_500, 2_048, 2_056, 2_057, 3_000, 65_000])
        {
            for (int i = 0; i < 6; i++)
                store.Table.Set(0, KeyOf("", i, keyBytes), revision: 7, StoreDriver.Value(i / 2 * 1_100, i), due: (ulong)(i % 2) * 1_000);
        }

        store.Table.Set(Trees.ItemsOf(0), KeyOf("", 0, 1_000), revision: 1, StoreDriver.Value(3_000, 0));
        Assert.Equal("092de401d1aefa65ad1a0720c2e38fbe", $"{store.SlotChecksum(0):x32}");
    }

    private static byte[] KeyOf(string tag, int number, int bytes) => Encoding.ASCII.GetBytes($"{tag.PadRight(bytes - 6, 'q')}{number:d6}");
}
