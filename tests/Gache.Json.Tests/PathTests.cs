using System.Text.Json;
using Xunit;
using static Gache.Json.Tests.Samples;

namespace Gache.Json.Tests;

/// <summary>Paths select what they select in RedisJSON 2.8, within their budget (P10).</summary>
public sealed class PathTests
{
    private const string Shop = """
        {"l":[0,1,2,3],"max":2,"$ref":5,"it's \"é\"":6,"o":[{"n":1,"s":"Tea"},{"n":2.0,"f":false},{"n":"3","s":"a\n"}]}
        """;

    [Theory]
    [InlineData("$.l[1] | .l[1] | l[1] | ['l'][1] | $.[\"l\"].[ -3 ] | $..l[1]", "1")]
    [InlineData("$.l[-9] | $.l[:1] | $.l[-9:-3]", "0")]
    [InlineData("$.l[4] | $.l.0 | $[0] | $.max.* | $.l[3:1] | $.l[99999999999999999999]", "")]
    [InlineData("$.l[1::2] | $.l[1,3] | $.l[?@==1||@>2&&@<9]", "1 3")]
    [InlineData("$.l[3,0,3]", "3 0 3")]
    [InlineData("$ref | $.$ref | $['none','$ref']", "5")]
    [InlineData("""$['it\'s "é"'] | $["it's \"é\""]""", "6")]
    [InlineData("$..n | $.o[*].n | $.o[?(@.none != 1)].n", "1 2.0 \"3\"")]
    [InlineData("$.o[?(@.n == $.max)].n | $.o[?(@.f)].n | $.o[?(@.n > 1)].n | $..n[?(@ >= 1.5)]", "2.0")]
    [InlineData("$.o[?(@.s =~ '(?i)^t')].n | $.o[?(@.s < 'a')].n | $.o[?((@.f || @.s) && @.n <= 1)].n | $.o[?@==$.o[0]].n", "1")]
    [InlineData("$.o[?(@.s =~ '(')] | $.o[?(@.*)] | $.o[?(@.none == @.none)] | $.o[?(@.s > 'a ')]", "")]
    public void Paths_have_these_matches(string paths, string matches) =>
        Assert.All(paths.Split(" | "), path => Assert.Equal(matches, string.Join(' ', Find(Shop, path))));

    [Fact]
    public void One_pass_over_the_members_finds_what_each_path_finds()
    {
        var random = new Random(1);
        for (int round = 0; round < 2_000; round++)
        {
            byte[] document = Bytes(Canonical(Value(random, depth: round % 5)));
            JsonMatch member = default;
            for (int field = 0; field < 4; field++)
            {
                JsonPath path = PathOf(random.Pick("$.a", "$.b", "$.c", "$['é']"));
                bool isAhead = path.TryFindFirst(document, out JsonMatch match) && match.Offset > member.Offset;
                Assert.Equal(isAhead, path.TryFindMemberAfter(document, ref member));
                if (isAhead) Assert.Equal(match, member);
            }
        }
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("$.", 2)]
    [InlineData("$..", 3)]
    [InlineData("$.a[]", 4)]
    [InlineData("$['a',1]", 6)]
    [InlineData("$[::0]", 5)]
    [InlineData("a b", 2)]
    [InlineData("$[?(@.a==)]", 9)]
    public void An_invalid_path_names_the_position(string path, int position)
    {
        Assert.False(JsonPath.TryParse(Bytes(path), out _, out string? error));
        Assert.EndsWith($" at position {position}", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_descent_finds_the_values_that_the_class_library_finds()
    {
        var random = new Random(1);
        Assert.All(Enumerable.Range(0, 1_000).Select(_ => Value(random)), static text =>
            Assert.Equal(Below(JsonElement.Parse(text)).Select(static one => one.GetRawText()), Find(text, "$..*")));

        static IEnumerable<JsonElement> Below(JsonElement value)
        {
            JsonElement[] children = value.ValueKind == JsonValueKind.Array ? [.. value.EnumerateArray()]
                : value.ValueKind == JsonValueKind.Object ? [.. value.EnumerateObject().Select(static one => one.Value)]
                : [];
            return children.Concat(children.SelectMany(Below));
        }
    }

    [Fact]
    public void Random_tokens_are_refused_or_select_whole_values()
    {
        var random = new Random(2);
        string[] tokens = [" ", .. "$ . .. .a .* [ ] ] [0] [?( [?@ )] ( ) @ * : , - 1 ' \" 'a' \\ == < && || null é".Split(' ')];
        int matches = 0;
        for (int i = 0; i < 50_000; i++)
        {
            string path = string.Concat(random.GetItems(tokens, random.Next(8)));
            if (!JsonPath.TryParse(Bytes(path), out _, out _)) continue;
            string[] found = Find(Value(random, 3), path);
            Assert.Equal(found, found.Select(Canonical));
            matches += found.Length;
        }

        Assert.InRange(matches, 1_000, int.MaxValue);
    }

    [Fact]
    public void Deep_filters_are_refused() =>
        Assert.False(JsonPath.TryParse(Bytes($"$[?{new string('(', 30_000)}@{new string(')', 30_000)}]"), out _, out _));

    [Theory]
    [InlineData("..*")]
    [InlineData("[0,0]")]
    [InlineData("[?$..*..*..*..*..*..*..x]")]
    public void An_exponential_search_ends_with_its_budget(string segment)
    {
        var budget = new CountedBudget();
        Find(new string('[', 128) + new string(']', 128), $"${string.Concat(Enumerable.Repeat(segment, 60))}.x", budget);
        Assert.InRange(budget.Left, -100_000, -1);
    }

    private sealed class CountedBudget : JsonBudget
    {
        public long Left { get; private set; } = 1_000_000;

        public override bool TrySpend(long bytes) => (Left -= bytes) >= 0;
    }
}
