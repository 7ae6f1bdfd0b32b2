using Gache.Store.Effects;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

public sealed class SortedSetTests : IDisposable
{
    private readonly TestKeys keys = new();

    public void Dispose() => keys.Dispose();

    [Theory]
    [InlineData("0.1", "0.1")]
    [InlineData("-0", "0")]
    [InlineData("+Infinity", "inf")]
    [InlineData("-inf", "-inf")]
    [InlineData("0x1.8p1", "3")]
    [InlineData("7372800000004097", "7372800000004097")]
    [InlineData("4611686018427387904", "4611686018427387904")]
    [InlineData("9223372036854775807", "9223372036854776000")]
    [InlineData("1e19", "1e+19")]
    [InlineData("1e23", "99999999999999990000000")]
    [InlineData("0.000001", "0.000001")]
    [InlineData("0.0000001", "1e-7")]
    [InlineData("0.0012345678", "0.0012345678")]
    [InlineData("-0.00012345678", "-1.2345678e-4")]
    [InlineData("1700000000.123456", "1700000000.123456")]
    [InlineData("1700000000.1234567", "1.7000000001234567e+9")]
    [InlineData("1.7976931348623157e308", "1.7976931348623157e+308")]
    [InlineData("5e-324", "5e-324")]
    public void A_score_is_printed_as_Redis_prints_it(string given, string printed) =>
        keys.Play($"ZADD z {given} a => :1 | ZSCORE z a => {printed} | ZRANGE z 0 0 WITHSCORES => *2 a {printed}");

    [Fact]
    public void Aggregate_count_adds_the_weights_of_the_keys_that_have_a_member()
    {
        using var own = new TestKeys();
        own.Play("ZADD y 7 a 0 b => :2 | ZADD z inf a => :1 | ZUNION 2 y z AGGREGATE COUNT WITHSCORES => *4 b 1 a 2");
        own.Play("ZINTER 2 y z WEIGHTS 2 3 AGGREGATE COUNT WITHSCORES => *2 a 5");
    }

    [Fact]
    public void Every_printed_number_reads_back_as_itself()
    {
        var random = new Random(1);
        Span<byte> text = stackalloc byte[Numbers.MaxRealBytes];
        for (int i = 0; i < 5_000; i++)
        {
            double number = i < 2_098 ? Math.ScaleB(1, i - 1_074) : BitConverter.Int64BitsToDouble(random.NextInt64(0x7FF0L << 48));
            Assert.Equal(-number, double.Parse(text[..Numbers.Format(-number, text)], System.Globalization.CultureInfo.InvariantCulture));
        }
    }

    [Fact]
    public void A_wrong_score_changes_nothing() => keys.Play(
        "ZADD z 1 a 1e999 b => -ERR value is not a valid float | ZADD z 1e-999 b => -ERR value is not a valid float | EXISTS z => :0 | "
        + "ZADD z inf a => :1 | ZINCRBY z -inf a => -ERR resulting score is not a number (NaN) | ZSCORE z a => inf");

    [Fact]
    public void A_rank_comes_with_its_score_if_asked() => keys.Play(
        "ZADD z 1 a 2.5 b 2.5 c => :3 | ZRANK z b WITHSCORE => *2 :1 2.5 | ZREVRANK z a withscore => *2 :2 1 | ZRANK z d => $-1 | "
        + "ZRANK z d WITHSCORE => *-1 | ZRANK z a WITHSCORES => -ERR syntax error | "
        + "ZRANK z a WITHSCORE x => -ERR wrong number of arguments for 'zrank' command");

    [Fact]
    public void A_command_that_changes_no_score_logs_nothing()
    {
        keys.Ask("ZADD z 1 a 0 b");
        foreach (string line in (string[])["ZADD z 1 a -0 b", "ZADD z GT 0 a", "ZADD y XX 1 a", "ZREM z c", "ZREMRANGEBYSCORE z 5 9"])
            Assert.Equal((":0", 0), (keys.Ask(line), keys.LoggedBytes));
    }

    [Fact]
    public void A_range_of_names_works_with_different_scores_if_both_rise() =>
        keys.Play("ZADD z 1 a 2 b 2 c 3 d 4 e => :5 | ZRANGEBYLEX z (a [d => *3 b c d | ZLEXCOUNT z [bb + => :3");

    [Fact]
    public void A_stored_result_replaces_its_source_and_the_expiry() => keys.Play(
        "ZADD z 1 a 2 b 3 c => :3 | EXPIRE z 100 => :1 | ZPOPMIN z => *2 a 1 | TTL z => :100 | ZRANGESTORE z z 0 0 REV => :1 | "
        + "TTL z => :-1 | ZUNIONSTORE z 2 z z => :1 | ZRANGE z 0 -1 WITHSCORES => *2 c 6 | ZDIFFSTORE z 2 z z => :0 | EXISTS z => :0");

    [Fact]
    public void Long_members_with_the_same_beginning_stay_apart_and_are_stored_once()
    {
        string[] jobs = [.. "abc".Select(static last => new string('j', 10_000) + last)];
        Assert.Equal(":3", keys.Ask("ZADD", "z", "1", jobs[0], "1", jobs[1], "1", jobs[2]));
        Assert.InRange(keys.LoggedBytes, 30_000, 32_000);
        keys.Play($"ZADD z CH 0 {jobs[1]} 2 {jobs[2]} => :2 | ZRANK z {jobs[0]} => :1 | ZRANGESTORE y z 0 -1 => :3");
        keys.Play($"ZPOPMIN y => *2 {jobs[1]} 0 | ZMSCORE y {jobs[1]} {jobs[2]} => *2 $-1 2 | ZREM y {jobs[0]} {jobs[2]} => :2");
        keys.Play("EXISTS y => :0 | ZCARD z => :3");
    }

    [Fact]
    public void A_scan_returns_each_member_that_stays_once_while_scores_change()
    {
        string[] members = [.. Enumerable.Range(0, 300).Select(static i => $"m{i}".PadRight(i, 'x'))];
        keys.Ask(["ZADD", "z", .. members.SelectMany(static member => (string[])["1", member])]);
        List<string> seen = [];
        string cursor = "0";
        do
        {
            string[] page = keys.Ask($"ZSCAN z {cursor} MATCH m*").Split(' ');
            Assert.InRange(page.Length, 3, 25);
            seen.AddRange(page[3..].Where(static (_, i) => i % 2 == 0));
            cursor = page[1];
            keys.Ask($"ZADD z {seen.Count} {seen[0]} 0 new{seen.Count}");
        }
        while (cursor != "0");

        Assert.Equal(members.Order(), seen.Order());
    }

    [Fact]
    public void Removing_all_members_by_range_logs_a_few_bytes()
    {
        keys.Ask(["ZADD", "z", .. Enumerable.Range(0, 200).SelectMany(static i => (string[])["1", $"m{i}"])]);
        keys.Play("ZREMRANGEBYSCORE z -inf inf => :200");
        Assert.InRange(keys.LoggedBytes, 1, 100);
        keys.Play("ZADD z 2 m7 => :1 | ZCARD z => :1");
    }

    [Theory]
    [InlineData(224)]
    [InlineData(225)]
    [InlineData(255)]
    [InlineData(256)]
    [InlineData(3_000)]
    public void Ranges_of_names_compare_a_long_member_with_all_its_bytes(int length)
    {
        string member = new('m', length), start = member[..Math.Min(length, 230)], most = member[..^1];
        keys.Play($"ZADD z 0 a 0 {member} 0 z => :3");
        keys.Play($"ZLEXCOUNT z [{start} [{start}z => :1 | ZLEXCOUNT z [{member} [{member}z => :1 | ZLEXCOUNT z ({member} + => :1");
        keys.Play($"ZLEXCOUNT z - ({member} => :1 | ZLEXCOUNT z - [{most}a => :1 | ZLEXCOUNT z - [{most}z => :2");
        keys.Play($"ZREMRANGEBYLEX z [{member}z + => :1 | ZRANGE z 0 -1 => *2 a {member}");
    }

    [Fact]
    public void A_member_above_the_largest_value_is_refused_before_any_change()
    {
        string reply = keys.Ask("ZADD", "z", "1", "a", "2", new string('x', keys.MaxValueBytes + 1));
        Assert.StartsWith("-ERR a value has at most", reply, StringComparison.Ordinal);
        keys.Play("ZCARD z => :0");
    }

    [Fact]
    public void One_long_command_changes_the_scores_of_a_hundred_thousand_members()
    {
        keys.IsLong = true;
        string[] AddAll(string score) => ["ZADD", "z", "CH", .. Enumerable.Range(0, 100_000).SelectMany(i => (string[])[score, $"{i}"])];
        Assert.Equal([":100000", ":100000"], [keys.Ask(AddAll("1")), keys.Ask(AddAll("2"))]);
    }

    [ThoroughFact]
    public void A_hundred_thousand_members_fit_a_long_command_and_single_ones_cost_little()
    {
        keys.IsLong = true;
        for (int first = 0; first < 100_002; first += 50_001)
            keys.Ask(["ZADD", "z", .. Enumerable.Range(first, 50_001).SelectMany(static i => (string[])[$"{i}", $"{i:D36}"])]);

        keys.IsLong = false;
        keys.Play($"ZCOUNT z (0 +inf => :100001 | ZREVRANK z {7:D36} => :99994");
        keys.Play($"ZRANGEBYSCORE z 1 inf LIMIT 90000 1 => *1 {90_001:D36}");
        keys.Play($"ZLEXCOUNT z [{10:D36} + => :99992 | ZADD y 1 {5:D36} => :1 | ZINTER 2 z y WITHSCORES => *2 {5:D36} 6");
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(RandomLines.ArgsOf("ZREMRANGEBYRANK", "z", "1", "50000")).End);

        keys.IsLong = true;
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(RandomLines.ArgsOf("ZRANDMEMBER", "z", "-9999999999")).End);
        keys.Play($"ZREMRANGEBYSCORE z 1 100000 => :100000 | ZRANGE z 0 1 => *2 {0:D36} {100_001:D36} | ZSCORE z {100_000:D36} => $-1");
    }
}
