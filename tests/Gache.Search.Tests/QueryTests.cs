using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks which documents a query finds, and what is refused.</summary>
public sealed class QueryTests
{
    internal const string Schema = "SCHEMA t TEXT INDEXEMPTY c TEXT NOSTEM g TAG SORTABLE s TAG SEPARATOR ; CASESENSITIVE INDEXEMPTY "
        + "n NUMERIC INDEXMISSING p GEO v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2";

    internal static TestIndex Shop(int shards = 1) => new TestIndex(Schema, shards)
        .Hash("a", "t `Red running shoes` c boxes g `Sport, New York` s A;b n 1.50 p 13.4,52.5 v #0,0")
        .Hash("b", @"t `The shoe is red, ÜBER e\-mail` c blue g sport,a@b.c s a; n -3 p 179.99,0 v #1,1")
        .Hash("c", "t `blue hat` c red g hats n 10 v #3,0")
        .Hash("d", "t ``");

    [Theory]
    [InlineData("*", "a b c d")]
    [InlineData("", "")]
    [InlineData("the", "")]
    [InlineData("the SHOES", "a b")]
    [InlineData("über", "b")]
    [InlineData(@"e\-mail", "b")]
    [InlineData("mail", "")]
    [InlineData("@c:box", "")]
    [InlineData("@t|c:blue", "b c")]
    [InlineData("\"shoe red\"", "b")]
    [InlineData("\"red shoe\"", "")]
    [InlineData("runn*|*at", "a c")]
    [InlineData("*nni*", "a")]
    [InlineData("r*", "")]
    [InlineData("-info", "a b c d")]
    [InlineData("hat ~shoes", "c")]
    [InlineData("@g:{new york | HA*}", "a c")]
    [InlineData(@"@g:{a\@b\.c}", "b")]
    [InlineData("@s:{A}", "a")]
    [InlineData("@n:[(-3 +inf]", "a c")]
    [InlineData("@n:[5 1]", "")]
    [InlineData("@p:[-179.99 0 3 km]", "b")]
    [InlineData("@p:[-179.99 0 2 km]", "")]
    [InlineData("@unknown:{x}", "")]
    [InlineData("@g:sport", "")]
    public void Both_dialects_find_the_same(string query, string keys)
    {
        Assert.Equal(keys, Shop().Find(query, "DIALECT 1"));
        Assert.Equal(keys, Shop().Find(query));
    }

    [Theory]
    [InlineData("-blue red", "a d", "a")]
    [InlineData("@t:red blue", "", "b")]
    [InlineData("@t:run|blue", "a c", "a b c")]
    [InlineData("(shoe) (run) | (hat)", "a", "a c")]
    [InlineData("shoe run | hat", "a c", "a c")]
    public void Each_dialect_has_its_precedence(string query, string first, string second)
    {
        Assert.Equal(first, Shop().Find(query, ""));
        Assert.Equal(second, Shop().Find(query));
    }

    [Theory]
    [InlineData("ismissing(@n)", "", "d")]
    [InlineData("@t:\"\" | @s:{\"\"}", "", "b d")]
    [InlineData("@g:{\"a@b.c\"}", "", "b")]
    [InlineData("w'?b*r'", "", "b")]
    [InlineData("@n>=1.5 @n!=10", "", "a")]
    [InlineData("@n:[-$x] @g:{$y}", "PARAMS 4 x 3 y a@b.c", "b")]
    [InlineData("$x", "PARAMS 2 x red|blue", "")]
    [InlineData("shoes", "VERBATIM", "a")]
    [InlineData("the shoes", "NOSTOPWORDS", "")]
    [InlineData("red", "INFIELDS 1 c", "c")]
    [InlineData("red", "INKEYS 3 a d x", "a")]
    [InlineData("*", "FILTER n (1.5 inf", "c")]
    [InlineData("*", "GEOFILTER p 13.4 52.5 1 mi", "a")]
    [InlineData("@v:[VECTOR_RANGE 2 $x]", "PARAMS 2 x #0,0", "a b")]
    [InlineData("(shoe)=>[KNN 1 @v $x EF_RUNTIME 10]", "PARAMS 2 x #3,0", "b")]
    public void Options_and_the_second_dialect_narrow_a_search(string query, string options, string keys) =>
        Assert.Equal(keys, Shop().Find(query, options + " DIALECT 2"));

    [Theory]
    [InlineData("running runs", "run")]
    [InlineData("berries berry", "berried")]
    [InlineData("dying died", "die")]
    [InlineData("hoping hopeful hopefulness", "hope")]
    [InlineData("relational relations relative", "relate")]
    [InlineData("controlling controller", "controls")]
    [InlineData("generously", "generous")]
    public void A_word_finds_all_forms_of_its_stem_and_no_others(string forms, string word)
    {
        var index = new TestIndex("SCHEMA t TEXT");
        foreach (string form in $"{forms} runner hopping general".Split(' ')) index.Hash(form, "t " + form);
        Assert.Equal(forms.Split(' ').Order(StringComparer.Ordinal), index.Find(word).Split(' '));
    }

    [Fact]
    public void An_empty_parameter_matches_nothing_where_an_empty_literal_is_refused()
    {
        Assert.Equal("c", Shop().Find("@g:{$p} | @c:($p) | hat", "PARAMS 2 p `` DIALECT 2"));
        Assert.All(["@g:{''}", "@c:('')"], query => Assert.Contains("INDEXEMPTY", Shop().Find(query), StringComparison.Ordinal));
    }

    [Fact]
    public void A_path_may_lack_the_dot_after_its_dollar() => Assert.Equal(
        "[1 a [$n 5]]",
        new TestIndex("ON JSON SCHEMA $t AS t TAG").Json("a", """{"t":"x","n":5}""").Run("FT.SEARCH i @t:{x} RETURN 1 $n"));

    [Theory]
    [InlineData("$type", """{"n":1,"$type":"x"}""", true)]
    [InlineData("$type", """{"type":"y","$type":"x"}""", true)]
    [InlineData("$type", """{"type":"x","$type":"y"}""", false)]
    [InlineData("$type", """{"type":"x","$type":null}""", false)]
    [InlineData("$type", """{"type":"x","n":1}""", true)]
    [InlineData("$type", """["x"]""", false)]
    [InlineData("$type", "{}", false)]
    [InlineData("$values[*].a", """{"$values":[{"a":"x"}]}""", true)]
    [InlineData("$values[*].a", """{"values":[{"a":"x"}]}""", true)]
    public void A_name_with_a_dollar_reads_that_member_if_the_document_has_it(string path, string document, bool isFound) => Assert.Equal(
        isFound ? "[1 a [v x]]" : "[0]",
        new TestIndex($"ON JSON SCHEMA {path} AS t TAG").Json("a", document).Run($"FT.SEARCH i @t:{{x}} RETURN 3 {path} AS v"));

    [Theory]
    [InlineData("FT.SEARCH x *", "No such index x")]
    [InlineData("FT.INFO x", "Unknown index name. x: no such index")]
    [InlineData("FT.SEARCH i (walk", "Syntax error at offset 1 near walk")]
    [InlineData("FT.SEARCH i `* red`", "Syntax error")]
    [InlineData("FT.SEARCH i %%%%red%%%%", "at most 3 edits")]
    [InlineData("FT.SEARCH i red=>{$phonetic:true}", "phonetic")]
    [InlineData("FT.AGGREGATE i red HIGHLIGHT", "not supported on FT.AGGREGATE")]
    [InlineData("FT.SEARCH i red SLOP 1", "SLOP")]
    [InlineData("FT.SEARCH i red LANGUAGE german", "LANGUAGE german")]
    [InlineData("FT.SEARCH i red HIGHLIGHT FIELDS 2 t title", "No such property `title`")]
    [InlineData("FT.SEARCH i red SUMMARIZE FIELDS 1 x RETURN 2 t x", "Property `x` is not in schema")]
    [InlineData("FT.SEARCH i red DIALECT 5", "DIALECT 5")]
    [InlineData("FT.SEARCH i * SORTBY x", "not loaded nor in schema")]
    [InlineData("FT.SEARCH i `*=>[KNN 1 @v $x]` PARAMS 2 x #1,2", "needs DIALECT 2")]
    [InlineData("FT.SEARCH i `*=>[KNN 1 @v $x]` PARAMS 2 x #1 DIALECT 2", "blob size (4)")]
    [InlineData("FT.AGGREGATE i * APPLY matched_terms(1,2) AS x", "Invalid number of arguments")]
    [InlineData("FT.SEARCH i * WITHCURSOR", "cursors")]
    [InlineData("FT.AGGREGATE i * WITHCURSOR COUNT 0", "Bad arguments for COUNT")]
    [InlineData("FT.AGGREGATE i * GROUPBY 0 REDUCE HLL 1 @n", "HLL")]
    [InlineData("FT.AGGREGATE i red SCORER MINE ADDSCORES", "No such scorer MINE")]
    [InlineData("FT.TAGVALS i n", "Not a tag field")]
    public void An_error_names_its_cause(string command, string cause) =>
        Assert.Contains(cause, Shop().Run(command), StringComparison.Ordinal);

    [Theory]
    [InlineData("(", 10_000, "levels")]
    [InlineData("-", 10_000, "levels")]
    [InlineData("x|", 40_000, "tokens")]
    [InlineData("x ", 60_000, "words and tags")]
    [InlineData("x", 1_100_000, "bytes")]
    public void A_query_has_limits(string piece, int count, string what) =>
        Assert.StartsWith("-ERR too many " + what, Shop().Find(string.Concat(Enumerable.Repeat(piece, count))), StringComparison.Ordinal);
}
