using System.Globalization;
using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Compares the commands on sorted sets with a real server.</summary>
public sealed partial class SortedSetComparisonTests
{
    private const string Large = "large"; // beyond the small form of Redis
    private const string Level = "level"; // all scores are equal, as ranges of names need it

    private static readonly string[] Keys = ["one", "two", "three"];
    private static readonly string[] Sources = [.. Keys, .. Keys, Large, Level, "set", "missing"];
    private static readonly int[] LongLengths = [223, 224, 225, 255, 256, 257, 3_000];

    private static readonly string[] Members =
    [
        "", "a", "a\0", "ab", "b", "c", "d", "m7", "m8", "\u00ff", .. LongLengths.Select(length => $"n{length}".PadRight(length, 'x')),
        .. LongLengths.SelectMany(length => "aqz".Select(last => new string('q', length - 1) + last)), // these differ only at their ends
    ];

    private static readonly string[] GoodScores =
        ["0", "-0", "1", "1", "2", "3", "-1", "1.5", "0.1", "1e3", "+inf", "-inf", "7372800000004097", "7372800000004098", "1e308"];

    private static readonly string[] OddScores =
        ["", "x", "nan", " 1", "1 ", "1e999", "1e-999", "5e-324", "0e-999", "0x1.8p1", "0x0p9", "Infinity", ".5", "5.", ".", "1e", "("];

    private static readonly string[] Integers =
        ["0", "0", "1", "1", "2", "3", "5", "-1", "-1", "-2", "-4", "140", "-140", "x", "9223372036854775807", "-9223372036854775808"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Random_commands_on_sorted_sets_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, static random => new Commands(random).Next(), Normalized);

    /// <summary>Redis keeps the sign of a zero, and its ZSCAN may print 17 digits. A random choice has only its size in common.</summary>
    private static string Normalized(string[] words, string reply) => words[0] switch
    {
        "ZRANDMEMBER" when reply[0] is '[' or '"' => $"{reply[0]}{reply.Count('[')} {reply.Count('"')}",
        "ZSCAN" => Real().Replace(reply, static real => $"{double.Parse(real.Value, CultureInfo.InvariantCulture) + 0.0:R}"),
        _ => NegativeZero().Replace(reply, "0"),
    };

    [GeneratedRegex("""(?<=[",])-?\d[\d.e+-]*""")]
    private static partial Regex Real();

    [GeneratedRegex(@"-0(?![\d.])")]
    private static partial Regex NegativeZero();

    private sealed class Commands(Random random)
    {
        public string[] Next()
        {
            string[] words = random.Next(3) == 0 ? Change() : random.Next(3) == 0 ? Combine() : Query();
            bool mayBeDamaged = words[0][0] == 'Z' && !words.Contains(Level);
            return !mayBeDamaged ? words : random.Next(40) switch
            {
                0 => words[..^1],
                1 => [.. words, Pick("x", "LIMIT", "WITHSCORES", "REV", "COUNT")],
                _ => words,
            };
        }

        private string[] Change() => random.Next(24) switch
        {
            < 6 => ["ZADD", Key(), .. Some(6, () => [Score(), Member()]), Score(), Member()],
            < 10 => ["ZADD", Key(), .. Some(3, () => [Pick("NX", "XX", "gt", "LT", "CH", "INCR")]), Score(), Member()],
            10 => ["ZADD", Large, .. Some(150, () => [$"{random.Next(50)}", $"m{random.Next(300)}"]), "1", Member()],
            11 => ["ZADD", Level, .. Some(10, () => ["1", Member()]), "1", Member()],
            12 or 13 => ["ZINCRBY", Key(), Score(), Member()],
            14 => ["ZREM", Key(), Member(), .. Some(3, () => [Member()])],
            15 => ["ZREMRANGEBYRANK", Key(), Pick(Integers), Pick(Integers)],
            16 => ["ZREMRANGEBYSCORE", Key(), ScoreBound(), ScoreBound()],
            17 => ["ZREMRANGEBYLEX", Level, NameBound(), NameBound()],
            18 => [Pick("ZPOPMIN", "ZPOPMAX"), Key(), .. Some(1, () => [Pick(Integers)])],
            19 => ["ZMPOP", .. Several(Key())],
            20 when random.Next(2) == 0 => ["BZMPOP", Timeout(), .. Several("text")],
            20 => [Pick("BZPOPMIN", "BZPOPMAX"), Key(), "text", Timeout()],
            21 => ["ZRANGESTORE", Target(), .. Range()],
            22 => [Pick("SADD", "SADD", "SREM"), "set", Member(), Member()],
            _ => [Pick("PERSIST", "EXISTS", "TYPE", "DEL"), Pick(Keys)],
        };

        private string[] Query() => random.Next(18) switch
        {
            0 => ["ZSCORE", Key(), Member()],
            1 => ["ZMSCORE", Key(), Member(), Member()],
            2 => random.Next(2) == 0 ? ["ZCARD", Key()] : ["SET", "text", "a"],
            3 => ["ZCOUNT", Key(), ScoreBound(), ScoreBound()],
            4 => ["ZLEXCOUNT", Level, NameBound(), NameBound()],
            5 => [Pick("ZRANK", "ZREVRANK"), Key(), Member(), .. Some(1, () => ["WITHSCORE"])],
            6 => ["ZREVRANGE", Key(), Pick(Integers), Pick(Integers), .. RangeOptions()],
            7 or 8 => [Pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), Key(), ScoreBound(), ScoreBound(), .. RangeOptions()],
            9 => [Pick("ZRANGEBYLEX", "ZREVRANGEBYLEX"), Level, NameBound(), NameBound(), .. RangeOptions()],
            10 => ["ZRANDMEMBER", Key(), .. Some(1, () => [Pick(Integers[..^2]), .. Some(1, () => ["WITHSCORES"])])],
            11 => ["ZSCAN", Key(), Pick("0", "0", "0", "x"), "COUNT", Pick("1000", "1000", "0"), "MATCH", Pick("a", "m7", "n257*", "z")],
            12 => ["ZRANGE", Key(), "0", "-1", "WITHSCORES"],
            _ => ["ZRANGE", .. Range(), .. Some(1, () => ["WITHSCORES"])],
        };

        private string[] Combine()
        {
            string[] keys = [.. Some(2, () => [Pick(Sources)]), random.Next(30) == 0 ? "text" : Pick(Sources)];
            string[] counted = [random.Next(20) == 0 ? Pick("0", "-1", "x", "9") : $"{keys.Length}", .. keys];
            string name = Pick("ZUNION", "ZINTER", "ZINTER", "ZDIFF");
            string[] options = Some(name == "ZDIFF" && random.Next(5) > 0 ? 0 : 2, () => random.Next(2) == 0
                ? ["WEIGHTS", .. keys.Select(_ => Score())]
                : ["AGGREGATE", Pick("SUM", "MIN", "max", "MAX", "x")]);
            return random.Next(6) switch
            {
                0 => ["ZINTERCARD", .. counted, .. Some(1, () => ["LIMIT", Pick(Integers)])],
                1 => [$"{name}STORE", Target(), .. counted, .. options],
                _ => [name, .. counted, .. options, .. Some(2, () => ["WITHSCORES"])],
            };
        }

        private string[] Range() => random.Next(3) switch
        {
            0 => [Key(), Pick(Integers), Pick(Integers), .. Some(1, () => ["REV"]), .. random.Next(9) == 0 ? Limit() : []],
            1 => [Key(), ScoreBound(), ScoreBound(), "BYSCORE", .. Some(1, () => ["REV"]), .. Some(1, Limit)],
            _ => [Level, NameBound(), NameBound(), .. Some(1, () => ["rev"]), "BYLEX", .. Some(1, Limit)],
        };

        /// <summary>Returns the arguments of ZMPOP. A blocking command ends with a key of another type, so that it never waits.</summary>
        private string[] Several(string lastKey) =>
            [Pick("2", "2", "2", "0", "3"), Key(), lastKey, Pick("MIN", "max", "MAX", "x"), .. Some(1, () => ["COUNT", Pick(Integers)])];

        private string[] RangeOptions() => Some(2, () => random.Next(2) == 0 ? ["WITHSCORES"] : Limit());

        private string[] Limit() => ["LIMIT", Pick(Integers), Pick(Integers)];

        private string Timeout() => Pick("0.001", "0.001", "0.001", "-1", "x");

        private string Key() => random.Next(30) == 0 ? Pick("text", "other") : Pick([.. Keys, Large]);

        private string Target() => Pick([.. Keys, "other", "other", "other"]);

        private string Member() => Pick(Members);

        private string Score() => Pick(random.Next(15) == 0 ? OddScores : GoodScores);

        private string ScoreBound() => Pick("", "", "(") + Pick(Score(), Score(), "-inf", "inf");

        private string NameBound() => random.Next(4) == 0 ? Pick("-", "-", "+", "+", "", "a", "+a") : Pick("[", "(") + Member();

        private string[] Some(int most, Func<string[]> make) => [.. Enumerable.Range(0, random.Next(most + 1)).SelectMany(_ => make())];

        private string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }
}
