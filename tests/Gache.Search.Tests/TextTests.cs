using System.Text;
using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks letter case, fuzzy matches, scorers, highlights and summaries.</summary>
public sealed class TextTests
{
    [Fact]
    public void The_word_itself_ranks_before_other_words_of_its_stem()
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT").Hash("z", "t `Telescope maps dust from early universe`");
        for (int i = 0; i < 12; i++) index.Hash($"a{i}", $"t `University opens building {i}`");
        Assert.Equal("[13 z]", index.Run("FT.SEARCH i universe NOCONTENT LIMIT 0 1"));
        Assert.Equal("[13 z]", index.Run("FT.SEARCH i universe NOCONTENT LIMIT 0 1 SCORER TFIDF"));
        Assert.Equal("[13 z]", index.Run("FT.SEARCH i university NOCONTENT LIMIT 12 1"));
    }

    [Theory]
    [InlineData("İzmir", "i\u0307zmir")]
    [InlineData("DİYARBAKIR", "di\u0307yarbakir")]
    [InlineData("STRAẞE", "straße")]
    public void A_word_and_a_tag_match_their_lower_case(string upper, string lower)
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT g TAG").Hash("a", $"t {upper} g {upper}").Hash("b", $"t {lower} g {lower}");
        foreach (string word in new[] { upper, lower })
        {
            Assert.Equal("a b", index.Find($"@t:{word} @g:{{{word}}} @t:{word[..3]}* @g:{{{word[..3]}*}}"));
        }
    }

    [Theory]
    [InlineData("%word%", "a")]
    [InlineData("%sword%", "")]
    [InlineData("%%SWORD%%", "a")]
    [InlineData("%%%wo%%%", "a c")]
    [InlineData("%wrold%", "")]
    [InlineData("%for%", "c")]
    [InlineData("%munchen%", "b")]
    [InlineData("%%21345%%", "b")]
    [InlineData("%helo% %%wrold%%", "a")]
    [InlineData("@u:%helo% | @t:(%fo%)", "c")]
    [InlineData("-%helo%", "b c")]
    public void A_fuzzy_word_allows_one_edit_for_each_percent_sign(string query, string keys)
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT u TEXT", shards: 3)
            .Hash("a", "t `hello world`").Hash("b", "u `München 12345`").Hash("c", "t foo");
        Assert.Equal(keys, index.Find(query));
        if (!query.Contains('|', StringComparison.Ordinal)) Assert.Equal(keys, index.Find(query, "DIALECT 1"));
    }

    [Fact]
    public void Fuzzy_matches_equal_those_of_the_definition()
    {
        var random = new Random(1);
        string[] words = [.. Enumerable.Range(0, 60).Select(_ => random.GetString("xyü語", random.Next(1, 6))).Distinct()];
        var index = new TestIndex("SCHEMA t TEXT");
        foreach (string word in words) index.Hash(word, "t " + word);
        for (int i = 0; i < 15; i++)
        {
            string signs = new('%', 1 + (i % 3));
            IEnumerable<string> near = words.Where(word => Distance(word, words[i]) <= signs.Length).Order(StringComparer.Ordinal);
            Assert.Equal(string.Join(' ', near), index.Find($"{signs}$w{signs}", $"PARAMS 2 w {words[i]} DIALECT 2"));
        }

        static int Distance(ReadOnlySpan<char> a, ReadOnlySpan<char> b) => a.IsEmpty || b.IsEmpty
            ? a.Length + b.Length
            : Math.Min(Distance(a[1..], b[1..]) + (a[0] == b[0] ? 0 : 1), 1 + Math.Min(Distance(a[1..], b), Distance(a, b[1..])));
    }

    [Theory]
    [InlineData("TFIDF", "[2 a 1 b 1]")]
    [InlineData("TFIDF.DOCNORM", "[2 b 0.5 a 0.3333]")]
    [InlineData("BM25", "[2 b 0.4255 a 0.2703]")]
    [InlineData("BM25STD", "[2 b 0.241 a 0.1936]")]
    [InlineData("BM25STD.TANH", "[2 b 0.0602 a 0.0484]")]
    [InlineData("BM25STD.TANH BM25STD_TANH_FACTOR 1", "[2 b 0.2364 a 0.1913]")]
    [InlineData("dismax", "[2 b 2 a 1]")]
    [InlineData("DOCSCORE", "[2 a 1 b 1]")]
    [InlineData("HAMMING", "[2 a 0 b 0]")]
    public void Each_scorer_has_its_formula(string scorer, string reply)
    {
        var index = new TestIndex("SCHEMA t TEXT u TEXT") { TiesByRevision = true };
        index.Hash("a", "t `the quick brown fox`").Hash("b", "t `quick x y` u quick");
        string found = index.Run($"FT.SEARCH i @t|u:quick NOCONTENT WITHSCORES SCORER {scorer}");
        Assert.Equal(reply, found);
    }

    [Fact]
    public void TfIdf_divides_by_the_distance_of_words_and_DisMax_takes_the_best_alternative()
    {
        TestIndex index = new TestIndex("SCORE 0.5 SCHEMA t TEXT WEIGHT 10")
            .Hash("a", "t `hello x y world`").Hash("b", "t `hello the world`").Hash("c", "t `world x hello`");
        Assert.Equal("[3 b 1 c 0.5 a 0.3333]", index.Run("FT.SEARCH i `hello world` NOCONTENT WITHSCORES SCORER TFIDF"));
        Assert.Equal("[3 a 20 b 20 c 20]", index.Run("FT.SEARCH i `hello (world|x)` NOCONTENT WITHSCORES SCORER DISMAX"));
    }

    [Fact]
    public void TfIdf_counts_a_star_as_one_word() => Assert.Equal(
        "[2 a 0.2 b 0]",
        new TestIndex("SCHEMA t TEXT WEIGHT 5").Hash("a", "t x").Hash("b", "u x").Run("FT.SEARCH i * NOCONTENT WITHSCORES SCORER TFIDF"));

    [Fact]
    public void Bm25_is_the_standard_one_while_a_shard_may_be_older()
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT").Hash("a", "t cat");
        Assert.Equal(index.Run("FT.SEARCH i cat WITHSCORES"), index.Run("FT.SEARCH i cat WITHSCORES SCORER BM25"));
    }

    [Theory]
    [InlineData("run HIGHLIGHT RETURN 2 t g", "t <b>Running</b> İZMİR,  <b>runs</b> a\\-b far g run")]
    [InlineData("`İzmİr a\\-b -cat` HIGHLIGHT TAGS ( ) RETURN 3 t AS x DIALECT 2", "x Running (İZMİR),  runs (a\\-b) far")]
    [InlineData("`%fur% | hen*` HIGHLIGHT FIELDS 1 u", "t Running İZMİR,  runs a\\-b far u <b>Henry</b> IV g run")]
    [InlineData("henry SUMMARIZE HIGHLIGHT RETURN 1 u SORTBY u", "u <b>Henry</b> ... ")]
    [InlineData("runs SUMMARIZE LEN 1 SEPARATOR | RETURN 1 t", "t Running İZMİR, runs|")]
    [InlineData("henry SUMMARIZE LEN 2 FRAGS 1 RETURN 1 t", "t Running İZMİR,")]
    [InlineData("henry HIGHLIGHT FIELDS 2 x unreturned RETURN 3 u AS x", "x <b>Henry</b> IV")]
    [InlineData("@g:{run} HIGHLIGHT RETURN 1 u", "u Henry IV")]
    public void Matches_are_marked_in_the_text_as_it_was_written(string query, string fields)
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT u TEXT SORTABLE g TAG", shards: 3)
            .Hash("a", "t `Running İZMİR,  runs a\\-b far` u `Henry IV` g run");
        Assert.Equal($"[1 a [{fields}]]", index.Run("FT.SEARCH i " + query));
    }

    [Fact]
    public void A_summary_has_the_fragments_with_most_words_in_the_order_of_the_text()
    {
        string filler = new StringBuilder().Insert(0, " word", 9).ToString();
        TestIndex index = new TestIndex("SCHEMA t TEXT").Hash("a", $"t `x cat{filler} cat{filler} cat dog{filler}`");
        Assert.Equal("[1 a [t cat word... word cat dog word... ]]", index.Run("FT.SEARCH i `cat dog` SUMMARIZE FRAGS 2 LEN 3"));
    }

    [Fact]
    public void Json_is_highlighted_in_returned_fields()
    {
        TestIndex index = new TestIndex("ON JSON SCHEMA $.t AS t TEXT").Json("a", """{"t":"red hat"}""");
        Assert.Equal("[1 a [t red <b>hat</b> $.t red <b>hat</b>]]", index.Run("FT.SEARCH i hat HIGHLIGHT RETURN 2 t $.t"));
        Assert.Contains("requires RETURN", index.Run("FT.SEARCH i hat HIGHLIGHT"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("NOHL")]
    [InlineData("NOOFFSETS")]
    public void An_index_can_turn_highlights_off(string option) =>
        Assert.Contains(option, new TestIndex(option + " SCHEMA t TEXT").Run("FT.SEARCH i hat SUMMARIZE"), StringComparison.Ordinal);

    [Fact]
    public void Fuzzy_words_and_tags_have_limits()
    {
        var index = new TestIndex("SCHEMA t TEXT");
        string text = new('x', 257);
        Assert.Equal("-ERR too many bytes in a fuzzy word: the limit is 256", index.Find($"%{text}%"));
        Assert.Equal("-ERR too many bytes in a tag or separator: the limit is 256", index.Find("x", $"HIGHLIGHT TAGS {text} y"));
        Assert.StartsWith("-Syntax error", index.Find("%%x%"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SCORER TFIDF HIGHLIGHT")]
    [InlineData("SCORER DISMAX SUMMARIZE")]
    public void Writes_during_a_search_change_no_score_and_no_highlight(string options)
    {
        var index = new TestIndex("SCHEMA t TEXT");
        for (int i = 0; i < 40; i++) index.Hash($"k{i}", $"t `cats w{i} w{i % 3} hat{i % 7}`");
        string command = $"FT.SEARCH i `cat %hat%` WITHSCORES LIMIT 0 30 {options}";
        string before = index.Run(command);
        int writes = 0;
        index.BetweenSlices = search =>
        {
            for (int i = 0; i < 5 && search.IsReading; i++) index.Hash($"k{++writes * 7 % 40}", $"t `new{writes} hats`");
        };
        Assert.Equal(before, index.Run(command));
        Assert.InRange(writes, 10, int.MaxValue);
    }
}
