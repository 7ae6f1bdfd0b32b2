using System.Text;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Redis;
using Xunit;

namespace Gache.Server.Tests.Transfer;

/// <summary><c>--follow</c> and <c>--mirror</c> at moments that a real source does not offer at will.</summary>
public sealed class FollowTests
{
    private const string Snapshot = "\n+FULLRESYNC id 0\r\n\n$18\r\nREDIS0009\u00ff\0\0\0\0\0\0\0\0";

    [Fact]
    public async Task Each_shard_gets_a_change_once_through_a_lost_reply_and_a_break_between_two_shards()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        using var proxy = new ReplyLosingProxy(node.Node.EndPoint.Port, "incr");
        string first = Encode("SET d 1"), second = Encode("MULTI", "incr b", "incr a", "EXEC"), torn = Encode("MULTI", "incr b");
        string? next = null;
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{first.Length + second.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => Interlocked.Exchange(ref next, null)?[..^2] ?? ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", "?", "-1"] => Snapshot + first[..^2],
            ["PSYNC", "id", var offset] when offset == $"{first.Length + 1}" => "+CONTINUE id\r\n" + second + torn[..^2],
            _ => null,
        };
        string source = $"127.0.0.1:{redis.Port}";

        Task<TransferResult> following = ImportAsync(proxy.Address, "--from", source, "--follow");
        await UntilAsync(following, async () => await client.AskLineAsync("EXISTS d") == ":1");
        await client.AskLineAsync("SET a text"); // only the second shard refuses its batch
        Volatile.Write(ref next, second);
        Assert.Contains("incr a cannot be applied", (await following).Errors, StringComparison.Ordinal);
        Assert.Equal(["\"1\"", ":1"], await client.AskLinesAsync("GET b", "DEL a"));
        Assert.Contains("is unfinished", (await ImportAsync(proxy.Address, "--from", source, "--mirror")).Errors, StringComparison.Ordinal);
        Assert.Contains("is unfinished", (await ImportAsync(proxy.Address, "--from", source)).Errors, StringComparison.Ordinal);

        following = ImportAsync(proxy.Address, "--from", source, "--follow");
        Assert.Equal((0, 0), ((await ImportAsync(proxy.Address, "--finish")).ExitCode, (await following).ExitCode));
        Assert.Equal("[\"1\" \"1\"]", await client.AskLineAsync("MGET a b"));
        Assert.Empty(proxy.UnusedMarks);
    }

    [Fact]
    public async Task An_import_is_not_finished_while_clients_write_and_can_be_given_up()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string at = $"127.0.0.1:{node.Node.EndPoint.Port}", write = Encode("SET a 1 EX 9000");
        int polls = 0; // each poll finds one more write
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{++polls * write.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", ..] => Snapshot + string.Concat(Enumerable.Repeat(write, 500))[..^2],
            _ => null,
        };

        Task<TransferResult> following = ImportAsync(at, "--from", $"127.0.0.1:{redis.Port}", "--follow");
        await UntilAsync(following, async () => await client.AskLineAsync("EXISTS a") == ":1");
        Assert.Contains("clients still write", (await ImportAsync(at, "--finish")).Errors, StringComparison.Ordinal);
        Assert.Equal((0, 1), ((await ImportAsync(at, "--abort")).ExitCode, (await following).ExitCode));
    }

    [Fact]
    public async Task Imports_of_different_keys_run_at_once_and_end_one_by_one()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        string at = $"127.0.0.1:{node.Node.EndPoint.Port}", writes = Encode("SET a 1 PXAT 1000", "SET b 1 PXAT 1000");
        using ScriptedRedis first = Serve(), second = Serve();
        Task<TransferResult> ofA = ImportAsync(at, "--from", $"127.0.0.1:{first.Port}", "--follow", "--prefix", "a");
        Task<TransferResult> ofB = ImportAsync(at, "--from", $"127.0.0.1:{second.Port}", "--follow", "--prefix", "b");
        await UntilAsync(ofA, async () => await client.AskLineAsync("EXISTS a") == ":1");
        await UntilAsync(ofB, async () => await client.AskLineAsync("EXISTS b") == ":1");
        TransferResult ofAll = await ImportAsync(at, "--from", $"127.0.0.1:{first.Port}", "--follow");
        Assert.Contains("another import from", ofAll.Errors, StringComparison.Ordinal);
        Assert.Contains("--prefix \"b\" for", (await ImportAsync(at, "--finish")).Errors, StringComparison.Ordinal);

        Assert.Equal((0, 0), ((await ImportAsync(at, "--finish", "--prefix", "a")).ExitCode, (await ofA).ExitCode));
        await UntilAsync(ofB, async () => await client.AskLineAsync("EXISTS a") == ":0");
        Assert.Equal(":1", await client.AskLineAsync("EXISTS b"));
        Assert.Equal((0, 0), ((await ImportAsync(at, "--finish")).ExitCode, (await ofB).ExitCode));

        ScriptedRedis Serve() => new()
        {
            Status = () => $"master_replid:id master_repl_offset:{writes.Length}",
            Replace = line => line.Split(' ') switch
            {
                ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
                ["REPLCONF", ..] => "+OK",
                ["PSYNC", ..] => Snapshot + writes[..^2],
                _ => null,
            },
        };
    }

    [Fact]
    public async Task A_comparison_of_SET_and_a_payload_without_a_checksum_do_not_stop_an_import()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string at = $"127.0.0.1:{node.Node.EndPoint.Port}", payload = "\u001f\u0001\u0001\u0001f\u0001v\u000f" + new string('\0', 9);
        string writes = Encode("SET a 1 ifne ex", "SET b 2 IFDNE 0000000000000000 PXAT 4000000000000", $"RESTORE h 0 {payload} REPLACE");
        writes = Encode(
            "XADD x KEEPREF 1 a b", "XADD x 2 a b", "XADD x 3 a b", "XADD x ACKED MAXLEN = 3 LIMIT 9 4 a b", "XGROUP CREATE x g 4",
            "XCLAIM x g c 0 2 FORCE", "XACKDEL x g IDS 1 2", "XDELEX x DELREF IDS 1 3") + writes;
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{writes.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", ..] => Snapshot + writes[..^2],
            _ => null,
        };

        Task<TransferResult> following = ImportAsync(at, "--from", $"127.0.0.1:{redis.Port}", "--follow");
        await UntilAsync(following, async () => await client.AskLineAsync("EXISTS h") == ":1");
        Assert.Equal((0, 0), ((await ImportAsync(at, "--finish")).ExitCode, (await following).ExitCode));
        Assert.Equal([":-1", ":4000000000000", "\"v\""], await client.AskLinesAsync("TTL a", "PEXPIRETIME b", "HGET h f"));
        Assert.Equal(":1", await client.AskLineAsync("XLEN x"));
    }

    [Fact]
    public async Task Changes_of_documents_reach_their_shards()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        string at = $"127.0.0.1:{node.Node.EndPoint.Port}";
        string writes = Encode("JSON.MSET a $ [1] b . [\"x\",2]", "JSON.NUMINCRBY a $[0] 2", "JSON.DEL b $[?@=~'x']", "SET end 1");
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{writes.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", ..] => Snapshot + writes[..^2],
            _ => null,
        };

        Task<TransferResult> following = ImportAsync(at, "--from", $"127.0.0.1:{redis.Port}", "--follow");
        await UntilAsync(following, async () => await client.AskLineAsync("EXISTS end") == ":1");
        Assert.Equal((0, 0), ((await ImportAsync(at, "--finish")).ExitCode, (await following).ExitCode));
        Assert.Equal("[\"3\" nil \"2\" \"3\"]", await client.AskLineAsync("JSON.MGET a end b a [0]"));
    }

    [Fact]
    public async Task Keys_over_a_limit_are_named_and_hold_up_the_end_only_while_they_exist_also_after_a_restart()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards, static old => old with { MaxValueBytes = 4_096 });
        using RespClient client = await node.ConnectAsync();
        string at = $"127.0.0.1:{node.Node.EndPoint.Port}", name = new('k', 70_000), half = new('v', 3_000), large = half + half;
        string writes = Encode(
            $"SET {name}1 1", $"DEL {name}1", $"SET {name}2 1", $"SET {name}3 v", $"RENAME {name}3 a", // the source has a and b
            "MULTI", $"APPEND b {half}", $"APPEND b {half}", "INCR n", "EXEC", "SETRANGE b 0 x",
            $"SET c {large}", "SET c 1 XX", "INCR c", $"RPUSH d {large}", "LPOP d", "SELECT 20", "SET e 1", "FLUSHDB");
        string listed = $"{name}2";
        using var redis = new ScriptedRedis { Status = () => $"master_replid:id master_repl_offset:{writes.Length}" };
        redis.Replace = line => line.Split(' ') switch
        {
            ["REPLCONF", "ACK", _] => ScriptedRedis.Silence,
            ["REPLCONF", ..] => "+OK",
            ["PSYNC", "?", "-1"] => Snapshot + writes[..^2],
            ["PSYNC", ..] => "+CONTINUE id",
            ["SCAN", ..] => ScriptedRedis.ArrayOf("+0", ScriptedRedis.ArrayOf(ScriptedRedis.Bulk(Volatile.Read(ref listed)))),
            _ => null,
        };
        string[] follow = ["--from", $"127.0.0.1:{redis.Port}", "--follow"];

        Task<TransferResult> first = ImportAsync(at, follow);
        await UntilAsync(first, async () => await client.AskLineAsync("GET c") == "\"2\"");
        Assert.Contains("the key has 70001 bytes", (await ImportAsync(at, "--finish")).Errors, StringComparison.Ordinal);
        Task<TransferResult> second = ImportAsync(at, follow);
        Assert.Contains("key \"b\" in database 0 is skipped", (await first).Errors, StringComparison.Ordinal);
        await client.AskLinesAsync("DEL a", "DEL b"); // the first process has copied them, but they may have changed since
        Assert.Contains("the key has 70001 bytes", (await ImportAsync(at, "--finish")).Errors, StringComparison.Ordinal);

        Volatile.Write(ref listed, "a");
        Assert.Equal((0, 0), ((await ImportAsync(at, "--finish")).ExitCode, (await second).ExitCode));
        Assert.Equal(["[\"v\" \"v\" \"2\" \"1\"]", ":0"], await client.AskLinesAsync("MGET a b c n", "EXISTS d"));
    }

    [Theory]
    [InlineData("n", ":0", 1, ":1")]
    [InlineData("y", ":0", 0, ":0")]
    [InlineData("y", "-NOPERM not this key", 1, ":1")]
    [InlineData("y", "", 1, ":1")]
    public async Task A_mirror_removes_a_key_only_if_the_user_and_the_source_say_so(string typed, string reply, int exitCode, string exists)
    {
        await using TransferRig rig = await TransferRig.StartAsync();
        await rig.Client.AskLineAsync("SET c 1");
        using var redis = new ScriptedRedis();
        redis.Replace = line => line == "EXISTS c" ? Interlocked.Exchange(ref reply, ":0") : line is "EXISTS a" or "EXISTS b" ? ":1" : null;
        using var input = new StringReader(typed);
        var terminal = new Terminal(input, TextWriter.Null, TextWriter.Null, IsScreen: false, CanAsk: true, HasColour: false);

        string[] args = ["import", "--from", $"127.0.0.1:{redis.Port}", "--mirror", "--at", $"127.0.0.1:{rig.Port}"];
        Assert.Equal(exitCode, await GacheCommand.RunAsync(args, terminal, TimeProvider.System));
        Assert.Equal(exists, await rig.Client.AskLineAsync("EXISTS c"));
    }

    [Theory]
    [InlineData("- --follow")]
    [InlineData("- --mirror")]
    [InlineData("--finish --abort")]
    [InlineData("--abort --dry-run")]
    [InlineData("--from SELF --follow --dry-run")]
    [InlineData("--from SELF --mirror --allow-incomplete")]
    public async Task Options_that_contradict_each_other_are_refused(string line)
    {
        using var redis = new ScriptedRedis();
        string at = $"127.0.0.1:{redis.Port}";
        Assert.Equal(64, (await ImportAsync(at, line.Replace("SELF", at, StringComparison.Ordinal).Split(' '))).ExitCode);
    }

    private static string Encode(params string[] lines) =>
        string.Concat(lines.Select(static line => Encoding.Latin1.GetString(RespClient.Encode(line.Split(' ')))));

    private static Task<TransferResult> ImportAsync(string at, params string[] args) =>
        TransferRig.RunAsync([], ["import", .. args, "--at", at]);

    private static async Task UntilAsync(Task<TransferResult> following, Func<Task<bool>> isTrue)
    {
        while (!await isTrue())
        {
            if (following.IsCompleted) Assert.Fail((await following).Errors);
            await Task.Delay(10, TestContext.Current.CancellationToken);
        }
    }
}
