using System.Collections.Concurrent;
using System.Text;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Transfer;

/// <summary>Search indexes are recreated from a server. Where they are left out, the user is told.</summary>
public sealed class IndexImportTests
{
    private const string End = "\u00ff\0\0\0\0\0\0\0\0";
    private const string NotFromFile = "search indexes, which are not imported";

    /// <summary>The beginning of a file with the state of the module type <c>ft_index0</c>, up to its number of indexes.</summary>
    private const string ModuleState = "REDIS0009\u00f7\u0081\u007e\u00df\u00e2\u009d\u00d7\u00b1\u00d0\u0017\u0002\u0001\u0002";

    private const string WithAlias = ModuleState + "\u0001\u0005\u0002i\0\u0005\u0002f\0\u0005\u0004old\0\0" + End;

    [Fact]
    public async Task Indexes_and_aliases_come_from_another_gache_and_are_compared_replaced_and_mirrored()
    {
        await using TransferRig source = await TransferRig.StartRealAsync(), target = await TransferRig.StartRealAsync();
        string[] writes =
        [
            "FT.CREATE h\u00ff PREFIX 2 a: b: STOPWORDS 1 tea SCHEMA t TEXT NOSTEM SORTABLE g AS tag TAG SEPARATOR ; CASESENSITIVE",
            "FT.CREATE j ON JSON STOPWORDS 0 SCHEMA $.g AS g TAG $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
            "FT.ALIASADD shop h\u00ff", "HMSET b:1 t the g X;y", "HMSET a:1 t the g x", "HMSET c:1 t the g X",
            """JSON.SET d $ {"g":"a,b","v":[1,2]}""",
        ];
        Assert.All(await source.Client.AskLinesAsync(writes), static reply => Assert.Equal("OK", reply));
        string from = $"redis://127.0.0.1:{source.Port}/0";

        await ImportAsync(target, 0, "\"j\" would be created", from, "--dry-run");
        await ImportAsync(target, 0, "not copied, because --prefix", from, "--prefix", "a");
        await ImportAsync(target, 1, "\"j\" is missing", from, "--verify");
        await ImportAsync(target, 0, "\"shop\" is created", from);
        await ImportAsync(target, 0, "", from, "--verify");
        Assert.Equal("[:1 \"b:1\"]", await target.Client.AskAsync("FT.SEARCH", "shop", "@t:the @tag:{X}", "NOCONTENT"));
        Assert.Equal("[:1 \"d\"]", await target.Client.AskLineAsync(@"FT.SEARCH j @g:{a\,b} NOCONTENT"));

        await target.Client.AskLinesAsync("FT.ALTER j SCHEMA ADD $.n NUMERIC", "FT.ALIASUPDATE shop j", "FT.CREATE own SCHEMA f TAG");
        await ImportAsync(target, 1, "\"j\" has another definition", from);
        await ImportAsync(target, 0, "\"shop\" is created", from, "--overwrite");
        await ImportAsync(target, 1, "\"own\" is only in the target", from, "--mirror", "--verify");
        await ImportAsync(target, 0, "\"own\" is removed", from, "--mirror", "--yes");
        await ImportAsync(target, 0, "", from, "--mirror", "--verify");
    }

    [Fact]
    public async Task An_import_from_Redis_names_what_it_cannot_recreate_and_outlives_a_lost_reply()
    {
        await using TransferRig rig = await TransferRig.StartRealAsync();
        using var proxy = new ReplyLosingProxy(rig.Port, "FT.CREATE");
        var indexes = new ScriptedIndexes { ["i"] = "TEXT SORTABLE NOSTEM", ["s"] = "GEOSHAPE coord_system FLAT", ["v"] = "VECTOR" };
        using var redis = new ScriptedRedis { Replace = line => line == "FT.SYNDUMP i" ? Words("cup 1") : indexes.ReplyTo(line) };
        string from = $"redis://127.0.0.1:{redis.Port}";

        await ImportAsync(rig, 1, "GEOSHAPE", from, "--dry-run");
        TransferResult result = await TransferRig.RunAsync([], "import", from, "--at", proxy.Address);

        Assert.Equal((1, ":2"), (result.ExitCode, await rig.Client.AskLineAsync("DBSIZE")));
        string[] messages = ["\"i\" is created", "\"s\" cannot be created", "\"v\" cannot be read", "synonyms", "cannot list the aliases"];
        Assert.All(messages, message => Assert.Contains(message, result.Errors, StringComparison.Ordinal));
        Assert.Contains("NOSTEM", await rig.Client.AskLineAsync("FT.INFO i"), StringComparison.Ordinal);
        Assert.Empty(proxy.UnusedMarks);
    }

    [Fact]
    public async Task A_live_import_finds_aliases_follows_changes_and_finishes_only_with_all_indexes()
    {
        await using TransferRig rig = await TransferRig.StartRealAsync();
        var indexes = new ScriptedIndexes { ["i"] = "NUMERIC", ["gone"] = "GEO", ["old"] = "@i", ["s"] = "GEOSHAPE coord_system FLAT" };
        string first = Encode("HSET h f 1");
        string second = Encode("FT._DROPINDEXIFX gone _FORCEKEEPDOCS", "FT._CREATEIFNX n SCHEMA f TAG", "_FT._ALIASADDIFNX new n");
        string? next = null;
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{first.Length + second.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => Interlocked.Exchange(ref next, null)?[..^2] ?? ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", ..] => $"+FULLRESYNC id 0\r\n${WithAlias.Length}\r\n{WithAlias}{first[..^2]}",
            _ => indexes.ReplyTo(line),
        };

        Task following = ImportAsync(rig, 0, "\"gone\" is removed", $"redis://127.0.0.1:{redis.Port}", "--follow");
        while (!following.IsCompleted && await rig.Client.AskLineAsync("EXISTS h") != ":1")
            await Task.Delay(10, TestContext.Current.CancellationToken);
        Assert.Equal("[:1 \"h\"]", await rig.Client.AskLineAsync("FT.SEARCH old * NOCONTENT"));

        (indexes["gone"], indexes["n"], indexes["new"]) = ("", "TAG SEPARATOR ,", "@n");
        Volatile.Write(ref next, second);
        await ImportAsync(rig, 1, "\"s\" cannot be created", "--finish");
        (indexes["s"], indexes["old"]) = ("", "");
        await ImportAsync(rig, 0, "", "--finish");
        await following;
        Assert.Equal(["[:1 \"h\"]", "[]"], await rig.Client.AskLinesAsync("FT.SEARCH new @f:{1} NOCONTENT", "FT.ALIASLIST i"));
    }

    [Fact]
    public async Task Files_and_exports_warn_only_if_they_leave_out_indexes()
    {
        await using TransferRig rig = await TransferRig.StartRealAsync();
        foreach (bool hasIndex in (bool[])[false, true])
        {
            if (hasIndex) await rig.Client.AskLineAsync("FT.CREATE i SCHEMA f TAG");
            Check(NotFromFile, await rig.ImportAsync(Encoding.Latin1.GetBytes(hasIndex ? WithAlias : ModuleState + "\0\0" + End)));
            Check(NotFromFile, await rig.ImportAsync(Encode("SELECT 0", hasIndex ? "FT._CREATEIFNX i SCHEMA f TAG" : "SET a 1")));
            Check("search indexes", await rig.ExportAsync());
            Check("search indexes", await rig.ExportAsync("--format", "rdb"));

            void Check(string warning, TransferResult result) =>
                Assert.True(result.ExitCode == 0 && result.Errors.Contains(warning, StringComparison.Ordinal) == hasIndex, result.Errors);
        }
    }

    [Fact]
    public async Task A_backup_brings_back_the_missing_indexes_and_aliases_of_its_keys()
    {
        await using TransferRig rig = await TransferRig.StartRealAsync();
        await rig.Client.AskLinesAsync(
            "FT.CREATE a PREFIX 1 a: SCHEMA f TAG", "FT.CREATE kept SCHEMA f TAG",
            "FT.CREATE b on hash prefix 1 b: NOHL SCORE 0.3 STOPWORDS 2 Y x SCHEMA f TAG t AS u TEXT SORTABLE WEIGHT 0.123456789012345 "
                + "n NUMERIC SORTABLE v VECTOR HNSW 8 DIM 2 TYPE FLOAT32 DISTANCE_METRIC COSINE INITIAL_CAP 9",
            "FT.ALIASADD shop a", "FT.ALIASADD moved a", "HSET a:1 f x", "HSET b:1 f x");
        using var http = new HttpClient();
        byte[] backup = await http.GetByteArrayAsync(new Uri($"http://127.0.0.1:{rig.Port}/backup"), TestContext.Current.CancellationToken);
        await rig.Client.AskLinesAsync("FT.DROPINDEX a DD", "FT.DROPINDEX b", "FT.ALTER kept SCHEMA ADD g TAG", "FT.ALIASADD moved kept");

        Assert.Equal(1, (await rig.ImportAsync(backup, "--verify", "--prefix", "b:")).ExitCode);
        Assert.Equal(0, (await rig.ImportAsync(backup, "--prefix", "a:")).ExitCode);
        string[] questions = ["FT._LIST", "FT.SEARCH shop @f:{x} NOCONTENT", "FT.ALIASLIST kept"];
        Assert.Equal(["[kept a]", "[:1 \"a:1\"]", "[\"moved\"]"], await rig.Client.AskLinesAsync(questions));
        TransferResult kept = await rig.ImportAsync(backup, "--db", "0");
        Assert.Equal(0, kept.ExitCode);
        Assert.Equal(["[kept a b]", "[]"], await rig.Client.AskLinesAsync("FT._LIST", "FT.TAGVALS kept g"));
        string[] warnings = ["has another definition in the target", "names another index in the target"];
        Assert.All(warnings, warning => Assert.Contains(warning, kept.Errors, StringComparison.Ordinal));
        Assert.Equal(1, (await rig.ImportAsync(backup, "--verify")).ExitCode);

        await rig.Client.AskLineAsync("FT.ALIASADD later kept");
        Assert.Equal(0, (await rig.ImportAsync(backup, "--overwrite")).ExitCode);
        Assert.Equal(["-No such field", "[\"later\"]"], await rig.Client.AskLinesAsync("FT.TAGVALS kept g", "FT.ALIASLIST kept"));
        Assert.Equal(0, (await rig.ImportAsync(backup, "--verify")).ExitCode);
    }

    private static async Task ImportAsync(TransferRig rig, int exitCode, string message, params string[] args)
    {
        TransferResult result = await TransferRig.RunAsync([], ["import", .. args, "--at", $"127.0.0.1:{rig.Port}"]);
        Assert.True(result.ExitCode == exitCode && result.Errors.Contains(message, StringComparison.Ordinal), result.Errors);
    }

    private static string Encode(params string[] lines) =>
        string.Concat(lines.Select(static line => Encoding.Latin1.GetString(RespClient.Encode(line.Split(' ')))));

    private static string Words(string line) => Encode(line)[..^2];

    /// <summary>Answers as RediSearch 2.10. A name has the type of its one field, or @ and its index, or nothing if it is gone.</summary>
    private sealed class ScriptedIndexes
    {
        private readonly ConcurrentDictionary<string, string> names = [];

        public string this[string name]
        {
            get => names.GetValueOrDefault(name, "");
            set => names[name] = value;
        }

        public string? ReplyTo(string line) => line.Split(' ') switch
        {
            ["FT._LIST"] => Words(string.Join(' ', names.Keys.Where(name => this[name] is [not '@', ..]))),
            ["FT.INFO", var name] => Describe(name),
            _ => null,
        };

        private string Describe(string name) => this[name] switch
        {
            "" => "-Unknown index name",
            ['@', .. var index] => Describe(index),
            var type => ScriptedRedis.ArrayOf(
                "+index_name", $"+{name}", "+index_definition", Words("key_type HASH default_score 1"),
                "+attributes", ScriptedRedis.ArrayOf(Words($"identifier f attribute f type {type}"))),
        };
    }
}
