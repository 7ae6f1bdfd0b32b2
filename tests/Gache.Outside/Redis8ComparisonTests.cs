using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Compares the commands and options that Redis has added since version 8.0.</summary>
public sealed partial class Redis8ComparisonTests
{
    private const string Integers = "0|1|1|2|-3|7|20|-20|9223372036854775807|-9223372036854775808|x";
    private const string Floats = "0.1|-2.5|3|1e3|-1e30|1e4932|-1e4932|inf|-inf|nan";
    private const string Modes = "|KEEPREF|delref|DELREF|ACKED|ACKED";
    private const string Digests = "575a0b1c44d8843f|575A0B1C44D8843F|0000000000000000";
    private const string Expiries = "|||PERSIST|EXAT 4000000000|PXAT 4000000000123|EXAT 4000000001 ENX|ENX|EX 0|PX x|EXAT 1";

    private readonly Queue<string> planned = new(["SADD set a b"]);
    private Random random = null!;
    private int lastId;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Strings_and_sorted_sets_are_answered_as_Redis_8_does(int seed) => CompareAsync(seed, OnValues);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Streams_are_answered_as_Redis_8_does(int seed) => CompareAsync(seed, OnStreams);

    /// <summary>The order of claimed entries follows the milliseconds of their deliveries, which differ between the servers.</summary>
    private static string Normalize(string[] command, string reply) => command[0] switch
    {
        "XPENDING" => IdleTime().Replace(reply, "$1"),
        "XREADGROUP" => string.Concat(IdleTime().Replace(reply, "$1").Split(' ', '[', ']').Order(StringComparer.Ordinal)),
        "XINFO" => UnequalField().Replace(reply, ""),
        _ => reply,
    };

    [GeneratedRegex(@" :\d+( :\d+\])")]
    private static partial Regex IdleTime();

    [GeneratedRegex(@" ""(radix|idmp|pids|iids)-[a-z-]+"" :\d+")]
    private static partial Regex UnequalField();

    private Task CompareAsync(int seed, Func<string> draw)
    {
        return RedisComparison.RunAsync(seed, Next, Normalize);

        string[] Next(Random given)
        {
            random = given;
            return (planned.TryDequeue(out string? line) ? line : draw()).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        }
    }

    private string OnValues() => random.Next(16) switch
    {
        < 3 => Varied($"INCREX {Key()} {Maybe("BYINT", Integers)} {Bounds(Integers)} {Pick(Expiries)}"),
        3 => Varied($"INCREX {Key()} {Pick(Expiries)} {Bounds(Floats)} BYFLOAT {Pick(Floats)}"),
        4 => Varied($"SET {Key()} {Pick("b|1|inf")} {Pick("IFEQ|ifne")} {Pick("b|1")} {Pick("||GET|KEEPTTL|IFNE 1")}"),
        5 => Varied($"SET {Key()} {Pick("b|1")} {Pick("||GET|XX|EXAT 4000000000")} {Pick("IFDEQ|IFDNE")} {Pick(Digests)}"),
        6 => $"{Pick("SET a b|DELEX a")} {Pick("IFDEQ|IFDNE")} {Pick($"{Digests}|short")}",
        7 => $"DEL {Pick("a|b|c|p|q|y|z")}",
        8 or 9 => $"{Pick("GET|PEXPIRETIME")} {Pick("a|b|c|p|q|r")}",
        10 => $"BITFIELD {Pick("p|q|r")} SET u31 {random.Next(200)} {random.Next()}",
        11 or 12 => Varied($"BITOP {Pick("DIFF|diff1|ANDOR|ONE")} {Pick("p|q|r")} {Several("p|p|q|q|r|r|none|set", random.Next(1, 5))}"),
        13 => $"ZADD {Pick("y|z")} {Pick("0|2.5|inf|-7")} {Pick("a|b|c")}",
        _ => $"{Pick("ZUNION|ZINTER|ZUNIONSTORE z|ZINTERSTORE z|ZDIFF")} 2 {Several("y|z|set", 2)} "
            + $"{Maybe("WEIGHTS", "2 3|0 -1.5|inf -inf")} AGGREGATE COUNT {Pick("|WITHSCORES")}",
    };

    private string OnStreams()
    {
        (string key, string group, int count) = (Pick("x|x|x|x|x|x|x|x|none|set"), Pick("g|g|h"), random.Next(1, 4));
        string ids = string.Join(' ', Enumerable.Range(0, count).Select(_ => Id()));
        string list = $"IDS {(random.Next(15) == 0 ? Pick("0|1|4|x") : count)} {ids}";
        string trim = $"{Pick($"MAXLEN {Pick("|=|~")} {random.Next(12)}|MINID {Pick("|=|~")} {Id()}")} {Pick(Modes)}";
        if (lastId == 90) // trimming depends on Redis's nodes of 100 entries
        {
            lastId = 0;
            return "DEL x";
        }

        return random.Next(20) switch
        {
            < 6 => $"XADD x {(random.Next(6) == 0 ? trim : "")} {++lastId} a b",
            6 => Varied($"XTRIM {key} {trim}"),
            7 => Varied($"XDELEX {key} {Pick(Modes)} {list} {Pick("|||||ACKED")}"),
            < 11 => Varied($"XACKDEL {key} {group} {Pick(Modes)} {list}"),
            11 => $"XGROUP {Pick($"CREATE x {group} 0|CREATE x {group} $|DELCONSUMER x {group} ann|DESTROY x h")}",
            < 14 => $"XREADGROUP GROUP {group} ann COUNT 4 {Pick("||NOACK")} CLAIM 3600000 STREAMS {key} >",
            14 => $"XREADGROUP GROUP {group} bob {Pick("||NOACK")} CLAIM {Pick("0|0|0|-1|x")} STREAMS {key} {Pick(">|>|0")}",
            15 => $"XACK x {group} {ids}",
            16 => "XRANGE x - +",
            17 => "XINFO STREAM x",
            _ => $"XPENDING x {group} - + 100",
        };
    }

    /// <summary>Now and then gives a command a further argument, or puts it into a script.</summary>
    private string Varied(string line) => random.Next(12) switch
    {
        0 => $"{line} {Pick("x|IDS|SATURATE|BYINT|PERSIST|DELREF")}",
        1 => $"EVAL local\tr=redis.pcall(unpack(ARGV))return(type(r)=='table'and(r.err)or(cjson.encode(r))) 0 {line}",
        _ => line,
    };

    private string Bounds(string numbers) => $"{Maybe("LBOUND", numbers)} {Maybe("UBOUND", numbers)} {Pick("|SATURATE")}";

    private string Key() => Pick("a|a|b|b|c|c|set");

    private string Id() => random.Next(40) == 0 ? Pick("x|+|1-*") : $"{Math.Max(0, lastId + 1 - random.Next(12))}";

    private string Several(string choices, int count) => string.Join(' ', Enumerable.Range(0, count).Select(_ => Pick(choices)));

    private string Maybe(string option, string values) => random.Next(2) == 0 ? $"{option} {Pick(values)}" : "";

    private string Pick(string choices) => random.GetItems(choices.Split('|'), 1)[0];
}
