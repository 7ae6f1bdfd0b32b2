using CsCheck;
using Gache.Store.Blocks;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests.Blocks;

/// <summary>The search compares keys eight bytes at a time. These keys differ in one byte anywhere, or only in length.</summary>
public sealed class KeyOrderTests
{
    private static readonly Gen<byte[]> Keys = Gen.Select(Gen.Int[1, 34], Gen.Int[0, 33], Gen.Int[0, 3])
        .Select(static (length, at, other) => Enumerable.Range(0, length).Select(i => (byte)(i == at ? other * 85 : 0)).ToArray());

    private static readonly Gen<(byte[][], byte[][], int)> Cases = Gen.Select(Keys.Array[0, 600], Keys.Array[50], Gen.Int[0, 20]);

    /// <summary>The stored keys also get a common prefix, which the search skips. Asked keys have all of it, a part, or another.</summary>
    /// <remarks>Large values make most keys separators, in a tree of three levels.</remarks>
    [Theory]
    [InlineData(0)]
    [InlineData(1_500)]
    public void The_rank_of_a_key_is_the_number_of_lesser_keys(int valueBytes) => Cases.Sample(
        (ends, others, prefixBytes) =>
        {
            byte[] prefix = [.. Enumerable.Repeat((byte)85, prefixBytes)];
            byte[][] stored = [.. ends.Select(end => (byte[])[.. prefix, .. end])];
            IEnumerable<byte[]> asked = others.SelectMany(
                (other, i) => (byte[][])[[.. prefix, .. other], [.. prefix.Take(i), .. other], [85, .. prefix.Skip(1).Take(i)]]);
            using var store = new KeyValueStore();
            BlockForest blocks = store.Table.Blocks;
            int tree = Trees.ItemsOf(0);
            foreach (byte[] key in stored) store.Table.Set(tree, key, revision: 1, new byte[valueBytes]);
            byte[][] distinct = [.. stored.DistinctBy(Convert.ToHexString)];

            Assert.All(stored, key => Assert.True(blocks.TryFind(tree, key, out _)));
            foreach (byte[] key in asked)
                Assert.Equal(distinct.Count(one => one.AsSpan().SequenceCompareTo(key) < 0), blocks.RankOf(tree, key));
        },
        iter: Repeats.Of(50));
}
