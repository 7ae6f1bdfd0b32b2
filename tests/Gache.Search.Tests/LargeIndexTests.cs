using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks work, memory and ids in an index whose tables have split many times.</summary>
public sealed class LargeIndexTests
{
    private const int Count = 10_000;

    private readonly TestIndex index = new("SCHEMA g TAG all TAG n NUMERIC t TEXT");

    public LargeIndexTests()
    {
        for (int i = 0; i < Count; i++) index.Hash($"k{i}", $"g g{i / 10} all x n {i} t `word a{i}ing`");
    }

    [Fact]
    public void A_selective_search_does_little_work_and_a_broad_one_can_be_ended()
    {
        index.Documents.OnSpend = _ => throw new TimeoutException();
        Assert.Throws<TimeoutException>(() => index.Find("@all:{x}"));
        Assert.Throws<TimeoutException>(() => index.Find("-word"));
        Assert.Throws<TimeoutException>(() => index.Find("*zz"));
        Assert.Equal("k78 k79", index.Find("@all:{x} @n:[77 inf] word -@n:[77] @g:{g7}"));
        Assert.Equal("[10000 k9999]", index.Run("FT.SEARCH i * SORTBY n DESC LIMIT 0 1 NOCONTENT"));
    }

    [Fact]
    public void Removals_keep_other_ids_and_give_all_bytes_back()
    {
        SearchIndex shard = index.Shards[0];
        long emptyBytes = new SearchIndex(shard.Definition).Bytes;
        Assert.InRange(shard.Bytes, Count * 200, Count * 500);
        for (int i = 0; i < Count; i++)
        {
            int id = i * 7919 % Count;
            Assert.Equal($"k{id}", Encoding.UTF8.GetString(shard.KeyOf(id)));
            shard.Remove(shard.KeyOf(id));
            Assert.False(shard.Has(id));
        }

        Assert.Equal((0, emptyBytes), (shard.DocumentCount, shard.Bytes));
    }
}
