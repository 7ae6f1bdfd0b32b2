using System.Globalization;
using System.Text.RegularExpressions;

namespace Gache.Outside;

/// <summary>Compares the commands on streams with a real server.</summary>
public sealed partial class StreamComparisonTests
{
    /// <summary>These streams stay below one step of approximate trimming. The last key holds a string.</summary>
    private static readonly string[] Keys = ["events", "events", "events", "events", "jobs", "jobs", "missing", "text"];

    private static readonly string[] Groups = ["g", "g", "g", "g", "", "g2", new('m', 255), new('n', 256), new('o', 600)];
    private static readonly string[] Consumers = ["ann", "ann", "bob", "", new('c', 255), new('d', 700)];
    private static readonly string[] Counts = ["1", "1", "2", "3", "5", "20", "0", "-1", "x", "9223372036854775807"];

    private static readonly string[] OddIds =
    [
        "-", "+", "$", ">", "*", "0", "0-0", "0-1", "", "(", "x", "1-", "-1", "1-2-3", "1--1", "007-01", "+5", " 5", "5 ", "1-2-*", "0-*",
        "18446744073709551616", "1-18446744073709551616", "(-", "(+", "(0-0",
    ];

    private static readonly string[] Words =
        ["COUNT", "LIMIT", "MAXLEN", "MINID", "NOACK", "STREAMS", "GROUP", "FORCE", "IDLE", "FULL", "MKSTREAM", "~", "=", "1", "-1", "x"];

    private readonly Queue<string[]> planned = new([["SET", "text", "a"]]);
    private Random random = null!;
    private int milliseconds = 10;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(RedisComparison.OnDisk)]
    public Task Commands_on_streams_are_answered_as_a_real_server_does(int seed) => RedisComparison.RunAsync(seed, Next, Normalize);

    private static string Normalize(string[] command, string reply)
    {
        if (command[0] == "XPENDING") return IdleTime().Replace(reply, "$1");
        return command[0] == "XINFO" ? Date().Replace(UnequalField().Replace(reply, ""), "date") : reply;
    }

    [GeneratedRegex(@" :\d+( :-?\d+\])")]
    private static partial Regex IdleTime();

    /// <summary>Matches times, and the fields for what gache lacks: Redis's tree, <c>XADD … IDMP</c> and <c>XNACK</c>.</summary>
    [GeneratedRegex(@" ""((radix|idmp|pids|iids|nacked)-[a-z-]+|idle|inactive|seen-time|active-time)"" :\d+")]
    private static partial Regex UnequalField();

    [GeneratedRegex(@":\d{13}\b")]
    private static partial Regex Date();

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    private string[] Next(Random given)
    {
        random = given;
        if (planned.Count == 0) Plan(Pick(Keys), Pick(Groups), Pick(Consumers));
        return planned.Dequeue();
    }

    private void Plan(string key, string group, string consumer)
    {
        string[] command = random.Next(10) switch
        {
            < 4 => OnEntries(key),
            < 6 => OnGroups(key, group, consumer),
            < 9 => OnPending(key, group, consumer),
            _ => random.Next(4) == 0 ? OnLongStream() : Describing(key, group),
        };

        bool isSpoilt = random.Next(12) == 0 && command.Length > 3 && command[0] != "XREADGROUP" && command[1] != "long";
        planned.Enqueue(!isSpoilt ? command : random.Next(2) == 0 ? command[..^1] : [.. command, Pick(Words), .. Maybe(2, Pick(Words))]);
        if (command[0] == "XADD" && key != "text" && random.Next(30) == 0) planned.Enqueue(["XTRIM", key, "MAXLEN", "30"]);
        if (key == "missing" || (key != "text" && random.Next(250) == 0)) planned.Enqueue(["DEL", key]);
    }

    private string[] OnEntries(string key) => random.Next(16) switch
    {
        < 8 => ["XADD", key, .. Maybe(8, "NOMKSTREAM"), .. Maybe(8, Trimming()), NewId(), .. Fields()],
        8 => ["XLEN", key],
        9 => ["XRANGE", key, Bound("-"), Bound("+"), .. Maybe(2, "COUNT", Pick(Counts))],
        10 => ["XREVRANGE", key, Bound("+"), Bound("-"), .. Maybe(2, "COUNT", Pick(Counts))],
        11 => ["XDEL", key, .. Ids()],
        12 => ["XTRIM", key, .. Trimming()],
        13 =>
        [
            "XSETID", key, Pick(Text(++milliseconds), Id()), .. Maybe(3, "ENTRIESADDED", Pick("0", "-1", "x", "500")),
            .. Maybe(3, "MAXDELETEDID", Pick(Id(), Text(milliseconds + 5))),
        ],
        14 => ["XREAD", .. Maybe(2, "COUNT", Pick(Counts)), .. Maybe(20, "BLOCK", Pick("-1", "x")), "STREAMS", key, Id()],
        _ => ["XREAD", .. Maybe(2, "COUNT", Pick(Counts)), "STREAMS", key, Pick(Keys), Pick(Id(), "$", "+"), Id()],
    };

    private string[] OnGroups(string key, string group, string consumer) => random.Next(14) switch
    {
        < 3 => ["XGROUP", "CREATE", key, group, Pick("0", "$", Id()), .. Maybe(2, "MKSTREAM"), .. Maybe(5, "ENTRIESREAD", Small())],
        3 => ["XGROUP", "SETID", key, group, Pick("0", "$", Id()), .. Maybe(4, "ENTRIESREAD", Small())],
        4 => ["XGROUP", Pick("DESTROY", "NONE"), key, group],
        5 => ["XGROUP", Pick("CREATECONSUMER", "DELCONSUMER"), key, group, consumer],
        6 => ["XREADGROUP", "GROUP", group, consumer, "COUNT", Pick(Counts), "STREAMS", key, Pick(Keys), Pick(">", "0"), ">"],
        _ =>
        [
            "XREADGROUP", "GROUP", group, consumer, .. Maybe(2, "COUNT", Pick(Counts)), .. Maybe(6, "NOACK"), "STREAMS", key,
            Pick(">", ">", ">", "0", Id()),
        ],
    };

    private string[] OnPending(string key, string group, string consumer) => random.Next(6) switch
    {
        0 => ["XACK", key, group, .. Ids()],
        1 => ["XPENDING", key, group],
        2 => ["XPENDING", key, group, .. Maybe(3, "IDLE", Idle()), Bound("-"), Bound("+"), Pick(Counts), .. Maybe(2, consumer)],
        3 =>
        [
            "XCLAIM", key, group, consumer, Idle(), .. Ids(), .. Maybe(4, "IDLE", Pick("9000000", "-5", "x")),
            .. Maybe(6, "TIME", Pick("5000", "-1", "x")), .. Maybe(4, "RETRYCOUNT", Small()), .. Maybe(3, "FORCE"),
            .. Maybe(3, "JUSTID"), .. Maybe(8, "LASTID", Id()),
        ],
        4 => ["XAUTOCLAIM", key, group, consumer, Idle(), Bound("-"), .. Maybe(2, "COUNT", Pick(Counts)), .. Maybe(3, "JUSTID")],
        _ => Describing(key, group),
    };

    private string[] Describing(string key, string group) => random.Next(5) switch
    {
        0 => ["XINFO", "STREAM", key],
        1 => ["XINFO", "STREAM", key, "FULL", .. Maybe(2, "COUNT", Pick(Counts))],
        2 => ["XINFO", "CONSUMERS", key, group],
        _ => ["XINFO", "GROUPS", key],
    };

    /// <summary>Trims a stream whose entries Redis keeps in full nodes of 100, as long as nothing is deleted exactly.</summary>
    private string[] OnLongStream()
    {
        for (int i = random.Next(40); i > 0; i--) planned.Enqueue(["XADD", "long", "1-*", "a", "b"]);
        return ["XTRIM", "long", "MAXLEN", "~", Pick("150", "200", "299"), .. Maybe(2, "LIMIT", Pick("0", "1", "99", "100", "150"))];
    }

    private string[] Trimming() =>
    [
        .. random.Next(2) == 0
            ? (string[])["MAXLEN", .. Maybe(3, Pick("~", "=")), Pick("0", "3", "10", "20", "20", "-1", "x")]
            : ["MINID", .. Maybe(3, Pick("~", "=")), Id()],
        .. Maybe(6, "LIMIT", Pick("0", "100", "-1", "x")),
    ];

    private string[] Fields() =>
        [.. Enumerable.Range(0, 2 * random.Next(1, 3)).Select(_ => Pick("a", "b", "", "7", "-1", new string('v', random.Next(8) * 19)))];

    private string NewId() => random.Next(10) switch
    {
        0 => Id() is var id && id != "*" ? id : "0",
        < 4 => $"{milliseconds}-*",
        4 => $"{++milliseconds}-{ulong.MaxValue}",
        _ => Text(++milliseconds) + Pick("", "-0", "-1", "-*"),
    };

    private string Id() => random.Next(15) == 0 ? Pick(OddIds) : Text(Math.Max(0, milliseconds - random.Next(25))) + Pick("", "-0", "-1");

    private string[] Ids() => [.. Enumerable.Range(0, random.Next(1, 7)).Select(_ => Id())];

    private string Bound(string edge) => Pick(edge, edge, Id(), Id(), "(" + Id());

    private string Small() => Pick(Counts[..^1]);

    private string Idle() => Pick("0", "0", "0", "-1", "3600000", "3600000", "x");

    private string[] Maybe(int oneIn, params string[] words) => random.Next(oneIn) == 0 ? words : [];

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];
}
