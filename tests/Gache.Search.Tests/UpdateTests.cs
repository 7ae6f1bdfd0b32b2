using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks the shortcuts of an update: changes in groups, cells that move, and names that are known by their hash.</summary>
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
    public void Postings_and_ranges_stay_right_while_their_cells_grow_shrink_and_move()
    {
        const int Keys = 20_000; // more than two pages of entries
        var random = new Random(1);
        var index = new TestIndex("SCHEMA g TAG n NUMERIC") { SliceUnits = 1_000 };
        var documents = new SortedDictionary<string, (int Tag, int Number)>(StringComparer.Ordinal);
        foreach ((int first, int end, double deletions) in (ReadOnlySpan<(int, int, double)>)
            [(0, Keys, 0), (0, Keys / 2, 1), (0, Keys, 0.5), (0, Keys, 0.995), (Keys / 2, Keys, 0.1)])
        {
            for (int i = first; i < end; i++)
            {
                // Low tags are common, and high ones are rare.
                (string key, int tag, int number) = ($"k{i}", (int)Math.Pow(200, random.NextDouble()), random.Next(1_000));
                documents[key] = (tag, number);
                if (random.NextDouble() >= deletions) index.Hash(key, $"g {NameOf(tag)} n {number}");
                else if (documents.Remove(key)) index.Delete(key);
            }

            ILookup<int, string> byTag = documents.ToLookup(one => one.Value.Tag, one => one.Key);
            for (int tag = 1; tag < 200; tag++) Assert.Equal(string.Join(' ', byTag[tag]), index.Find($"@g:{{{NameOf(tag)}}}"));
            IEnumerable<string> inRange = documents.Where(one => one.Value.Number is >= 100 and <= 300).Select(one => one.Key);
            Assert.Equal(string.Join(' ', inRange), index.Find("@n:[100 300]"));
            Assert.Equal($"[{documents.Count} {string.Join(' ', documents.Keys.Take(10))}]", index.Run("FT.SEARCH i * NOCONTENT"));
        }

        static string NameOf(int tag) => $"{new string('t', tag % 7 == 0 ? 300 : tag % 11)}{tag}";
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
