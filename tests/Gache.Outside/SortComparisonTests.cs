namespace Gache.Outside;

/// <summary>Compares SORT with that of a real <c>redis-server</c>.</summary>
public sealed class SortComparisonTests
{
    private static readonly string[] Numbers = ["1", "2", "3", "10", "-4", "2.0", "1e1", "0x10", "inf", "-0", "0"];
    private static readonly string[] Limits = ["0", "0", "1", "2", "5", "-1", "-7", "200", "x"];
    private static readonly string[] Patterns = ["w:*", "w:*", "h:*->f", "h:*->g", "h:*", "w:*->f", "w:*->", "*", "#", "none"];

    /// <summary>No number is out of range: after such a one, Redis also refuses right numbers for a while.</summary>
    private static readonly string[] Others = ["a", "b", "5 ", " ", "nan", new string('7', 300)];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public Task Random_sorts_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, Next, static (_, reply) => reply);

    private static string[] Next(Random random)
    {
        return random.Next(24) switch
        {
            0 or 1 => ["RPUSH", "list", .. Enumerable.Range(0, random.Next(12) == 0 ? 125 : 2).Select(_ => Pick(Numbers)), Element()],
            2 => ["SADD", "set", Element(), Element()],
            3 => ["ZADD", "sorted", $"{random.Next(50)}", Element()],
            4 or 5 => ["SET", "w:" + Element(), random.Next(200) == 0 ? "x" : Pick(Numbers)],
            6 => ["HSET", "h:" + Element(), "f", Pick(Numbers), "g", "1".PadLeft(random.Next(8) == 0 ? 5_000 : 1, '0')],
            7 => ["DEL", Pick("list", "set", "sorted", "result", "w:" + Element(), "h:" + Element(), "w:" + Element())],
            8 or 9 => ["LRANGE", "result", "0", "-1"],
            _ => Sort(Pick("list", "list", "set", "set", "sorted", "sorted", "missing", "w:1")),
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];

        string Element() => Pick(random.Next(12) == 0 ? Others : Numbers);

        string[] Sometimes(int oneIn, params string[] words) => random.Next(oneIn) == 0 ? words : [];

        // Redis leaves two orders open: that of equal weights with ALPHA, and that of a set which is neither sorted nor stored.
        string[] Sort(string key)
        {
            string[] by = Sometimes(2, "BY", Pick(Patterns));
            bool isWeighed = by.Length > 0 && by[1].Contains('*', StringComparison.Ordinal);
            string[] alpha = Sometimes(2, "ALPHA");
            string[] gets = [.. Sometimes(3, "GET", Pick(Patterns)), .. Sometimes(4, "get", Pick(Patterns))];
            if (isWeighed && alpha.Length > 0) gets = ["GET", by[1]];
            string[][] options =
            [
                by, alpha, gets, Sometimes(3, "DESC"), Sometimes(9, "asc"), Sometimes(3, "LIMIT", Pick(Limits), Pick(Limits)),
                Sometimes(key == "set" && by.Length > 0 && !isWeighed ? 1 : 4, "STORE", "result"),
            ];
            random.Shuffle(options);
            return [Pick("SORT", "SORT", "SORT_RO"), key, .. options.SelectMany(static one => one), .. Sometimes(30, Pick("x", "BY"))];
        }
    }
}
