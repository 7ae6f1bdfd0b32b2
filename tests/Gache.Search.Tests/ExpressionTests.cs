using Xunit;

namespace Gache.Search.Tests;

/// <summary>Checks the values, the errors and the limits of expressions.</summary>
public sealed class ExpressionTests
{
    private static readonly TestIndex Index = new TestIndex("SCHEMA t TEXT n NUMERIC p GEO none TAG")
        .Hash("a", "t `Hello, World` n 1517417144 p -0.15036,51.50566 digits 12");

    [Theory]
    [InlineData("1 + 2 * 3 - 4 / 8", "6.5")]
    [InlineData("10-2 -3", "5")]
    [InlineData("2 * 2 ^ 3 ^ 2", "1024")]
    [InlineData("-2 ^ 2 + -(1 + 2) + 1e-1", "1.1")]
    [InlineData("7.5 % 2", "1.5")]
    [InlineData("1 / 0", "inf")]
    [InlineData("1 / 3", "0.333333333333")]
    [InlineData("@n * 1000 + @digits", "1517417144012")]
    [InlineData("1 || 0 && 0", "1")]
    [InlineData("!1 == 2 && !''", "1")]
    [InlineData("@digits > 9 && @digits < '9' && @digits == 12.0", "1")]
    [InlineData("@t == 1", "0")]
    [InlineData("NULL == NULL && NULL < -inf && NULL != ''", "1")]
    [InlineData("sqrt(-1) >= 0 || sqrt(-1) < 0", "0")]
    [InlineData("exists(@none) && @none == 'x'", "0")]
    [InlineData("case(EXISTS(@none), @none, 'default')", "default")]
    [InlineData("floor(2.7) + ceil(0.1) + abs(-4) + log2(8) + log(exp(2)) + sqrt(9)", "15")]
    [InlineData("abs(@t)", "nan")]
    [InlineData("format('%s|%s|%s 5%%', upper(@t), lower('ÄB'), lower(1))", "HELLO, WORLD|Äb|(null) 5%")]
    [InlineData("format('%s|%s|%s', substr(@t, 7, 99), substr(@t, -5, 2), substr(@t, 0, -7))", "World|Wo|Hello")]
    [InlineData(@"strlen('it\'s') + startswith(@t, ""He"") + contains('aaaa', 'aa') + contains('ab', '')", "11")]
    [InlineData("split(' a, b,,c ')", "[a b c]")]
    [InlineData("split('<a>;<b>:', ';:', '<>')", "[a b]")]
    [InlineData("strlen(to_str(1.50)) + to_number('2')", "5")]
    [InlineData("timefmt(@n)", "2018-01-31T16:45:44Z")]
    [InlineData("timefmt(@n, '%a %B %-m %j %U %V %r %% é %q')", "Wed January 1 031 04 05 04:45:44 PM % é %q")]
    [InlineData("timefmt(1e18)", "nil")]
    [InlineData("parsetime(timefmt(@n), '%FT%TZ') - @n", "0")]
    [InlineData("parsetime('31 jan 18, 4:45 pm', '%d %b %y, %I:%M %p')", "1517417100")]
    [InlineData("parsetime('20180131', '%Y%m%d')", "1517356800")]
    [InlineData("parsetime('2018-13-01', '%F')", "nil")]
    [InlineData("format('%s %s %s %s', minute(@n), hour(@n), day(@n), month(@n))", "1517417100 1517414400 1517356800 1514764800")]
    [InlineData("format('%s %s %s %s %s', year(@n), monthofyear(@n), dayofyear(@n), dayofmonth(@n), dayofweek(@n))", "2018 0 30 31 3")]
    [InlineData("day(-1)", "nil")]
    [InlineData("geodistance('13.361389,38.115556', 15.087269, 37.502669)", "166274.26")]
    [InlineData("geodistance(-0.15036, 51.50566, @p)", "0")]
    [InlineData("geodistance(@p, 1)", "nan")]
    public void An_expression_has_this_value(string expression, string value) =>
        Assert.EndsWith($"result {value}]]", Apply(expression), StringComparison.Ordinal);

    [Theory]
    [InlineData("", "Syntax error at offset 0")]
    [InlineData("(1 + 2", "Syntax error at offset 6")]
    [InlineData("@t = 'x'", "Syntax error at offset 3 near '= 'x''")]
    [InlineData("'open", "Syntax error")]
    [InlineData("n", "Unknown symbol 'n'")]
    [InlineData("round(1)", "Unknown function name 'round'")]
    [InlineData("case(1, 2)", "number of arguments for function 'case'")]
    [InlineData("@other", "Property `other` not loaded nor in pipeline")]
    [InlineData("@none == 1", "consider using EXISTS if applicable for none")]
    [InlineData("@t + 1", "Could not convert value to a number")]
    [InlineData("@t < 1", "Could not convert value to a number")]
    [InlineData("strlen(1)", "Invalid type for strlen")]
    [InlineData("format('%s %s', 1)", "Not enough arguments for format")]
    [InlineData("format('%d', 1)", "Unknown format specifier")]
    public void An_expression_has_this_error(string expression, string error) =>
        Assert.Contains(error, Apply(expression), StringComparison.Ordinal);

    [Fact]
    public void A_long_chain_works_and_each_limit_is_named()
    {
        Assert.EndsWith("result 8000]]", Apply(Repeat("1+", 7999) + "1"), StringComparison.Ordinal);
        Assert.Equal("-ERR too many tokens in expressions: the limit is 16384", Apply(Repeat("1+", 9000) + "1"));
        foreach (string nesting in (string[])["(", "!", "-", "2^", "abs("])
        {
            Assert.Equal("-ERR too many levels in an expression: the limit is 64", Apply(Repeat(nesting, 5000)));
        }

        string doubling = Repeat(" APPLY format('%s%s',@t,@t) AS t", 100);
        Assert.Contains("too many bytes of text", Index.Run("FT.AGGREGATE i *" + doubling), StringComparison.Ordinal);
        string lists = $"APPLY split('{Repeat("x,", 1000)}') AS a APPLY @a AS b GROUPBY 2 @a @b";
        Assert.Contains("too many values to group", Index.Run("FT.AGGREGATE i * " + lists), StringComparison.Ordinal);
    }

    private static string Repeat(string text, int count) => string.Concat(Enumerable.Repeat(text, count));

    private static string Apply(string expression) => Index.Run($"FT.AGGREGATE i * LOAD 1 digits APPLY `{expression}` AS result");
}
