using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.EndToEnd.Scenarios;
using Gache.Simulation.Redis;

namespace Gache.EndToEnd.Replies;

/// <summary>Sends a node the examples of all Redis commands, and wrong forms of each.</summary>
internal static partial class RedisRequests
{
    private const string Script = "return(redis.call('GET',KEYS[1]))";

    private const string Articles = "HSET @a1 t lamp\tred n 3 g a,b | HSET @a2 t lamp\tlamp\tblue\tshade n 1 g b | HSET @a3 t sofa n 2 g c"
        + " | FT.CREATE @i PREFIX 1 @a SCHEMA t TEXT n NUMERIC SORTABLE g TAG";

    private const string Events = """JSON.SET @d1 $ {"$type":"Refund","sum":19,"tags":["a","b"]} | JSON.SET @d2 $ {"kind":"x","sum":49}"""
        + " | FT.CREATE @i ON JSON PREFIX 1 @d SCHEMA $type AS type TAG $kind AS kind TAG $.sum AS sum NUMERIC $.tags[*] AS tag TAG";

    /// <summary>Searches with results, each after the commands that prepare it. Keys and fields begin with @, so fields have two.</summary>
    private static readonly (string Preparation, string[] Commands)[] Searches =
    [
        (Articles,
        [
            "FT.SEARCH @i lamp WITHSCORES", "FT.SEARCH @i lamp|sofa WITHSCORES NOCONTENT SCORER BM25", "FT.SEARCH @i -red SORTBY n DESC",
            "FT.SEARCH @i lam* WITHSCORES SCORER TFIDF RETURN 1 n", "FT.SEARCH @i @@g:{$g} PARAMS 2 g b LIMIT 1 5 DIALECT 2",
            "FT.SEARCH @i %lump% HIGHLIGHT FIELDS 1 t", "FT.AGGREGATE @i * GROUPBY 1 @@g REDUCE SUM 1 @@n AS sum SORTBY 2 @@sum DESC",
            "FT.AGGREGATE @i lamp SCORER BM25 ADDSCORES LOAD 1 @@n SORTBY 1 @@n", "FT.AGGREGATE @i * APPLY @@n*2 AS m FILTER @@m>2",
            "FT.TAGVALS @i g", "~FT.INFO @i", "FT.ALTER @i SCHEMA ADD u TEXT", "FT.ALIASLIST @i", "FT.DROPINDEX @i DD",
        ]),
        (Events,
        [
            "FT.SEARCH @i @@type:{Refund}", "FT.SEARCH @i @@kind:{x} RETURN 2 $kind $.sum", "FT.SEARCH @i @@tag:{b} RETURN 2 $type tag",
            "FT.AGGREGATE @i * LOAD 2 $type $.sum SORTBY 1 @@sum", "FT.SEARCH @i @@sum>20 RETURN 1 sum DIALECT 3",
        ]),
    ];

    /// <summary>Commands whose replies differ between two nodes, although their examples are the same at one node.</summary>
    private static readonly string[] OfOneNode = ["LASTSAVE", "COMMAND COUNT", "MEMORY USAGE", "JSON.DEBUG", "HRANDFIELD", "ZRANDMEMBER"];

    /// <summary>Returns the requests with their replies. All nodes get the same requests in the same order.</summary>
    public static async Task<List<Exchange>> SendAllAsync(Node node)
    {
        using RespClient admin = await RespClient.OpenAsync(node.Port);
        string sha = (await admin.AskAsync("SCRIPT", "LOAD", Script)).Trim('"');
        await admin.AskLineAsync(RedisExamples.LoadLibrary);
        List<Exchange> exchanges = [];
        foreach (Example example in Examples().SelectMany(FormsOf))
        {
            string tag = $"{{{exchanges.Count}}}";
            string[] lines = [.. example.Preparation, .. example.Commands, .. example.CleanUp];
            string[] replies = await AskAsync(node, lines.Select(line => Fill(line.Replace("@sha", sha, StringComparison.Ordinal), tag)));
            IEnumerable<string> shown = replies.Skip(example.Preparation.Length).SkipLast(example.CleanUp.Length + 1)
                .Select(reply => example.Varies && reply is not ['-', ..] ? "(value)" : reply.Replace(tag, "@", StringComparison.Ordinal));
            exchanges.Add(new Exchange($"{string.Join(" | ", example.Commands)}{example.Note}", string.Join(" | ", shown)));
        }

        return exchanges;
    }

    private static IEnumerable<Example> Examples()
    {
        foreach (string text in RedisExamples.All.Union(FixedSamples.All).Append("MEMORY STATS"))
        {
            IEnumerable<string> keys = Key().Matches(text).Select(static key => key.Value).Distinct();
            string[] fillings = [.. keys.SelectMany(static key => RedisExamples.Fillings.GetValueOrDefault(key, []))];
            yield return Example.Of(text, fillings);
        }

        foreach ((string preparation, string[] commands) in Searches)
            foreach (string text in commands) yield return Example.Of(text, RedisExamples.CommandsOf(preparation));
    }

    /// <summary>Returns an example in both protocols, without its data, and with one mistake in each of its commands and places.</summary>
    private static IEnumerable<Example> FormsOf(Example right)
    {
        yield return right;
        yield return right with { Preparation = [.. right.Preparation, "HELLO 3"], Note = " (RESP3)" };
        if (right.Preparation.Length > 0) yield return right with { Preparation = [], Note = " (without data)" };
        foreach ((int number, string line) in right.Commands.Index())
        {
            (string[] before, string[] after) = (right.Commands[..number], right.Commands[(number + 1)..]);
            foreach (string[] wrong in MistakesOf(line.Split(' ')))
                yield return right with { Commands = [.. before, string.Join(' ', wrong), .. after] };
        }

        if (Key().Matches(right.Commands[0]) is [var first, ..])
        {
            string[] otherType = [$"DEL {first}", first.Value is "@h" ? "SET @h 1" : $"HSET {first} f 1"];
            yield return right with { Preparation = [.. right.Preparation, .. otherType], Note = " (another type)" };
        }
    }

    private static IEnumerable<string[]> MistakesOf(string[] arguments)
    {
        yield return [.. arguments, "@wrong"];
        if (arguments.Length > 1) yield return arguments[..^1];
        for (int i = 1; i < arguments.Length; i++)
        {
            if (arguments[i].StartsWith('@') && Key().IsMatch(arguments[i])) continue; // any text is a key
            foreach (string wrong in (string[])["@wrong", "-1", ""]) yield return [.. arguments[..i], wrong, .. arguments[(i + 1)..]];
        }
    }

    private static string[] Fill(string line, string tag) => Marks().Replace(line, mark => mark.Length == 2 ? "@" : tag).Split(' ');

    /// <summary>A wrong command may change the number of replies. So each pipeline has its own connection, and ends with QUIT.</summary>
    private static async Task<string[]> AskAsync(Node node, IEnumerable<string[]> commands)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        await client.SendAllAsync([.. commands.Append(["QUIT"]).Select(RespClient.Encode)]);
        List<string> replies = [];
        try
        {
            while (true) replies.Add(await client.ReadAsync());
        }
        catch (IOException)
        {
            return [.. replies];
        }
    }

    [GeneratedRegex(@"(?<!@)@[a-z]\b")]
    private static partial Regex Key();

    [GeneratedRegex("@@?")]
    private static partial Regex Marks();

    /// <summary>Matches a timeout of 0. Without its data or a replica, such a command would wait for ever.</summary>
    [GeneratedRegex(@"(?<=^B[LRZ].* )0\b(?!\.)")]
    private static partial Regex NoSeconds();

    [GeneratedRegex(@"(?<=BLOCK |^WAIT.* )0\b")]
    private static partial Regex NoMilliseconds();

    /// <param name="Preparation">The commands whose replies do not count.</param>
    /// <param name="Commands">The commands whose replies count.</param>
    /// <param name="Varies">True if only errors are the same in each run.</param>
    private sealed record Example(string[] Preparation, string[] Commands, bool Varies)
    {
        public string Note { get; init; } = "";

        /// <summary>Drops the indexes, so that their number stays below its limit.</summary>
        public string[] CleanUp => Commands[0].StartsWith("FT.", StringComparison.Ordinal) ? ["FT.DROPINDEX @i", "FT.DROPINDEX @o"] : [];

        public static Example Of(string text, string[] preparation) => new(
            preparation,
            [.. RedisExamples.CommandsOf(text).Select(static line => NoMilliseconds().Replace(NoSeconds().Replace(line, "0.002"), "1"))],
            text[0] == '~' || Array.Exists(OfOneNode, name => text.StartsWith(name, StringComparison.Ordinal)));
    }
}
