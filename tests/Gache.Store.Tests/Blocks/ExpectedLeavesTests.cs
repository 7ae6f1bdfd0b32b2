using System.Text;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Blocks;

/// <summary>Reading ahead is only a hint: whatever changes after it, a read finds the present record.</summary>
public sealed class ExpectedLeavesTests
{
    [Fact]
    public void A_read_finds_the_present_record_after_leaves_have_split_moved_and_gone()
    {
        using var store = new KeyValueStore();
        (Random dice, int slot, Dictionary<int, ulong> revisions) = (new Random(1), Slot.Of("a"u8), []);
        for (ulong round = 1; round <= 3_000; round++)
        {
            int[] numbers = [.. Enumerable.Range(0, KeyValueStore.MaxExpected).Select(_ => dice.Next(600))];
            store.Expect([.. numbers.Select(static one => (ReadOnlyMemory<byte>)KeyOf(one))], areWritten: round % 3 == 0);
            foreach (int changed in numbers.Take(dice.Next(4)))
            {
                if (dice.Next(3) == 0 && revisions.Remove(changed)) store.Table.Remove(slot, KeyOf(changed));
                else store.Table.Set(slot, KeyOf(changed), revisions[changed] = round, new byte[dice.Next(1_500)]);
            }

            foreach (int read in numbers)
            {
                bool isFound = store.Table.Blocks.TryFind(slot, KeyOf(read), out BlockRecord record);
                Assert.Equal(revisions.GetValueOrDefault(read), isFound ? record.Revision : 0);
            }
        }
    }

    /// <summary>The only separator of two leaves is its own prefix, so four bytes after that decide nothing.</summary>
    [Theory]
    [InlineData(40)]
    [InlineData(80)]
    [InlineData(6_000)]
    public void The_leaf_that_is_read_ahead_has_the_key(int count)
    {
        using var store = new KeyValueStore();
        (BlockForest forest, int slot) = (store.Table.Blocks, Slot.Of("a"u8));
        byte[][] keys = [.. Enumerable.Range(0, count).Select(KeyOf)];
        foreach (byte[] key in keys) store.Table.Set(slot, key, revision: 1, new byte[100]);
        Assert.NotEqual(0, forest.RootOf(slot).Level);
        foreach (byte[][] some in keys.Chunk(8))
        {
            store.Expect([.. some.Select(static key => (ReadOnlyMemory<byte>)key)]);
            foreach (byte[] key in some)
            {
                uint hash = Crc32C.Compute(key);
                Assert.NotEqual(-1, BlockSearch.Find(forest.Expected.LeafOf(slot, hash, forest.Layout), key, (byte)hash));
            }
        }
    }

    /// <summary>A few keys lack the prefix that the separators share.</summary>
    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes(number < 3 ? $"{{a}}{number}" : $"{{a}}session:{number:d8}");
}
