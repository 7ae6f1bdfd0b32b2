using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks the shortcuts of an update: changes that are applied together, and names that are known by their hash.</summary>
public sealed class UpdateTests
{
    [Fact]
    public void A_word_stays_if_one_document_loses_it_and_another_gains_it_before_a_flush()
    {
        var index = new TestIndex("SCHEMA t TEXT g TAG");
        index.Hash("a", "t `red shoes` g old");
        Assert.Equal("a", index.Find("red"));

        index.Hash("a", "t `blue shoes` g new").Hash("b", "t red g old").Hash("c", "t green g gone").Delete("c");
        index.Hash("d", "t yellow g last"); // it gets the id of c
        Assert.Equal(("b", "a", "", "d"), (index.Find("red"), index.Find("blue"), index.Find("green"), index.Find("yellow")));
        Assert.Equal("[last new old]", index.Run("FT.TAGVALS i g"));
    }

    [Fact]
    public void A_search_refuses_an_index_that_is_not_flushed()
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT").Hash("a", "t red");
        using var search = new PartSearch(IndexQuery.Parse(TestIndex.Args("FT.SEARCH i red"), index.Catalog, out _)!, index.Shards[0]);
        search.Begin(index.Documents, isOnlyPart: true, units: int.MaxValue);
        Assert.IsType<InvalidOperationException>(search.Fault);
    }

    [Fact]
    public void Keys_that_differ_in_one_byte_or_in_their_length_are_different_documents()
    {
        List<string> keys = [];
        for (int length = 0; length <= 34; length++)
        {
            string zeros = new('\0', length);
            keys.AddRange([zeros, .. Enumerable.Range(0, length).Select(at => zeros.Remove(at, 1).Insert(at, "\u007f"))]);
        }

        var index = new TestIndex("SCHEMA n NUMERIC") { SliceUnits = 3 };
        foreach (string key in keys) index.Hash(key, "n 1");
        SearchIndex shard = index.Shards[0];
        Assert.Equal(keys, Enumerable.Range(0, shard.IdLimit).Select(id => Encoding.UTF8.GetString(shard.KeyOf(id))));
        string[] first = [.. keys.Order(StringComparer.Ordinal).Take(40)];
        Assert.Equal($"[{keys.Count} {string.Join(' ', first)}]", index.Run("FT.SEARCH i * NOCONTENT LIMIT 0 40"));
    }

    [Theory]
    [InlineData("007", "7")]
    [InlineData("999999999999999999", "1e18")]
    [InlineData("9999999999999999999", "1e19")]
    [InlineData("18446744073709551617", "1.8446744073709552e19")]
    public void An_integer_of_any_length_equals_its_other_spelling(string stored, string asked) =>
        Assert.Equal("a", new TestIndex("SCHEMA n NUMERIC").Hash("a", $"n {stored}").Hash("b", "n 1").Find($"@n:[{asked} {asked}]"));
}
