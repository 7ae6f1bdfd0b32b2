using System.Text;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Problems.Compat;
using Gache.Redis;
using Gache.Redis.Metrics;
using Gache.Replication;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The kind of an error travels with it. Only the answers of released nodes are read by their text.</summary>
public sealed class ErrorKindTests
{
    private const string Words = "a value has at most";
    private const string OtherWords = "a key's limit is at";

    private static readonly string Large = new('v', 101);

    private static readonly string[] LookAlikes =
    [
        "ERR a value has at most 1 bytes", "ERR unknown command 'SWAPDB'", "ERR run gache cluster upgrade", "OOM full", "CROSSSLOT no",
        "ERR wrong number of arguments", "TRYAGAIN too many", "NOPERM no", RedisErrors.TooManyValues.Text, RedisErrors.EndedLeader.Text,
    ];

    [Theory]
    [InlineData("SET k #")]
    [InlineData("EVAL return(redis.call('SET','k',ARGV[1])) 0 #")]
    [InlineData("EVAL return(redis.pcall('SET','k',ARGV[1])) 0 #")]
    [InlineData("MULTI|PING|SET k v|INCR k|ECHO x|APPEND k #|LPUSH k v|EXEC")]
    public async Task An_error_that_the_leader_has_reworded_keeps_its_kind(string lines)
    {
        await using RedisNode node = await StartAsync(Way.Follower);
        node.Leader!.ChangeAnswer = static answer =>
            Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(answer.Span).Replace(Words, OtherWords, StringComparison.Ordinal));
        using RespClient client = await node.ConnectAsync();

        string[] replies = await client.AskLinesAsync(lines.Replace("#", Large, StringComparison.Ordinal).Split('|'));
        await client.AskAsync("PING");

        Assert.Contains(OtherWords, replies[^1], StringComparison.Ordinal);
        Assert.Equal(["value-too-large"], await RefusalTests.CountedAsync(node.Node));
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task An_error_that_a_script_makes_up_is_no_refusal(Way way)
    {
        await using RedisNode node = await StartAsync(way);
        using RespClient client = await node.ConnectAsync();
        foreach (string text in LookAlikes)
        {
            Assert.Equal($"-{text}", await client.AskAsync("EVAL", "return redis.error_reply(ARGV[1])", "0", text));
            await client.AskAsync("EVAL", "error({err = ARGV[1]})", "0", text);
            await client.AskAsync("MULTI");
            await client.AskAsync("EVAL", "redis.pcall('INCRBY', 'k', 'x') return {err = ARGV[1]}", "0", text);
            Assert.Equal($"[-{text}]", await client.AskAsync("EXEC"));
        }

        await client.AskAsync("EVAL", "error(\"Script attempted to access nonexistent global variable 'coroutine'\")", "0");
        Assert.Matches("cmdstat_eval:[^\r]*rejected_calls=0,", await client.AskAsync("INFO", "commandstats"));
        Assert.Empty(await RefusalTests.CountedAsync(node.Node));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_follower_counts_the_same_kinds_at_a_released_leader(bool isReleased)
    {
        await using RedisNode node = await StartAsync(Way.Follower);
        node.Leader!.AnswersWithoutKinds = isReleased;
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync($"SET k {Large}", "SET k v", "OBJECT FREQ k", "INCR k", "XGROUP TYPO k g", "PUBSUB TYPO");
        await client.AskLinesAsync("MULTI", "INCR k", "ECHO x", "SETRANGE k 200 v", "EXEC");
        await client.AskLinesAsync("EVAL return(redis.call('MIGRATE')) 0", "EVAL return(redis.call('TYPO')) 0", "PING");

        Assert.Equal(
            [.. Enumerable.Repeat("unsupported-command", 3), "value-too-large", "value-too-large"],
            await RefusalTests.CountedAsync(node.Node));
    }

    [Theory]
    [InlineData("ERR a value has at most 9 bytes here (--max-value); the default rises with 'gache cluster upgrade'", "ValueTooLarge")]
    [InlineData("ERR string exceeds maximum allowed size (proto-max-bulk-len)", "ValueTooLarge")]
    [InlineData("ERR this list is one value of at most 8 bytes", "ValueTooLarge")]
    [InlineData("ERR this hash is one value of at most 8 bytes", "ValueTooLarge")]
    [InlineData("ERR a key has at most 2048 bytes script: 1, on @user_script:1.", "NameLength")]
    [InlineData("ERR a channel has at most 2047 bytes", "NameLength")]
    [InlineData("ERR these commands take too long together; nothing was done.", "TooMuchWork")]
    [InlineData("ERR the script takes too long, so it was stopped and has changed nothing.", "TooMuchWork")]
    [InlineData("ERR these strings are too long for LCS", "TooMuchWork")]
    [InlineData("ERR a command, a script or a transaction may allocate 9 bytes here", "TooMuchMemory")]
    [InlineData("ERR this call needs more memory than the shard's leader has free", "TooMuchMemory")]
    [InlineData("ERR the script needs more than 9 bytes of memory", "ScriptTooLarge")]
    [InlineData("ERR all libraries together have at most 9 bytes of code", "ScriptTooLarge")]
    [InlineData("ERR a command or a transaction stores at most 8 MiB; nothing was done", "TransactionTooLarge")]
    [InlineData("ERR a reply has at most 1048576 bytes: ask for less at once", "ReplyTooLarge")]
    [InlineData("ERR this bound lies between members that begin with the same 9 bytes", "Unsupported")]
    [InlineData("ERR the new value would have the form of a hash or a list; nothing was changed", "Unsupported")]
    [InlineData("ERR user_script:1: Script attempted to access nonexistent global variable 'coroutine'", "Unsupported")]
    [InlineData("ERR wrong number of arguments for 'hset' command", "WrongCount")]
    [InlineData("ERR fields of a hash cannot expire yet. When all nodes run this version, run gache cluster upgrade", "FeatureLevel")]
    [InlineData("CROSSSLOT Keys in request don't hash to the same slot, or allow all keys with gache cluster upgrade", "CrossShard")]
    [InlineData("NOPERM No permissions to access the key 'gache cluster upgrade'", "Ordinary")]
    [InlineData("ERR unknown subcommand 'x'. Try XGROUP HELP.", "Ordinary")]
    [InlineData("ERR syntax error", "Ordinary")]
    public void The_text_of_a_released_node_keeps_its_kind(string text, string kind) =>
        Assert.Equal(kind, ReleasedErrors.Read(text).Kind.ToString());

    /// <summary>The tools get no kinds over the Redis protocol. So nobody may reword the beginnings of these errors.</summary>
    [Fact]
    public void The_errors_that_tools_act_on_keep_their_released_texts()
    {
        RespError[] errors =
        [
            RedisErrors.EndedLeader, RedisErrors.UnknownBecause("x"), RedisErrors.CrossSlot, Imports.Ended, Imports.TakenOver,
            CommandErrors.FieldExpiryAfterUpgrade, RedisErrors.LeaderTooOld,
            MissingCommands.ErrorOf(Commands.Tests.RandomLines.ArgsOf("TYPO")),
        ];
        Assert.All(errors, static error => Assert.Equal(error, ReleasedErrors.Read(error.Text)));
    }

    [Theory]
    [InlineData(RefusalCode.Overloaded, "reworded", "overloaded")]
    [InlineData(RefusalCode.DeadlineInQueue, "reworded", "overloaded")]
    [InlineData(RefusalCode.Busy, "too many", "unavailable")]
    [InlineData(RefusalCode.NoQuorum, "too many did not answer in time; run gache cluster upgrade", "unavailable")]
    public void The_code_of_a_refusal_decides_and_not_its_detail(RefusalCode code, string detail, string label)
    {
        var outcome = CommandOutcome.OfError(RedisErrors.Of(Declined.Of(new Refusal(code, detail))));
        Assert.Equal((CommandOutcomeKind.Refused, label), (outcome.Kind, RefusalKind.Of(outcome, null, out _)?.Label));
    }

    [Fact]
    public void Only_the_refusal_for_the_memory_of_replies_has_the_kind_that_frees_it()
    {
        Refusal lookAlike = new(RefusalCode.Overloaded, RedisErrors.NoReplyMemory.Detail);
        Assert.Equal(ErrorKind.NoReplyMemory, RedisErrors.Of(Declined.Of(RedisErrors.NoReplyMemory)).Kind);
        Assert.Equal(ErrorKind.Overloaded, RedisErrors.Of(Declined.Of(lookAlike)).Kind);
    }

    private static Task<RedisNode> StartAsync(Way way) =>
        RedisNode.StartRealAsync(way, static settings => settings with { MaxValueBytes = 100 });
}
