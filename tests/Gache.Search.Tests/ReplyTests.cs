using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks the content and the order of replies.</summary>
public sealed class ReplyTests
{
    [Theory]
    [InlineData("FT.SEARCH i * LIMIT 0 0", "[4]")]
    [InlineData("FT.SEARCH i * LIMIT 1 2 RETURN 0", "[4 b c]")]
    [InlineData("FT.SEARCH i * SORTBY n DESC RETURN 3 n AS x", "[4 c [x 10] a [x 1.5] b [x -3] d []]")]
    [InlineData("FT.SEARCH i * SORTBY g LIMIT 0 2 NOCONTENT WITHSORTKEYS", "[4 c $hats a $sport, new york]")]
    [InlineData("FT.SEARCH i `*=>[KNN 2 @v $x]` RETURN 1 __v_score PARAMS 2 x #3,0 DIALECT 2", "[2 c [__v_score 0] b [__v_score 5]]")]
    [InlineData("FT.AGGREGATE i * LOAD 1 @__key SORTBY 2 @n ASC MAX 1", "[4 [__key b n -3]]")]
    [InlineData("FT.AGGREGATE i red GROUPBY 0 REDUCE AVG 1 @n REDUCE MIN 1 n AS m", "[1 [__generated_aliasavgn 2.83333333333 m -3]]")]
    [InlineData("FT.AGGREGATE i * GROUPBY 1 @s REDUCE COUNT 0 AS k SORTBY 2 @k DESC LIMIT 0 1", "[3 [s nil k 2]]")]
    [InlineData("FT.AGGREGATE i * GROUPBY 1 @s GROUPBY 0 REDUCE COUNT_DISTINCT 1 @s AS k", "[1 [k 2]]")]
    [InlineData("FT.AGGREGATE i hat SCORER TFIDF LOAD 1 n", "[1 [n 10]]")]
    [InlineData("FT.TAGVALS i g", "[a@b.c hats new york sport]")]
    public void One_shard_and_three_give_this_reply(string command, string reply)
    {
        Assert.Equal(reply, QueryTests.Shop().Run(command));
        Assert.Equal(reply, QueryTests.Shop(shards: 3).Run(command));
    }

    [Fact]
    public void Resp3_has_maps_and_a_sort_field_comes_once() => Assert.Equal(
        "{attributes [] format STRING results [{id a extra_attributes {n 1.50 x y} values []}] total_results 1 warning []}",
        new TestIndex("SCHEMA n NUMERIC").Hash("a", "x y n 1.50").Run("FT.SEARCH i * SORTBY n", isResp3: true));

    [Fact]
    public void Text_ranks_by_BM25()
    {
        TestIndex index = new TestIndex("SCHEMA t TEXT h TEXT WEIGHT 3")
            .Hash("a", "t `cat x y`").Hash("b", "t `cat cat`").Hash("c", "h cat t x").Hash("d", "t dog");

        // For b: ln(1 + 1.5 / 3.5) * 2 * 2.2 / (2 + 1.2), since it has the average length.
        Assert.Equal("[3 c 0.5605 b 0.4904 a 0.2961]", index.Run("FT.SEARCH i cats NOCONTENT WITHSCORES"));
        Assert.Equal("[4 d c b a]", index.Run("FT.SEARCH i cat|dog NOCONTENT"));
        Assert.Equal("[4 c b a d]", index.Run("FT.SEARCH i cat|dog=>{$weight:0.1} NOCONTENT"));
        Assert.Equal("[3 a c b]", index.Run("FT.SEARCH i `cat ~y` NOCONTENT"));
    }

    [Fact]
    public void Json_values_are_found_and_returned_by_their_paths()
    {
        const string Document = """{"t":["red hat","big \"shoe\""],"on":true,"n":[7,null,2],"x":0.00001}""";
        TestIndex index = new TestIndex("ON JSON SCHEMA $.t[*] AS t TEXT $.on AS on TAG $.n AS n NUMERIC").Json("a", Document);
        Assert.Equal($"[1 a [$ {Document}]]", index.Run("FT.SEARCH i `@on:{true} @n:[2 2] hat shoe`"));
        Assert.Equal("[1 a [t red hat on 1 n [7,null,2] $.x 1e-05]]", index.Run("FT.SEARCH i * RETURN 5 t on n $.x $.y"));
        Assert.Equal("", index.Find("\"hat big\""));
    }

    [Fact]
    public void Info_keeps_its_order_and_counts_only_keys_that_fit()
    {
        string info = new TestIndex("PREFIX 1 k STOPWORDS 1 X SCHEMA n NUMERIC SORTABLE", shards: 3)
            .Hash("k1", "n 1").Hash("k2", "x y").Hash("k3", "n 1").Hash("k3", "n one").Hash("other", "n 1").Json("k4", "{}")
            .Run("FT.INFO i");
        const string Start = "[index_name i index_options [] index_definition [key_type HASH prefixes [k] default_score 1] "
            + "attributes [[identifier n attribute n type NUMERIC SORTABLE UNF]] num_docs 2 ";
        Assert.StartsWith(Start, info, StringComparison.Ordinal);
        Assert.Matches(@"hash_indexing_failures 1 .* stopwords_list \[x\] .* in field `n` last indexing error key k3", info);
    }

    [Fact]
    public void A_hidden_key_is_absent_from_every_reply()
    {
        TestIndex index = QueryTests.Shop();
        index.Documents.Hidden.Add("a");
        Assert.Equal("[3]", index.Run("FT.SEARCH i * LIMIT 0 0"));
        Assert.Equal("b", index.Find("*=>[KNN 1 @v $x]", "PARAMS 2 x #0,0 DIALECT 2"));
        Assert.Equal("[1 [x 7]]", index.Run("FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 n AS x"));
        Assert.Equal("[a@b.c hats sport]", index.Run("FT.TAGVALS i g"));
        Assert.Contains("num_docs 3 ", index.Run("FT.INFO i"), StringComparison.Ordinal);
    }
}
