using System.Buffers.Binary;
using CsCheck;
using Gache.Store.Blocks;
using Gache.Store.Memory;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests.Blocks;

/// <summary>Checks that the blocks are valid after any changes, and that a walk can start after any key.</summary>
public sealed class ForestAgainstModelTests
{
    // The lengths give blocks of two records and of two hundred in the same tree.
    private static readonly Gen<int> Lengths =
        Gen.OneOf(Gen.Int[1, 8], Gen.Int[1, 300], Gen.Int[1_500, 2_046], Gen.Int[2_046, 2_060], Gen.Int[2_060, 6_000]);

    private static readonly Gen<byte[]> Keys = Gen.Select(Lengths, Gen.Byte[0, 2], Gen.Byte)
        .Select((length, filling, last) =>
        {
            byte[] key = new byte[length + 1];
            key.AsSpan(0, length).Fill(filling);
            key[length] = last;
            return key;
        });

    private static readonly Gen<(bool IsRemoval, byte[] Key, int ValueBytes)[]> Changes =
        Gen.Select(Gen.Int[0, 9], Keys, Gen.OneOf(Gen.Int[0, 40], Gen.Int[0, BlockRecord.InlineBytesMax]))
            .Select((kind, key, valueBytes) => (kind < 4, key, Math.Clamp(BlockRecord.InlineBytesMax - key.Length, 0, valueBytes)))
            .Array[0, 600];

    [Fact]
    public void Blocks_stay_well_formed_under_any_changes() => Changes.Sample(
        changes =>
        {
            var ledger = new NativeLedger();
            var forest = new BlockForest(ledger);
            var model = new SortedDictionary<byte[], int>(Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y)));
            for (int i = 0; i < changes.Length; i++)
            {
                Change(forest, model, changes[i]);
                if (i % 50 == 0) ForestStructure.Check(forest);
            }

            ForestStructure.Check(forest);
            CheckWalks(forest, [.. model]);
            while (model.Count > 0) Change(forest, model, (true, model.Keys.ElementAt(model.Count / 2), 0));
            Assert.Equal(0, forest.UsedBytes);
            forest.Clear();
            Assert.Equal(0, ledger.SlabBytes);
        },
        iter: Repeats.Of(100));

    [Fact]
    public void Blocks_that_were_written_in_order_take_any_changes() => Gen.Select(Changes, Changes).Sample(
        (first, changes) =>
        {
            var forest = new BlockForest(new NativeLedger());
            var model = new SortedDictionary<byte[], int>(Comparer<byte[]>.Create((x, y) => x.AsSpan().SequenceCompareTo(y)));
            foreach ((_, byte[] key, int valueBytes) in first) model[key] = valueBytes;
            using (var leaves = new LeafWriter(forest))
            {
                foreach ((byte[] key, int valueBytes) in model) leaves.Append(0, new RecordDraft(key, 0, 1, new byte[valueBytes]));
                leaves.EndLeaf();
            }

            ForestStructure.Check(forest);
            CheckWalks(forest, [.. model]);
            foreach ((bool IsRemoval, byte[] Key, int ValueBytes) change in changes) Change(forest, model, change);
            ForestStructure.Check(forest);
            CheckWalks(forest, [.. model]);
            forest.Clear();
        },
        iter: Repeats.Of(40));

    [Theory]
    [InlineData(4, true)]
    [InlineData(600, true)]
    [InlineData(29, false)]
    [InlineData(500, false)]
    public void Outdated_routes_lead_to_no_wrong_place(int keyBytes, bool isOfItems)
    {
        (var random, var forest, int tree) = (new Random(keyBytes), new BlockForest(new NativeLedger()), isOfItems ? Trees.ItemsOf(0) : 0);
        (BlockPath path, BlockPath plain, BlockCursor cursor, List<int> model) = (default, default, default, []);
        byte[] key = new byte[keyBytes];
        for (int step = 0, number = 0; step < 30_000; step++)
        {
            for (int i = step % 5 == 0 ? KeyValueStore.MaxExpected : 0; i > 0; i--)
            {
                BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(keyBytes - sizeof(int)), random.Next(400));
                forest.Expect(tree, key);
            }

            forest.ReadExpected(areWritten: true);
            int asked = random.Next(400);
            BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(keyBytes - sizeof(int)), asked);
            bool isFound = forest.TryFind(tree, key, out BlockRecord record);
            Assert.Equal((model.BinarySearch(asked) >= 0, isFound), (isFound, isFound && record.Key.SequenceEqual(key)));

            number = random.Next(10) == 0 ? random.Next(400) : Math.Abs(number + random.Next(-2, 3));
            BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(keyBytes - sizeof(int)), number);
            int found = model.BinarySearch(number), rank = found < 0 ? ~found : found;
            forest.Seek(tree, key, ref path);
            Assert.Equal(found >= 0, path.IsFound);
            forest.SeekLeaf(tree, key, ref plain);
            for (int level = 1; level <= plain.RootLevel; level++) Assert.Equal(plain.IndexAt(level), path.IndexAt(level));
            if (rank > 0)
            {
                cursor.SeekBefore(forest, tree, key);
                Assert.Equal(model[rank - 1], BinaryPrimitives.ReadInt32BigEndian(cursor.Record.Key[^sizeof(int)..]));
            }

            if (path.IsFound)
            {
                forest.Remove(ref path);
                model.RemoveAt(rank);
            }
            else
            {
                forest.Put(ref path, new RecordDraft(key, 0, 1, new byte[400]));
                model.Insert(rank, number);
            }

            forest.Settle();
        }

        forest.Clear();
    }

    /// <summary>From some size on, another thread takes the memory from the system. The unused part of it is returned.</summary>
    [Fact]
    public void A_large_forest_that_was_written_in_order_has_all_its_records_and_returns_its_memory()
    {
        const int Records = 70_000; // 70 MB
        var ledger = new NativeLedger();
        var forest = new BlockForest(ledger);
        byte[] value = new byte[1_000], key = new byte[sizeof(int)];
        using (var leaves = new LeafWriter(forest))
        {
            for (int i = 0; i < Records; i++)
            {
                BinaryPrimitives.WriteInt32BigEndian(key, i);
                value[^1] = (byte)i;
                leaves.Append(i / 10_000, new RecordDraft(key, 0, 1, value));
            }

            leaves.EndLeaf();
        }

        ForestStructure.Check(forest);
        for (int i = 0; i < Records; i++)
        {
            BinaryPrimitives.WriteInt32BigEndian(key, i);
            Assert.True(forest.TryFind(i / 10_000, key, out BlockRecord record) && record.Value[^1] == (byte)i, $"record {i} is wrong");
        }

        forest.Clear();
        Assert.Equal(0, ledger.SlabBytes);
    }

    private static void Change(BlockForest forest, SortedDictionary<byte[], int> model, (bool IsRemoval, byte[] Key, int ValueBytes) change)
    {
        var path = default(BlockPath);
        forest.Seek(0, change.Key, ref path);
        Assert.Equal(model.ContainsKey(change.Key), path.IsFound);
        if (!change.IsRemoval)
        {
            forest.Put(ref path, new RecordDraft(change.Key, 0, 1, new byte[change.ValueBytes]));
            model[change.Key] = change.ValueBytes;
        }
        else if (path.IsFound)
        {
            forest.Remove(ref path);
            model.Remove(change.Key);
        }

        forest.Settle();
    }

    private static void CheckWalks(BlockForest forest, KeyValuePair<byte[], int>[] model)
    {
        var cursor = default(BlockCursor);
        for (int from = -1; from < model.Length; from++)
        {
            cursor.SeekBehind(forest, 0, from < 0 ? [] : model[from].Key);
            for (int i = from + 1; i < Math.Min(model.Length, from + 20); i++)
            {
                Assert.True(cursor.Record.Key.SequenceEqual(model[i].Key));
                Assert.Equal(model[i].Value, cursor.Record.Tail.Length);
                cursor.MoveNext();
            }

            if (from + 20 > model.Length) Assert.True(cursor.IsAtEnd);
        }

        // After a missing key, the walk returns the next existing one.
        foreach ((byte[] key, _) in model.Skip(1))
        {
            byte[] before = key[..^1];
            int expected = Array.FindIndex(model, record => record.Key.AsSpan().SequenceCompareTo(before) > 0);
            cursor.SeekBehind(forest, 0, before);
            Assert.True(cursor.Record.Key.SequenceEqual(model[expected].Key));
        }
    }
}
