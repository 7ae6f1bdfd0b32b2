using System.Globalization;
using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Sends the same random commands to gache and to a real <c>redis-server</c>, and compares the replies.</summary>
/// <remarks>docs/differences.md lists the differences that are left out here.</remarks>
public sealed partial class RedisComparisonTests
{
    private int lastTime = 1;

    private static readonly string[] Strings = ["one", "two", "three"]; // all keys are in different slots
    private static readonly string[] Packed = ["hash", "list"];
    private static readonly string[] Fields = ["a", "b", "", "absexp"];
    private static readonly string[] Short = ["", "1", "abc"]; // Redis changes the order of a hash with long values
    private static readonly string[] Values = ["", "0", "1", "-7", "10", "abc", "3.5", " 1", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "long " + new string('x', 600)];
    private static readonly string[] Numbers = ["0", "1", "-1", "2", "5", "100", "-100", "x", "", "9223372036854775807", "-9223372036854775808"];

    private static readonly string[] FarDates = ["4102444800499", "4102444800500", "253402300799000", "9223372036854770000"];
    private static readonly string[] Bitmaps = ["bits", "more", "rest"];
    private static readonly string[] Offsets = ["0", "1", "7", "8", "13", "63", "64", "70", "200", "1000", "-1", "x", "4294967296"];
    private static readonly string[] Places = [.. Numbers, "3", "7", "8", "9", "17", "64", "65", "130", "-2", "-9", "-70"];

    private static readonly string[] FieldTypes =
        ["u1", "u3", "u8", "u16", "u31", "u63", "i1", "i5", "i8", "i32", "i63", "i64", "u64", "i0", "I8", "U8", "x"];

    private static readonly string[] Floats =
    [
        "0.1", "0.2", "-0.3", "1", "-0", "+5", ".5", "5.", ".", "1e3", "1E-5", "1e", "1e+", "-1e-18", "5e-18", "1e30", "-1e30", "0x1.8p1",
        "0X.1", "0x", "0x1p", "inf", "-Infinity", "nan", "1e4932", "-1e4932", "1.2e4932", "1e-4950", "1e-4952", "0e99999", "1e99999999999",
        "1 ", " 1", "", "1,5", "1..2", "--1", "18446744073709551617", "0.000003814697265625", "007",
    ];

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Random_commands_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, Next, static (_, reply) => Rounded(reply));

    [Theory]
    [InlineData(1)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Commands_on_strings_with_items_are_answered_as_a_real_server_does(int seed) =>
        RedisComparison.RunAsync(seed, NextOnLongStrings, static (_, reply) => reply);

    [Fact]
    public Task The_options_of_RESTORE_are_answered_as_a_real_server_does() =>
        RedisComparison.RunAsync(seed: 1, NextOnDumps, static (_, reply) => reply);

    [Fact]
    public Task Strings_with_the_bytes_of_a_hash_or_a_list_are_answered_as_a_real_server_does() =>
        RedisComparison.RunAsync(seed: 1, NextOnPackedBytes, static (_, reply) => reply);

    /// <summary>Returns a command that builds the bytes of a packed hash or list, whole or in parts, or that meets such a key.</summary>
    private static string[] NextOnPackedBytes(Random random)
    {
        const string Item = "\u0001\0\0\0a";
        string key = Pick(Strings), head = $"\u00FFgache\u00FE\u0001{Pick("\u0001", "\u0002")}";
        string items = Pick(Item, Item + Item, new string('\0', 4_000), new string('\0', 20_000));
        string value = Pick(head + items, head + items, head, $"\u00FE{head[1..]}{items}");
        return random.Next(14) switch
        {
            0 or 1 => [Pick("SET", "SETNX", "GETSET", "MSET"), key, value],
            2 => ["APPEND", key, Pick(head, items)],
            3 => ["SETRANGE", key, "0", Pick(head, value)],
            4 => ["SETBIT", key, "7", Pick("0", "1")],
            5 => ["BITOP", "OR", key, Pick(Strings)],
            6 => ["EVAL", "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('TYPE', KEYS[1])", "1", key, value],
            7 => ["RENAME", key, Pick(Strings)],
            8 => random.Next(2) == 0 ? ["COPY", key, Pick(Strings), "REPLACE"] : ["DEL", key],
            9 => random.Next(2) == 0 ? ["HSET", key, "a", "b"] : ["RPUSH", key, "a"],
            _ => [Pick("GET", "GET", "MGET", "TYPE", "STRLEN", "HGETALL", "LLEN", "GETDEL"), key],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];
    }

    [Fact]
    public Task Watched_keys_that_come_and_go_abort_the_same_transactions_as_on_a_real_server()
    {
        var script = new Queue<string[]>();
        return RedisComparison.RunAsync(seed: 3, random => NextUnderWatch(script, random), static (_, reply) => reply);
    }

    private static string[] NextUnderWatch(Queue<string[]> script, Random random)
    {
        if (script.TryDequeue(out string[]? next)) return next;
        string[] changes =
            ["SET a 1", "SET b 1 NX", "DEL a", "DEL b c", "GETDEL a", "RPUSH c 1", "LPOP c", "RENAME a b", "GET a", "WATCH b"];
        foreach (string line in (string[])[.. random.GetItems(changes, random.Next(5)), "MULTI", "INCR done", "EXEC"])
            script.Enqueue(line.Split(' '));

        return ["WATCH", $"{"abc"[random.Next(3)]}"];
    }

    private static string[] NextOnDumps(Random random)
    {
        const string Set = "\u0002\u0001\u0006126043\u0006\u00007X9eAvbI";
        string[] options = ["REPLACE", "replace", "ABSTTL", "IDLETIME 5", "IDLETIME -1", "FREQ 5", "FREQ 256", "FREQ", "x"];
        IEnumerable<string> chosen = random.GetItems(options, random.Next(3)).SelectMany(static option => option.Split(' '));
        return random.Next(5) switch
        {
            0 => ["DUMP", "none"],
            1 or 2 => [Pick("DEL", "SMEMBERS", "PERSIST"), "k"],
            _ => ["RESTORE", "k", Pick("0", "0", "90000000", "4102444800000", "-1", "x"), Pick(Set, Set, Set, Set[1..], ""), .. chosen],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];
    }

    /// <summary>Returns a command near the edges of items, around the length from which a string has them.</summary>
    private static string[] NextOnLongStrings(Random random)
    {
        string key = Pick(Bitmaps), text = new("\0x\u007F"[random.Next(3)], random.Next(2) == 0 ? random.Next(4) : random.Next(700));
        return random.Next(14) switch
        {
            0 or 1 => ["SETBIT", key, Bit(), Pick("0", "1")],
            2 => ["SETRANGE", key, $"{Offset()}", text],
            3 => ["APPEND", key, text],
            4 => ["BITFIELD", key, "INCRBY", "i64", Bit(), "-77", "GET", "u9", Bit(), "OVERFLOW", "FAIL", "SET", "u3", Bit(), "9"],
            5 => ["GETBIT", key, Bit()],
            6 => ["GETRANGE", key, $"{Offset()}", $"{Offset()}"],
            7 => ["BITCOUNT", key, Bit(), Pick(Bit(), "-1"), "BIT"],
            8 => ["BITPOS", key, Pick("0", "1"), Bit(), Bit(), "BIT"],
            9 => ["BITPOS", key, Pick("0", "1"), $"{Offset()}"],
            10 => ["BITOP", Pick("AND", "OR", "XOR", "NOT"), key, .. random.GetItems(Bitmaps, random.Next(1, 4))],
            11 => [Pick("RENAME", "COPY"), key, Pick(Bitmaps)],
            _ => [Pick("GET", "GETDEL", "STRLEN", "TYPE", "BITCOUNT", "PFCOUNT", "LLEN"), key],
        };

        string Pick(params string[] from) => from[random.Next(from.Length)];

        int Offset() => (256 * random.Next(61, 70)) + random.Next(-2, 3);

        string Bit() => $"{(8 * Offset()) + random.Next(8)}";
    }

    /// <summary>Rounds large numbers, because the two servers do not ask their clocks at the same moment.</summary>
    private static string Rounded(string reply) => Large().Replace(reply, number => $":{Math.Round(double.Parse(number.Groups[1].Value, CultureInfo.InvariantCulture) / 1_000)}k");

    /// <summary>Returns a time that no key reaches during the test, and that differs from the last thousand.</summary>
    private string Seconds() => (100_000 + (1_000 * (lastTime = lastTime * 11 % 1_009))).ToString(CultureInfo.InvariantCulture);

    [GeneratedRegex(@":(\d{6,9})\b")]
    private static partial Regex Large();

    /// <summary>Returns a command on keys whose bytes may be anything. So they stay apart from the keys of counters.</summary>
    private static string[] NextOnBits(Random random)
    {
        string key = Key();
        return random.Next(20) switch
        {
            0 or 1 => ["SET", key, string.Concat(Enumerable.Range(0, random.Next(150)).Select(_ => Pick("a", "b", "c", "ab", "\0")))],
            2 => random.Next(3) switch
            {
                0 => ["DEL", key, "items"],
                1 => ["RPUSH", "items", "a"],
                _ => ["SET", key, Pick("", "\0\0", "a")],
            },
            3 or 4 => ["SETBIT", key, Pick(Offsets), Pick("0", "1", "1", "2", "x")],
            5 => ["GETBIT", key, Pick([.. Offsets, "4294967295"])],
            6 or 7 => ["BITCOUNT", key, .. Range()],
            8 or 9 or 10 => ["BITPOS", key, Pick("0", "0", "1", "1", "2", "x"), .. Range()],
            11 or 12 => ["BITOP", Pick("AND", "OR", "XOR", "NOT", "not", "x"), Pick(Bitmaps), key, .. Some(2, () => [Key()])],
            13 or 14 or 15 => [Pick("BITFIELD", "BITFIELD", "BITFIELD", "BITFIELD_RO"), key, .. Some(4, Operation)],
            16 => ["SETRANGE", key, Pick(Offsets[..^1]), Pick("", "a", "abc")],
            17 => ["LCS", key, Key(), .. Some(3, () => Pick("IDX", "LEN", "WITHMATCHLEN", "IDX MINMATCHLEN 3", "MINMATCHLEN").Split(' '))],
            18 => [Pick("GET", "STRLEN", "TTL"), key],
            _ => random.Next(2) == 0 ? ["SUBSTR", key, Pick(Places), Pick(Places)] : ["EXPIRE", key, "5000000"],
        };

        string Key() => random.Next(16) == 0 ? "items" : Pick(Bitmaps);

        string Pick(params string[] from) => from[random.Next(from.Length)];

        string[] Some(int most, Func<string[]> make) => [.. Enumerable.Range(0, random.Next(most + 1)).SelectMany(_ => make())];

        string[] Range() => [.. new[] { Pick(Places), Pick(Places), Pick("BIT", "BIT", "byte", "x"), "x" }.Take(random.Next(9) / 2)];

        string[] Operation()
        {
            string[] field = [Pick(FieldTypes), Pick("", "", "#") + Pick(Offsets[..^3])];
            long large = random.NextInt64(long.MinValue / 2, long.MaxValue / 2) >> random.Next(64);
            string number = random.Next(2) == 0 ? Pick(Places) : $"{large}";
            return random.Next(7) switch
            {
                0 => ["GET", .. field],
                1 or 2 => ["SET", .. field, number == $"{long.MinValue}" ? "0" : number], // Redis's own check overflows with that one
                3 or 4 => ["INCRBY", .. field, number],
                _ => ["OVERFLOW", Pick("WRAP", "SAT", "SAT", "FAIL", "fail", "x")],
            };
        }
    }

    private static string[] NextOnFloats(Random random)
    {
        string digits = $"{random.NextInt64() >> random.Next(64)}";
        string number = random.Next(3) switch
        {
            0 => Floats[random.Next(Floats.Length)],
            1 => (random.Next(2) == 0 ? "-" : "") + digits.Insert(random.Next(digits.Length + 1), "."),
            _ => $"{digits}e{random.Next(-40, 5)}",
        };
        return [random.Next(4) == 0 ? "SET" : "INCRBYFLOAT", "float", number];
    }

    private string[] Next(Random random)
    {
        string key = Key(), packed = Pick(random.Next(8) == 0 ? Strings : Packed), value = Pick(Values);
        return random.Next(96) switch
        {
            0 => ["GET", key],
            1 => ["SET", key, value],
            2 or 3 or 4 => ["SET", key, value, .. Options("NX", "XX", "GET", "KEEPTTL", "EX", "PX", "FOO")],
            5 => ["SETNX", key, value],
            6 => [Pick(["SETEX", "PSETEX"]), key, Pick(["100000000", "0", "-5", "x"]), value],
            7 => ["GETSET", key, value],
            8 => ["GETDEL", key],
            9 => ["GETEX", key, .. Options("EX", "PERSIST")],
            10 => ["MGET", key, Key(), Key()],
            11 => ["MSET", key, value, Key(), Pick(Values)],
            12 => ["MSETNX", key, value, Key(), Pick(Values)],
            13 => ["APPEND", key, Pick(["", "abc", " ", new string('y', 300)])], // digits could make a number with zeros before it, which counts here
            14 => ["STRLEN", key],
            15 or 16 => ["GETRANGE", key, Pick(Numbers), Pick(Numbers)],
            17 or 18 => [Pick(["INCR", "DECR"]), key],
            19 or 20 => [Pick(["INCRBY", "DECRBY"]), key, Pick(Numbers)],
            21 or 22 => [Pick(["DEL", "UNLINK", "EXISTS", "TOUCH"]), key, Key()],
            23 => ["TYPE", key],
            24 or 25 => ["EXPIRE", key, Pick([Seconds(), Seconds(), "0", "-1", "x"]), .. Options("NX", "XX", "GT", "LT")],
            26 => ["EXPIREAT", key, Pick(["1", "x", "0", (DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 5_000_000).ToString(CultureInfo.InvariantCulture)])],
            27 => ["PERSIST", key],
            28 or 29 => ["TTL", key],
            30 => ["MULTI"],
            31 or 32 => ["EXEC"],
            33 => ["DISCARD"],
            34 => random.Next(4) switch
            {
                0 => ["UNWATCH"],
                1 => ["WATCH", key, Key()],
                _ => ["WATCH", key],
            },
            35 => [Pick(["PING", "ECHO"]), value],
            36 => [Pick(["GET", "SET", "MSET", "INCRBY", "EXPIRE", "GETRANGE", "SELECT", "PING", "EXEC"])],
            37 => ["SELECT", Pick(["0", "x"])],
            38 => ["get", key],
            39 or 40 =>
            [
                Pick(["HSET", "HMSET"]), packed, Pick(Fields), Pick(Short),
                .. random.Next(2) == 0 ? [] : new[] { Pick(Fields), Pick(Short) },
            ],
            41 => random.Next(3) switch
            {
                0 => ["HSETNX", packed, Pick(Fields), Pick(Short)],
                1 => ["HINCRBY", packed, Pick(Fields), Pick(Numbers)],
                _ => ["HINCRBYFLOAT", packed, Pick(Fields), Pick(["1", "0.1", "-2.5", "x"])],
            },
            42 => [Pick(["HGET", "HEXISTS", "HDEL", "HMGET", "HSTRLEN"]), packed, Pick(Fields)],
            43 => [Pick(["HGETALL", "HKEYS", "HVALS", "HLEN", "LLEN", "TYPE", "GET", "STRLEN", "GETDEL", "TTL"]), packed],
            44 => ["RPUSH", packed, Pick(Short), Pick(Short)],
            45 or 46 => ["LRANGE", packed, Pick(Numbers), Pick(Numbers)],
            47 => [Pick(["DEL", "PERSIST", "EXISTS"]), packed],
            48 or 49 => [Pick(["RENAME", "RENAMENX"]), key, Key()],
            50 or 51 => ["COPY", key, Key(), .. Options("REPLACE", "REPLACE", "FOO")],
            52 => ["INCRBYFLOAT", key, Pick(["1", "0.5", "x"])],
            53 => ["MEMORY", "USAGE", "none", .. Options("SAMPLES", "5", "-1")],
            54 => ["OBJECT", Pick(["ENCODING", "REFCOUNT", "IDLETIME", "FREQ"]), "none"],
            55 => ["SET", "dated", "1", .. Options("PXAT", "PXAT", "KEEPTTL")],
            56 => [Pick(["EXPIREAT", "PEXPIREAT"]), "dated", Pick(FarDates), .. Options("GT", "LT")],
            57 => [Pick(["RENAME", "COPY"]), .. random.Next(2) == 0 ? ["dated", "moved"] : new[] { "moved", "dated" }],
            58 or 59 => [Pick(["EXPIRETIME", "PEXPIRETIME"]), Pick(["dated", "moved"])],
            60 => [Pick(["EXPIRE", "PEXPIRE"]), "none", Pick(FarDates)],
            < 70 => NextOnFloats(random),
            _ => NextOnBits(random),
        };

        string Key() => Pick(random.Next(8) == 0 ? Packed : Strings);

        string Pick(string[] from) => from[random.Next(from.Length)];

        string[] Options(params string[] names) =>
        [
            .. Enumerable.Range(0, random.Next(3)).Select(_ => Pick(names)).SelectMany(name => name switch
            {
                "EX" => ["EX", Pick([Seconds(), "0", "x"])],
                "PX" => ["PX", Pick([Seconds() + "000", "0"])],
                "PXAT" => ["PXAT", Pick(FarDates)],
                _ => new[] { name },
            }),
        ];
    }
}
