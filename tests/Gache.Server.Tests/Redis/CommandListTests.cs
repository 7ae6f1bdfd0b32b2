using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Redis;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>COMMAND tells clients and proxies what a command does, and where its keys are.</summary>
public sealed class CommandListTests
{
    [Fact]
    public void Every_subcommand_for_operators_exists() => Assert.All(RedisCommands.All, static command => Assert.Empty(
        command.AdminSubcommands.Except(Subcommands.Of(command).Select(static one => one.Name.Split('|')[1]))));

    [Fact]
    public void A_name_of_any_length_is_found_in_either_case_and_a_similar_one_is_not()
    {
        var row = new CommandRow("GEORADIUSBYMEMBER_RO", CommandGroup.SortedSets, "", 1, "");
        var index = new CommandIndex<CommandRow>([row, row with { Name = "GEORADIUSBYMEMBER" }]);
        Assert.Same(row, index.Find("GeoRadiusByMember_ro"u8));
        Assert.Null(index.Find("GEORADIUSBYMEMBER\u007fRO"u8)); // has the same hash
        Assert.Null(index.Find("GEORADIUSBYMEMBER\0"u8));
        Assert.Null(index.Find([]));
    }

    [Fact]
    public async Task A_command_is_described_with_its_flags_categories_and_keys()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(
            """[["mset" :-3 [write denyoom] :1 :-1 :2 [@write @string @slow] [] [["flags" [OW update] """
            + "\"begin_search\" [\"type\" \"index\" \"spec\" [\"index\" :1]] "
            + "\"find_keys\" [\"type\" \"range\" \"spec\" [\"lastkey\" :-1 \"keystep\" :2 \"limit\" :0]]]] []] nil nil]",
            await client.AskLineAsync("COMMAND INFO mset get|key nonsense"));
        (string Name, string Beginning)[] described =
        [
            ("get", ":2 [readonly fast] :1 :1 :1 [@read @string @fast]"),
            ("del", ":-2 [write] :1 :-1 :1 [@keyspace @write @slow]"),
            ("expire", ":-3 [write fast] :1 :1 :1 [@keyspace @write @fast]"),
            ("auth", ":-2 [noscript loading stale fast no_auth] :0 :0 :0 [@fast @connection]"),
            ("client|kill", ":-3 [admin noscript loading stale] :0 :0 :0 [@admin @slow @dangerous @connection]"),
            ("client|setinfo", ":4 [noscript loading stale]"),
            ("client|no-touch", ":3 "),
            ("ping", ":-1 [fast] "),
            ("eval", ":-3 [noscript movablekeys] :0 :0 :0 [@slow @scripting]"),
            ("evalsha_ro", ":-3 [readonly noscript movablekeys] :0 :0 :0"),
            ("publish", ":3 [pubsub fast] :0 :0 :0 [@pubsub @fast]"),
            ("pubsub|numpat", ":2 [pubsub] "),
            ("memory|usage", ":-3 [readonly] :2 :2 :1"),
        ];
        foreach ((string name, string beginning) in described)
            Assert.StartsWith($"[[\"{name}\" {beginning}", await client.AskAsync("COMMAND", "INFO", name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_keys_of_a_command_are_found_without_executing_it()
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        (string Line, string Reply)[] asked =
        [
            ("GETKEYS mset a 1 b 2", """["a" "b"]"""),
            ("GETKEYS memory usage a", """["a"]"""),
            ("GETKEYSANDFLAGS set a 1", """[["a" [OW update]]]"""),
            ("GETKEYSANDFLAGS set a 1 get", """[["a" [RW access update]]]"""),
            ("GETKEYSANDFLAGS del a b", """[["a" [RM delete]] ["b" [RM delete]]]"""),
            ("GETKEYSANDFLAGS lmove a b left left", """[["a" [RW access delete]] ["b" [RW insert]]]"""),
            ("GETKEYSANDFLAGS copy a b", """[["a" [RO access]] ["b" [OW update]]]"""),
            ("GETKEYS eval script 2 a b c", """["a" "b"]"""),
            ("GETKEYS eval script 0 a", "[]"),
            ("GETKEYS eval script 2 a", "[]"),
            ("GETKEYS ping", "-ERR The command has no key arguments"),
            ("GETKEYS get", "-ERR Invalid number of arguments specified for command"),
            ("GETKEYS nonsense a", "-ERR Invalid command specified"),
        ];
        foreach ((string line, string reply) in asked) Assert.Equal(reply, await client.AskLineAsync($"COMMAND {line}"));
        Assert.Equal(0, node.Shard.Writes);
    }

    [Fact]
    public async Task Commands_and_subcommands_are_listed_by_pattern_and_category()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(
            """["config" "config|get" "config|set" "config|resetstat" "config|help"]""",
            await client.AskLineAsync("COMMAND LIST FILTERBY PATTERN conf*"));
        Assert.Equal("""["bitop"]""", await client.AskLineAsync("COMMAND LIST FILTERBY PATTERN bitop*"));
        Assert.Equal(
            """["multi" "exec" "discard" "watch" "unwatch"]""", await client.AskLineAsync("COMMAND LIST FILTERBY ACLCAT Transaction"));
        Assert.Equal(["[]", "-ERR syntax error"], await client.AskLinesAsync("COMMAND LIST FILTERBY MODULE x", "COMMAND LIST x"));
        Assert.EndsWith("subcommands: GET [count] LEN RESET HELP]", await client.AskLineAsync("SLOWLOG HELP"), StringComparison.Ordinal);
        Assert.StartsWith("[CLUSTER <subcommand> ", await client.AskLineAsync("CLUSTER HELP"), StringComparison.Ordinal);
    }
}
