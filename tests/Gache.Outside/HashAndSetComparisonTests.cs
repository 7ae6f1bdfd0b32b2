using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Compares hashes, sets and HyperLogLog with a real <c>redis-server</c>.</summary>
public sealed partial class HashAndSetComparisonTests
{
    private static readonly string[] Names =
    [
        "", "a", "b", "1", "2", "-7", "007", new('n', 255), new('n', 256), new string('n', 300) + "a", new string('n', 300) + "b",
    ];

    private static readonly string[] Values = ["", "1", "-5", "1.5", "x", "9223372036854775807", new('v', 2_040)];
    private static readonly string[] Counts = ["0", "1", "2", "-1", "-3", "100", "1000", "-200", "x", ""];
    private static readonly string[] Hashes = ["h1", "h2"], Sets = ["s1", "s2", "s3"], Logs = ["p1", "p2", "p3"];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Random_commands_on_hashes_and_sets_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, Next, Normalize);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task The_expiry_of_fields_is_answered_as_Redis_8_does(int seed) => RedisComparison.RunAsync(seed, NextOnFields, Normalize);

    private static string[] NextOnFields(Random random)
    {
        string hash = random.Next(30) == 0 ? Pick("text", "missing") : Pick(Hashes);
        string date = Pick("1", "4000000000", "4000000001", "4000000002", "-1", "x", "9223372036854775807");
        string exact = Pick("1", "4000000000000", "4000000000500", "4000000001001", "-1", "70368744177663", "70368744177664");
        string time = Pick("0", "500000000", "500000000", "-1", "x", "9223372036854775807"); // the servers make different dates of it

        // Names and values are short, because Redis 8.6 ends with a failed assertion in HSETEX on some long ones.
        string[] names = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => Pick(Names[..7]))];
        string[] fields = ["FIELDS", $"{names.Length}", .. names];
        string[] pairs = [.. fields[..2], .. names.SelectMany(name => new[] { name, Pick(Values[..^1]) })];
        string[] expiries = [$"EXAT {date}", $"PXAT {exact}", $"EX {time}", $"px {time}"];
        string[] command = random.Next(16) switch
        {
            0 => ["HEXPIREAT", hash, date, .. Option("NX", "XX", "GT", "LT"), .. fields],
            1 => ["HPEXPIREAT", hash, exact, .. Option("NX", "XX", "gt", "LT"), .. fields],
            2 => [Pick("HEXPIRE", "HPEXPIRE"), hash, time, .. Option("NX", "XX"), .. fields],
            < 7 => [Pick("HEXPIRETIME", "HPEXPIRETIME", "HTTL", "HPTTL", "HPERSIST", "HGETDEL"), hash, .. fields],
            7 => ["HGETEX", hash, .. Option(["PERSIST", .. expiries]), .. fields],
            8 or 9 => ["HSETEX", hash, .. Option("FNX", "FXX"), .. Option(["KEEPTTL", .. expiries]), .. pairs],
            < 13 => [Pick("HSET", "HSET", "HSETNX", "HINCRBY", "HINCRBYFLOAT", "HDEL"), Pick(Hashes), names[0], "1"],
            13 => [Pick("HGETALL", "HLEN", "EXISTS"), hash],
            14 => [Pick("RENAME", "COPY", "COPY"), Pick(Hashes), Pick(Hashes)],
            _ => random.Next(2) == 0 ? ["SET", "text", "a"] : ["DEL", "missing"],
        };
        return random.Next(20) == 0 ? command[..^1] : command;

        string Pick(params string[] from) => from[random.Next(from.Length)];

        string[] Option(params string[] from) => Pick(["", .. from]).Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    /// <summary>Removes the order of fields and members, and all but the size of a random choice.</summary>
    private static string Normalize(string[] words, string reply) => words[0] switch
    {
        _ when reply[0] == '-' => words.Contains("FIELDS") && WrongCount().IsMatch(reply) ? "wrong count" : reply,
        "HRANDFIELD" or "SRANDMEMBER" => string.Concat(reply.Where(static one => one is '[' or ']' or '"' or ' ')),
        "HTTL" or "HPTTL" => Lifetime().Replace(reply, ":time"),
        "HEXPIRETIME" or "HPEXPIRETIME" => NearDate().Replace(reply, ":date"),
        "HGETALL" => $"{reply[0]}{Sorted(reply, 2)}",
        "HSCAN" => Sorted(reply[5..], words[^1] == "NOVALUES" ? 1 : 2) + reply[..5],
        "HKEYS" or "HVALS" or "SMEMBERS" or "SSCAN" or "SPOP" or "SINTER" or "SUNION" or "SDIFF" => Sorted(reply, 1),
        _ => reply,
    };

    /// <summary>Matches the errors for too few fields. Their texts differ between the versions of Redis.</summary>
    [GeneratedRegex("^-ERR .*(numfields|wrong number of arguments)")]
    private static partial Regex WrongCount();

    [GeneratedRegex(@":\d+")]
    private static partial Regex Lifetime();

    /// <summary>Matches the dates that follow from a TTL, in seconds or milliseconds. The fixed dates are later.</summary>
    [GeneratedRegex(@":[123]\d{9}(\d{3})?\b")]
    private static partial Regex NearDate();

    private static string Sorted(string reply, int group) => string.Join(
        ',', reply.Split([' ', '[', ']', '{', '}'], StringSplitOptions.RemoveEmptyEntries).Chunk(group)
            .Select(static words => string.Join(' ', words)).Order(StringComparer.Ordinal));

    private static string[] Next(Random random)
    {
        string hash = Key(Hashes), set = Key(Sets);
        return random.Next(44) switch
        {
            0 or 1 or 2 => [Pick("HSET", "HMSET"), hash, .. Some(3, () => [Name(), Pick(Values)]), .. Seldom("odd")],
            3 => ["HSET", hash, .. Many().SelectMany(static name => new[] { name, name })],
            4 => ["HSETNX", hash, Name(), Pick(Values)],
            5 or 6 => ["HDEL", hash, .. FewOrMany()],
            7 or 8 => [Pick("HGET", "HEXISTS", "HSTRLEN"), hash, Name()],
            9 => ["HMGET", hash, .. FewOrMany()],
            10 or 11 => [Pick("HGETALL", "HKEYS", "HVALS", "HLEN"), hash],
            12 => ["HINCRBY", hash, Name(), Pick(Values)],
            13 => ["HINCRBYFLOAT", hash, Name(), Pick(Values)],
            14 => ["HRANDFIELD", hash, .. new[] { Pick(Counts), Pick("WITHVALUES", "withvalues", "x"), "x" }.Take(random.Next(7) / 2)],
            15 => ["HSCAN", hash, .. Scan(), .. Some(1, () => ["NOVALUES"])],
            16 or 17 or 18 or 19 => ["SADD", set, .. FewOrMany()],
            20 => ["SREM", set, .. FewOrMany()],
            21 => [Pick("SISMEMBER", "SMISMEMBER"), set, .. Some(2, () => [Name()])],
            22 or 23 => [Pick("SMEMBERS", "SCARD"), set],
            24 => ["SSCAN", set, .. Scan()],
            25 => ["SRANDMEMBER", set, .. Some(1, () => [Pick(Counts), .. Seldom("x")])],
            26 => ["SPOP", set, Pick("0", "1000", "-1", "x"), .. Seldom("x")], // other counts would let the two sets differ
            27 => ["SMOVE", set, Key(Sets), Name()],
            28 or 29 => [Pick("SINTER", "SUNION", "SDIFF"), set, .. Some(2, () => [Key(Sets)])],
            30 or 31 => [Pick("SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), Pick(Sets), set, .. Some(2, () => [Key(Sets)])],
            32 => ["SINTERCARD", Pick("2", "2", "2", "1", "3", "0", "x"), set, Key(Sets), .. Some(2, () => ["LIMIT", Pick(Counts)])],
            33 or 34 or 35 => ["PFADD", Key(Logs), .. Some(Pick(2, 2, 300), () => [$"{random.NextInt64() >> random.Next(64)}"])],
            36 => ["PFADD", Key(Logs), Name()],
            37 or 38 => ["PFCOUNT", Key(Logs), .. Some(2, () => [Key(Logs)])],
            39 => ["PFMERGE", Key(Logs), .. Some(1, () => [Key(Logs)])],
            40 => ["GETRANGE", Pick(Logs), "16", "-1"], // PFCOUNT changes the head only in Redis
            41 => [Pick("TYPE", "PERSIST", "PERSIST"), Pick(hash, set, Pick(Logs))],
            42 => ["EXPIRE", Pick(hash, set, Pick(Logs)), "100000"],
            _ => random.Next(8) == 0 ? ["SET", "other", "text"] : ["DEL", Pick(hash, set, Pick(Logs), "other")],
        };

        T Pick<T>(params T[] from) => from[random.Next(from.Length)];

        string Key(string[] usual) => random.Next(16) == 0 ? "other" : Pick(usual);

        string Name() => random.Next(3) == 0 ? $"{random.Next(160)}" : Pick(Names);

        string[] Some(int most, Func<string[]> make) => [.. Enumerable.Range(0, random.Next(most + 1)).SelectMany(_ => make())];

        string[] Seldom(params string[] words) => random.Next(12) == 0 ? words : [];

        string[] Many() => [.. Enumerable.Range(random.Next(30), random.Next(110, 135)).Select(static i => $"{i}")];

        string[] FewOrMany() => random.Next(5) == 0 ? Many() : Some(4, () => [Name()]);

        // Cursors differ, so each scan has one page.
        string[] Scan() =>
        [
            random.Next(12) == 0 ? Pick("x", "1x", "18446744073709551616") : "0", "COUNT", "10000",
            .. Some(2, () => ["MATCH", Pick("*", "1*", "?", "n*b", "[ab]")]),
            .. Seldom("COUNT", Pick("0", "x")), .. Seldom(Pick("MATCH", "TYPE", "x")),
        ];
    }
}
