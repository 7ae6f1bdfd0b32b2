using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.EndToEnd.Scenarios;

namespace Gache.Outside.Users;

/// <summary>P13: random rules and commands go to a follower of two shards, and to Redis 8.</summary>
/// <remarks><c>GACHE_ACL_CASES</c> sets the number of cases, and <c>GACHE_FIRST_SEED</c> the seed.</remarks>
public sealed partial class AclComparisonTests
{
    private const int CasesOfUser = 50;

    private static readonly string[] Names = ["a", "a1", "ab1", "b1", "c*"];
    private static readonly string[] Patterns =
    [
        "a*", "a*", "ab*", "b*", "a{a}", "a1{b}", "c\\**", "a", "*",
        "*{a}", "*1*", "?{b}", "a?{*}", "[ab]*", "[^a]*", "[a-b]1{?}", "*\\**", "a*1*}", "[b-a]*[ab]?", "*[", "**",
    ];

    /// <summary>The commands that docs/users.md lists, because they need more in gache.</summary>
    private static readonly string[] Stricter = ["FLUSHDB", "FUNCTION", "PUBSUB"];

    private static readonly string[] Commands =
    [
        .. RedisExamples.All.SelectMany(RedisExamples.CommandsOf).Distinct().Where(static line => !LeftOut().IsMatch(line)),
        "BLPOP @l @o 0.001", "BRPOP @l 0.001", "BLMOVE @l @o LEFT LEFT 0.001", "BRPOPLPUSH @l @o 0.001", "BLMPOP 0.001 1 @l LEFT",
        "BZPOPMIN @z 0.001", "BZPOPMAX @z 0.001", "BZMPOP 0.001 1 @z MAX", "XREADGROUP GROUP g d STREAMS @x >", "SET @s 1 GET",
        "SET @s 1 IFEQ 1", "SORT @l BY a*", "SORT @l GET #", "SORT_RO @l BY nosort", "BITFIELD @s GET u8 0", "BITFIELD @s SET u8 0 1",
        "ZADD @z INCR 1 a", "GEORADIUS @z 0 0 1 km", "GEORADIUSBYMEMBER @z a 1 km STOREDIST @o", "XINFO STREAM @x", "XGROUP DESTROY @x g",
        "PSUBSCRIBE a*", "PSUBSCRIBE ab*", "ACL USERS", "ACL CAT", "ACL LOG 0", "ACL SETUSER other", "CONFIG SET timeout 0", "DELEX @s",
        "SLOWLOG RESET", "CLIENT KILL ID 999999", "CLIENT ID", "SCRIPT KILL", "FUNCTION LIST", "FUNCTION FLUSH", "CONFIG RESETSTAT",
        "PSUBSCRIBE *1*", "PSUBSCRIBE [ab]*",
    ];

    private readonly Random random = new(Number("GACHE_FIRST_SEED", 1));

    [Fact]
    public async Task Gache_allows_nothing_that_Redis_refuses_and_Redis_loads_its_list()
    {
        await using Shard shard = Shard.NotStarted(1);
        Node follower = await StartTwoShardsAsync(shard);
        await using RealRedis server = RealRedis.ForComparison(shard.Folder.Path, "--hz", "500");
        using RespClient redis = await server.ConnectAsync(), gache = await RespClient.OpenAsync(follower.Port);
        string[] known = TextsOf(await redis.AskLineAsync("COMMAND LIST")), categories = TextsOf(await redis.AskLineAsync("ACL CAT"));
        string[] commands = [.. Commands.Where(line => known.Contains(line.Split(' ')[0].ToLowerInvariant()))];
        SortedDictionary<string, int> counts = [];
        List<string> wrong = [];
        for (int done = 0; done < Number("GACHE_ACL_CASES", 1_000); done += CasesOfUser)
        {
            string[] lines = random.GetItems(commands, CasesOfUser);
            string[] named = [.. known.Where(name => lines.Any(line => IsNameOf(name, line))).Order(StringComparer.Ordinal)];
            string rules = DrawRules(named, categories), set = $"ACL SETUSER u reset on >p {rules}";
            Assert.Equal(["OK", "OK"], await gache.AskLinesAsync("AUTH root", set));
            string listed = TextsOf(await gache.AskLineAsync("ACL LIST"))[^1]["user u ".Length..];
            Assert.Equal(["OK", "OK"], await redis.AskLinesAsync(set, $"ACL SETUSER back reset {listed}"));
            string[][] cases = [.. lines.Select(DrawCase)];
            (string[] ours, string[] theirs) = (await PlayAsync(gache, "u", cases), await PlayAsync(redis, "u", cases));
            string[] back = await PlayAsync(redis, "back", cases);
            for (int i = 0; i < cases.Length; i++)
            {
                string? kind = KindOf(lines[i].Split(' ')[0], rules, ours[i], theirs[i]);
                if (kind is null || (Denied().IsMatch(theirs[i]) && !Denied().IsMatch(back[i])))
                    wrong.Add($"{string.Join(" | ", cases[i])} with {rules}: gache {ours[i]}, Redis {theirs[i]}, reloaded {back[i]}");
                else counts[kind] = counts.GetValueOrDefault(kind) + 1;
            }
        }

        TestContext.Current.SendDiagnosticMessage(string.Join('\n', counts));
        Assert.True(wrong.Count == 0, $"{wrong.Count} cases differ:\n{string.Join('\n', wrong.Take(60))}");
        Assert.All(["both allow", "both refuse"], kind => Assert.True(counts[kind] > counts.Values.Sum() / 5, kind));
    }

    /// <summary>Names the outcome of a case. Returns null for a difference that the manual does not list.</summary>
    private static string? KindOf(string command, string rules, string ours, string theirs)
    {
        if (NotRun().IsMatch(ours) || NotRun().IsMatch(theirs)) return "not possible in this place";
        if (Denied().IsMatch(theirs)) return Denied().IsMatch(ours) ? "both refuse" : null;
        if (!Denied().IsMatch(ours)) return "both allow";
        bool isOneWay = rules.Contains('%', StringComparison.Ordinal) && ours.Contains("access a key", StringComparison.Ordinal);
        return Stricter.Contains(command) ? $"only gache refuses {command}" : isOneWay ? $"only gache refuses {command} with %" : null;
    }

    private static async Task<Node> StartTwoShardsAsync(Shard owner)
    {
        int seed = Ports.Free();
        string[] members = ["--cluster-members", $"127.0.0.1:{seed}"];
        Node first = Start("first", null, seed, ["--cluster-slot", "0-8191"]);
        Node second = Start("second", null, Ports.Free(), [.. members, "--cluster-slot", "8192-16383"]);
        Node follower = Start("follower", first.Api, Ports.Free(), members);
        foreach (Node node in (Node[])[first, second, follower]) await node.ReadyAsync(query: "?scope=cluster");
        return follower;

        Node Start(string name, string? join, int port, string[] more)
        {
            string[] options =
                [.. Shard.Steady, "--requirepass", "root", "--redis-mode", "standalone", "--cluster-port", $"{port}", .. more];
            Node node = owner.Add(new Node(name, owner.Folder[name], join, options) { Password = "root" });
            node.Start();
            return node;
        }
    }

    /// <summary>Returns the errors of each case. Everybody may send RESET, so it marks their ends.</summary>
    private static async Task<string[]> PlayAsync(RespClient client, string user, string[][] cases)
    {
        IEnumerable<string> lines = cases.SelectMany(one => one.Prepend($"AUTH {user} p").Append("RESET"));
        await client.SendAllAsync([.. lines.Select(static line => RespClient.Encode(line.Split(' ')))]);
        string[] errors = new string[cases.Length];
        for (int i = 0; i < cases.Length; i++)
        {
            Assert.Equal("OK", await client.ReadAsync());
            errors[i] = "";
            while (await client.ReadAsync() is var reply and not "RESET")
                if (reply is ['-', ..] or ['[', '-', ..]) errors[i] += reply;
        }

        return errors;
    }

    private static bool IsNameOf(string name, string line) =>
        $"{line} ".StartsWith($"{name.Replace('|', ' ')} ", StringComparison.OrdinalIgnoreCase);

    private static string[] TextsOf(string array) => array[2..^2].Split("\" \"");

    private static int Number(string variable, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), out int number) ? number : otherwise;

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string DrawRules(string[] commands, string[] categories)
    {
        string[] marks = random.Next(2) == 0 ? ["~"] : ["~", "%R~", "%W~", "%W~", "%R~", "%RW~"];
        List<string> rules = [Pick("+@all", "+@all", "allcommands", "+@read +@write +@scripting +@transaction", "+@fast")];
        for (int left = random.Next(8); left > 0; left--) rules.Add(Pick("+", "-") + Pick(Pick(commands), $"@{Pick(categories)}"));
        rules.AddRange(Some(6).Select(pattern => Pick(marks) + pattern));
        rules.AddRange(Some(3).Select(static pattern => $"&{pattern}"));
        return string.Join(' ', rules);

        // No pattern may follow the one for all names.
        string[] Some(int most) => random.GetItems(Patterns, random.Next(1, most)) is var drawn && drawn.Contains("*")
            ? [.. drawn.Where(static one => one != "*"), "*"]
            : drawn;
    }

    private string[] DrawCase(string example)
    {
        string tag = Pick("{a}", "{b}"), line = Placeholder().Replace(example, _ => Pick(Names) + tag);
        bool isAlone = line.Contains("SUBSCRIBE", StringComparison.Ordinal);
        return (isAlone ? 0 : random.Next(4)) switch
        {
            2 => ["MULTI", line, "EXEC"],
            3 => [$"EVAL return(redis.call(unpack(ARGV))) 1 a{tag} {line}"],
            _ => [line],
        };
    }

    [GeneratedRegex("@[a-z]+")]
    private static partial Regex Placeholder();

    [GeneratedRegex("^(B[LRZ]|QUIT|RESET|HELLO|MULTI|EXEC|DISCARD|WAIT|FUNCTION LOAD|REPLCONF|JSON|FT)|BLOCK")]
    private static partial Regex LeftOut();

    [GeneratedRegex("NOPERM|ACL failure|executing the script can't|insufficient ACL")]
    private static partial Regex Denied();

    [GeneratedRegex("not allowed from script|Unknown Redis command|not supported inside MULTI")]
    private static partial Regex NotRun();
}
