using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>A query keeps its rows in few large objects, because the garbage collector stops the node to copy small ones (P18).</summary>
[Collection(nameof(KeptRowsTests))]
[CollectionDefinition(nameof(KeptRowsTests), DisableParallelization = true)]
public sealed class KeptRowsTests(KeptRowsTests.Orders orders) : IClassFixture<KeptRowsTests.Orders>
{
    private const int Count = 100_000;

    [Theory]
    [InlineData("FT.AGGREGATE i * LOAD 1 @__key WITHCURSOR COUNT 500")]
    [InlineData("FT.SEARCH i * SORTBY n DESC LIMIT 99990 10")]
    [InlineData("FT.AGGREGATE i * GROUPBY 0 REDUCE TOLIST 1 @g")]
    [InlineData("FT.AGGREGATE i * GROUPBY 1 @n REDUCE QUANTILE 2 @n 1 REDUCE FIRST_VALUE 1 @g REDUCE COUNT_DISTINCT 1 @g")]
    [InlineData("FT.TAGVALS i g")]
    public void Rows_are_no_small_objects_at_a_shard_or_in_a_merge(string command)
    {
        TestIndex index = orders.Index;
        IndexQuery query = IndexQuery.Parse(TestIndex.Args(command), index.Catalog, out _)!;
        (long before, long most, int checks) = (BytesOfSmallObjects(), 0, 0);
        index.BetweenSlices = _ => most = Math.Max(most, BytesOfSmallObjects());
        ReadOnlyMemory<byte>[] parts = index.PartsOf(query);
        query.WriteReply(parts, new TextReply(isResp3: false), _ =>
        {
            if (++checks % 45 == 0) most = Math.Max(most, BytesOfSmallObjects());
            return null;
        });

        // The smallest object has 24 bytes.
        Assert.InRange(most - before, long.MinValue, Count * 16);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Texts_with_any_bytes_sort_in_both_directions_and_missing_ones_come_last(int shards)
    {
        // The keys have the opposite order, so they must not decide before a text has ended.
        byte[][] texts = [[], [0], [0, 0], [0, 1], [0, 255], [1], [1, 0], [255], [255, 255]];
        TestIndex index = new TestIndex("SCHEMA n NUMERIC", shards).Hash("none", "n 1");
        for (int i = 0; i < texts.Length; i++) index.Hash($"{9 - i}", [[(byte)'t'], texts[i]]);
        Assert.Equal(("9 8 7 6 5 4 3 2 1 none", "1 2 3 4 5 6 7 8 9 none"), (KeysBy("ASC"), KeysBy("DESC")));

        string KeysBy(string direction) => string.Join(' ', index.Run($"FT.AGGREGATE i * LOAD 2 @__key @t SORTBY 2 @t {direction}")
            .Split("[__key ").Skip(1).Select(static row => row.Split(' ', ']')[0]));
    }

    private static long BytesOfSmallObjects()
    {
        GC.Collect();
        ReadOnlySpan<GCGenerationInfo> generations = GC.GetGCMemoryInfo(GCKind.FullBlocking).GenerationInfo;
        return generations[..3].ToArray().Sum(static generation => generation.SizeAfterBytes - generation.FragmentationAfterBytes);
    }

    /// <summary>An index of sortable fields. Its queries read no document, so the test drops those, and collections are quick.</summary>
    public sealed class Orders
    {
        public Orders()
        {
            for (int i = 0; i < Count; i++)
            {
                Index.Hash($"k{i}", [[(byte)'n'], Encoding.ASCII.GetBytes($"{i}"), [(byte)'g'], Encoding.ASCII.GetBytes($"g{i}")]);
                Index.Documents.Keys.Clear();
                Index.Documents.Revisions.Clear();
            }
        }

        internal TestIndex Index { get; } = new("SCHEMA n NUMERIC SORTABLE g TAG SORTABLE") { SliceUnits = Count / 2 };
    }
}
