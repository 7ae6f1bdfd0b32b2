using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks work, memory and ids in an index whose tables have split many times (P18).</summary>
public sealed class LargeIndexTests
{
    private const int Count = 10_000;

    private readonly TestIndex index = new("SCHEMA g TAG all TAG n NUMERIC t TEXT");

    public LargeIndexTests()
    {
        for (int i = 0; i < Count; i++) index.Hash($"k{i}", $"g g{i / 10} all x n {i} t `word a{i}ing`");
    }

    [Theory]
    [InlineData("`@all:{x} @n:[77 inf] word -@n:[77] @g:{g7}` DIALECT 2", "[2 k78 k79]")]
    [InlineData("* LIMIT 0 3", "[10000 k0 k1 k10]")]
    [InlineData("* LIMIT 0 1 SORTBY n DESC", "[10000 k9999]")]
    [InlineData("`@all:{x} -@g:{g0|g1}` LIMIT 1 2", "[9980 k1000 k1001]")]
    [InlineData("`@all:{x} @n:[0 (5000]` LIMIT 0 2 SORTBY n", "[5000 k0 k1]")]
    [InlineData("word LIMIT 0 0", "[10000]")]
    public void Selective_searches_counts_and_first_pages_do_not_visit_every_document(string query, string reply)
    {
        Assert.Equal(reply, index.Run($"FT.SEARCH i {query} NOCONTENT"));
        Assert.InRange(index.Work, 1, Count / 10);
    }

    [Theory]
    [InlineData("FT.SEARCH i word")]
    [InlineData("FT.SEARCH i *zz")]
    [InlineData("FT.SEARCH i * LIMIT 0 10000")]
    [InlineData("FT.SEARCH i * SORTBY t")]
    [InlineData("FT.AGGREGATE i * GROUPBY 1 @g REDUCE SUM 1 @n")]
    public void A_broad_search_takes_short_slices(string command)
    {
        List<long> ends = [0];
        (index.SliceUnits, index.BetweenSlices) = (500, search => ends.Add(search.Work));
        Assert.Equal('[', index.Run(command)[0]);
        Assert.InRange(ends.Count, Count / 500, int.MaxValue);
        Assert.All(ends.Zip(ends.Skip(1)), slice => Assert.InRange(slice.Second - slice.First, 0, 550));
    }

    [Fact]
    public void A_merge_reports_its_memory_and_keeps_only_the_rows_of_its_page()
    {
        const string Groups = "FT.AGGREGATE i * GROUPBY 1 @n REDUCE COUNT 0 SORTBY 2 @n DESC LIMIT 0";
        Assert.InRange(MostHeld($"{Groups} 1"), Count * 30, Count * 50);
        Assert.InRange(MostHeld($"{Groups} {Count}"), Count * 80, Count * 160);
        Assert.StartsWith("[10000 [n 9999 ", index.Run($"{Groups} 1"), StringComparison.Ordinal);

        IndexQuery query = IndexQuery.Parse(TestIndex.Args($"{Groups} 1"), index.Catalog, out _)!;
        var refused = new TextReply(isResp3: false);
        query.WriteReply(index.PartsOf(query), refused, bytes => bytes > Count * 30 ? "ERR full" : null);
        Assert.Equal("-ERR full", refused.Finish());

        long MostHeld(string command)
        {
            long most = 0;
            IndexQuery merged = IndexQuery.Parse(TestIndex.Args(command), index.Catalog, out _)!;
            merged.WriteReply(index.PartsOf(merged), new TextReply(isResp3: false), bytes =>
            {
                most = Math.Max(most, bytes);
                return null;
            });
            return most;
        }
    }

    [Fact]
    public void A_group_with_one_total_takes_less_than_a_hundred_bytes()
    {
        long most = 0;
        index.BetweenSlices = search => most = Math.Max(most, search.HeldBytes);
        Assert.StartsWith("[10000 ", index.Run("FT.AGGREGATE i * GROUPBY 1 @n REDUCE COUNT 0"), StringComparison.Ordinal);
        Assert.InRange(most, Count * 50, Count * 100);
    }

    [Fact]
    public void A_text_that_stays_the_same_is_not_tokenized_again()
    {
        string text = string.Join(' ', Enumerable.Range(0, 2_000).Select(static i => $"w{i}"));
        index.Hash("k1", $"n 1 t `{text}`");
        Assert.InRange(WorkOf($"n 2 other x t `{text}`"), 0, 3 * text.Length);
        Assert.Equal("k1", index.Find("w1999 @n:[2 2]"));
        Assert.InRange(WorkOf($"n 2 t `{text}x`"), 100 * text.Length, long.MaxValue);
        Assert.Equal(("", "k1"), (index.Find("w1999"), index.Find("w1999x")));

        long WorkOf(string fields)
        {
            index.Documents.Keys["k1"] = TestIndex.Args(fields).Chunk(2).Select(pair => KeyValuePair.Create(pair[0], pair[1])).ToArray();
            return index.Shards[0].Update("k1"u8, index.Documents);
        }
    }

    [Fact]
    public void Removals_keep_other_ids_and_give_all_bytes_back()
    {
        SearchIndex shard = index.Shards[0];
        long emptyBytes = new SearchIndex(shard.Definition).Bytes;
        Assert.InRange(index.MeasureBytes(), Count * 200, Count * 500);
        for (int i = 0; i < Count; i++)
        {
            int id = i * 7919 % Count;
            Assert.Equal($"k{id}", Encoding.UTF8.GetString(shard.KeyOf(id)));
            shard.Remove(shard.KeyOf(id));
            Assert.False(shard.Has(id));
        }

        Assert.Equal((0, emptyBytes), (shard.DocumentCount, index.MeasureBytes()));
    }
}
