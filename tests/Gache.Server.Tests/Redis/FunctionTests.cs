using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Libraries of functions: their way to the leaders, their order (P14), their bounds (P10) and their rights (P13).</summary>
public sealed class FunctionTests
{
    private const string Missing = "-ERR Function not found";
    private const string Head = "#!lua name=lib\n";

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Each_call_of_a_pipeline_runs_the_library_that_was_loaded_before_it(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        (string[] Command, string Reply)[] steps =
        [
            (["FCALL", "add", "1", "a"], Missing),
            (["FUNCTION", "LOAD", Library("add", "return redis.call('INCR', keys[1])")], "\"lib\""),
            (["FCALL", "add", "1", "a"], ":1"), (["FCALL", "add", "1", "b"], ":1"), (["FCALL", "other", "0"], Missing),
            (["FCALL", "ADD", "1", "b"], ":2"),
            (["FCALL_RO", "add", "1", "b"], "-ERR Can not execute a script with write flag using *_ro command."),
            (["FUNCTION", "LOAD", "REPLACE", Library("add", "return redis.call('INCRBY', keys[1], args[1])")], "\"lib\""),
            (["FCALL", "add", "1", "a", "10"], ":11"),
            (["MULTI"], "OK"), (["FCALL", "other", "0"], "QUEUED"), (["FCALL", "add", "1", "b", "5"], "QUEUED"),
            (["EXEC"], $"[{Missing} :7]"),
            (["FUNCTION", "LOAD", "REPLACE", Library("other", "error('no')")], "\"lib\""), (["FCALL", "add", "1", "a"], Missing),
            (["FCALL", "other", "0"], "-ERR user_function:2: no script: other, on @user_function:2."),
            (["FUNCTION", "DELETE", "lib"], "OK"), (["FCALL", "other", "0"], Missing), (["FUNCTION", "LIST"], "[]"),
        ];
        await client.SendAllAsync([.. steps.Select(static step => RespClient.Encode(step.Command))]);
        foreach ((_, string reply) in steps) Assert.Equal(reply, await client.ReadAsync());
    }

    [Fact]
    public async Task A_library_that_cannot_be_loaded_names_the_cause_and_changes_nothing()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        const string FromWindows = "\u00EF\u00BB\u00BF#!LUA  name=\"lib\" \r\n"
            + "redis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}, description='one'}\r\n";
        Assert.Equal("\"lib\"", await client.AskAsync("FUNCTION", "LOAD", FromWindows));
        (string Text, string Cause)[] cases =
        [
            ("return 1", "Missing library metadata"), (Head + "return +", "user_function:2: unexpected symbol"),
            (Head, "No functions registered"), (Head + "while true do end", "FUNCTION LOAD timeout"),
            (Head + "local s = ('x'):rep(2^25)", "needs more than"), (Head + "redis.call('SET', 'k', 1)", "global variable 'call'"),
            (Head + "for i = 0, 10000 do redis.register_function('f' .. i, redis.log) end", "10000 functions"),
            (Library(new string('f', 1_025), ""), "longer than 1024 bytes"), (Library("F", "", "second"), "Function F already exists"),
        ];
        foreach ((string text, string cause) in cases)
            Assert.Matches($"^-ERR .*{cause}", await client.AskAsync("FUNCTION", "LOAD", "REPLACE", text));

        Assert.Equal(
            "[[library_name lib engine LUA functions [[name f description one flags [no-writes]]]]]",
            (await client.AskLineAsync("FUNCTION LIST")).Replace("\"", "", StringComparison.Ordinal));
        Assert.Equal(["OK", ":1"], await client.AskLinesAsync("SCRIPT FLUSH", "FCALL_RO f 0"));
        Assert.StartsWith("-ERR Unexpected engine", await client.AskAsync("EVAL", FromWindows, "0"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_that_sees_a_cluster_may_send_a_change_to_each_shard()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards, static settings => settings with { IsJoinable = true });
        using RespClient client = await node.ConnectAsync();
        for (int shard = 0; shard < 2; shard++) Assert.Equal("\"lib\"", await client.AskAsync("FUNCTION", "LOAD", Library("f", "")));
        Assert.Equal("-ERR Library 'lib' already exists", await client.AskAsync("FUNCTION", "LOAD", Library("f", "return 1")));
        Assert.Equal(
            ["OK", "OK", "OK", "-ERR Library not found"],
            await client.AskLinesAsync("FUNCTION DELETE lib", "FUNCTION DELETE lib", "CLIENT STANDALONE", "FUNCTION DELETE lib"));
    }

    [Fact]
    public async Task A_call_leaves_nothing_in_the_variables_of_its_library()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        await client.AskAsync("FUNCTION", "LOAD", Head + "local n = 4 redis.register_function('f', function() n = n + 1 return n end)");
        Assert.Equal([":5", ":5"], await client.AskLinesAsync("FCALL f 0", "FCALL f 0"));
    }

    [Fact]
    public async Task A_function_has_the_rights_of_its_caller_and_its_author_needs_all_keys()
    {
        await using TestNode node = await SecuredNode.StartAsync(
            ("app", new AccessUser { Read = [[(byte)'a']], Write = [[]] }), ("author", new AccessUser { Read = [[]], Write = [[]] }));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", SecuredNode.TokenOf("author"));
        Assert.Equal("\"lib\"", await client.AskAsync("FUNCTION", "LOAD", Library("get", "return redis.call('GET', args[1])")));
        await client.AskAsync("AUTH", SecuredNode.TokenOf("app"));
        string[] forbidden =
        [
            "FCALL get 0 b", "FCALL get 1 b a", "FUNCTION LOAD x", "FUNCTION DELETE lib", "FUNCTION FLUSH", "FUNCTION LIST WITHCODE",
            "FUNCTION DUMP", "FUNCTION RESTORE x",
        ];
        Assert.All(await client.AskLinesAsync(forbidden), static reply => Assert.StartsWith("-NOPERM", reply, StringComparison.Ordinal));
        Assert.Equal("nil", await client.AskLineAsync("FCALL get 0 a"));
    }

    private static string Library(string function, string body, string name = "lib") =>
        $"#!lua name={name}\nredis.register_function('{function}', function(keys, args) {body} end)";
}
