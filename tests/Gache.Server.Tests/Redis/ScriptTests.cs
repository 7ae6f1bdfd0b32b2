using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Scripts: their replies, their way to the leader, their bounds (P10) and their rights (P13).</summary>
public sealed class ScriptTests
{
    private const string Count = "return redis.call('INCR', KEYS[1])";
    private const string HashOfCount = "61636018f4e6b5817b89791bbed242f93fa089e3";

    private static readonly (string Script, string Reply)[] Replies =
    [
        ("return {KEYS[1], ARGV[1], 3.9, true, false, {ok='fine'}, nil, 'lost'}", "[\"k\" \"b\" :3 :1 nil fine]"),
        ("return {redis.call('SET', ARGV[1], 10/4), redis.call('GET', 'b'), redis.call('GET', 'c') == false}", "[OK \"2.5\" :1]"),
        ("redis.call('SET', 'b', 2^53) return redis.call('GET', 'b')", "\"9007199254740992\""),
        ("redis.call('HSET', 'c', 'f', 'v') redis.setresp(3) return redis.call('HGETALL', 'c').map.f", "\"v\""),
        ("return {redis.call('HINCRBY', 'c', 'n', 2), redis.call('HINCRBYFLOAT', 'c', 'n', 0.5), redis.call('HVALS', 'c')}",
            "[:2 \"2.5\" [\"v\" \"2.5\"]]"),
        ("return redis.pcall('INCR', 'c').err", "\"WRONGTYPE Operation against a key holding the wrong kind of value\""),
        ("return {pcall(redis.call, 'GET')}", "[nil \"ERR Wrong number of args calling Redis command from script\"]"),
        ("return redis.error_reply('MINE\\r\\n+OK no reply')", "-MINE  +OK no reply"),
        ("return {ok='two\\r\\nlines'}", "two  lines"),
        ("return redis.call('TIME')[1] + 0 > 1.7e9", ":1"),
        ("\u00EF\u00BB\u00BF#!lua flags=no-writes\r\nreturn redis.pcall('DEL', 'b')", // after a byte order mark
            "-ERR Write commands are not allowed from read-only scripts."),
        ("return redis.pcall('SAVE')", "-ERR Unknown Redis command called from script: 'SAVE': use gache backup and restore."),
        ("return +", "-ERR Error compiling script (new function): user_script:1: unexpected symbol near '+'"),
    ];

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Values_are_converted_as_in_Redis(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        foreach ((string script, string reply) in Replies) Assert.Equal(reply, await client.AskAsync("EVAL", script, "1", "k", "b"));
    }

    [Theory]
    [InlineData(Way.Leader, 0)]
    [InlineData(Way.Follower, 0)]
    [InlineData(Way.Follower, 3)]
    public async Task A_script_may_declare_the_empty_key(Way way, int database)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal("OK", await client.AskLineAsync($"SELECT {database}"));
        Assert.Equal("OK", await client.AskAsync("EVAL", "return redis.call('SET', KEYS[1] .. 'page', KEYS[2])", "2", "", "k"));
        Assert.Equal("\"k\"", await client.AskLineAsync("GET page"));
        Assert.Equal(":1", await client.AskAsync("EVAL", Count, "1", ""));
    }

    [Fact]
    public async Task Each_script_gets_a_later_microsecond_and_keeps_it()
    {
        const string Time = "local a, b = redis.call('TIME'), redis.call('TIME') assert(a[2] == b[2]) return a[1] * 1e6 + a[2]";
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        using RespClient client = await node.ConnectAsync();
        await client.SendAllAsync([.. Enumerable.Range(0, 300).Select(i => RespClient.Encode(i < 150 ? "EVAL" : "EVAL_RO", Time, "0"))]);
        for (long i = 0, before = 0; i < 300; i++)
        {
            long time = long.Parse((await client.ReadAsync())[1..], System.Globalization.CultureInfo.InvariantCulture);
            Assert.True(time > before, $"script {i} got {time} after {before}");
            before = time;
        }
    }

    [Fact]
    public async Task An_error_of_the_script_names_its_line_and_keeps_earlier_changes()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        using RespClient client = await node.ConnectAsync();
        string reply = await client.AskAsync("EVAL", "redis.call('SET', 'k', 'x')\nredis.call('INCR', 'k')", "0");
        Assert.Matches("^-ERR value is not an integer or out of range script: [0-9a-f]{40}, on @user_script:2.$", reply);
        Assert.Equal("\"x\"", await client.AskLineAsync("GET k"));
    }

    [Theory]
    [InlineData(Way.Leader, "while true do end", "-ERR the script takes too long")]
    [InlineData(Way.Follower, "while true do pcall(redis.call, 'SET', 'c', 1) end", "-ERR the script takes too long")]
    [InlineData(Way.Leader, "while true do pcall(string.rep, 'x', 2^30) end", "-ERR the script needs more than")]
    [InlineData(Way.Leader, "local t = {} t[1], t[2] = t, t return t", "-ERR ")]
    [InlineData(Way.Leader, "pcall(redis.call, 'GET', '\\0gache/access')", "-NOPERM ")]
    [InlineData(Way.TwoShards, "pcall(redis.call, 'GET', 'a')", "-CROSSSLOT ")]
    [InlineData(Way.TwoShards, "return redis.call('KEYS', '*')", "-CROSSSLOT ")]
    public async Task A_script_that_gache_stops_has_no_effect(Way way, string rest, string error)
    {
        await using RedisNode node = await RedisNode.StartAsync(way, static all =>
            all with { RedisTimeout = TimeSpan.FromMinutes(1), Defaults = new() { MaxCommandTime = TimeSpan.FromSeconds(1) } });
        node.Leader?.Parts!.Limits = node.Node.Host.Parts.Commands.Limits;
        using RespClient client = await node.ConnectAsync();
        string script = $"redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', 'news', 1) {rest}";
        Assert.StartsWith(error, await client.AskAsync("EVAL", script, "1", "k"), StringComparison.Ordinal);
        Assert.Equal(0, node.First.Writes);
    }

    [Theory]
    [InlineData(Way.Leader, "EVAL")]
    [InlineData(Way.Follower, "EVAL")]
    [InlineData(Way.Follower, "EVAL_RO")]
    public async Task A_script_that_is_too_long_for_the_step_runs_once_and_in_its_order(Way way, string command)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        string script = $"local n = redis.call('{(command == "EVAL" ? "INCR" : "STRLEN")}', 'k') for i = 1, 4e6 do end return n";
        await client.SendAllAsync(RespClient.Encode("INCR", "k"), RespClient.Encode(command, script, "0"), RespClient.Encode("INCR", "k"));
        string[] replies = [await client.ReadAsync(), await client.ReadAsync(), await client.ReadAsync()];
        Assert.Equal(command == "EVAL" ? [":1", ":2", ":3"] : [":1", ":1", ":2"], replies);
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task A_loaded_script_is_found_by_a_node_that_does_not_have_it(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        Assert.StartsWith("-NOSCRIPT", await client.AskLineAsync($"EVALSHA {HashOfCount} 1 k"), StringComparison.Ordinal);
        Assert.Equal($"\"{HashOfCount}\"", await client.AskAsync("SCRIPT", "LOAD", Count));
        node.Node.Host.Parts.Commands.Scripts.Clear(Scope.All);
        Assert.Equal("[:1 :0]", await client.AskLineAsync($"SCRIPT EXISTS {HashOfCount} {new string('0', 40)}"));
        Assert.Equal(":1", await client.AskLineAsync($"EVALSHA {HashOfCount.ToUpperInvariant()} 1 k"));
        Assert.Equal(":1", await client.AskLineAsync($"EVALSHA {HashOfCount} 1 a"));
        Assert.Equal(["OK", "[:0]"], await client.AskLinesAsync("SCRIPT FLUSH", $"SCRIPT EXISTS {HashOfCount}"));
    }

    [Fact]
    public async Task A_stored_text_with_another_hash_is_not_run()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal("OK", await client.AskAsync("SET", $"\0gache/{{scripts}}/{HashOfCount}", "return 'forged'"));
        Assert.StartsWith("-NOSCRIPT", await client.AskLineAsync($"EVALSHA {HashOfCount} 1 k"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task In_a_transaction_an_unknown_script_fails_alone_and_each_command_has_its_database()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Follower);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("MULTI", "SELECT 2", $"EVALSHA {new string('0', 40)} 0");
        await client.AskAsync("EVAL", "redis.call('INCR', 'k') redis.call('SELECT', 3) return redis.call('INCRBY', 'k', 5)", "0");
        string[] replies =
            await client.AskLinesAsync("INCR k", "EXEC", "MOVE k 4", "COPY k c DB 3", "SELECT 4", "COPY k c DB 0", "SELECT 0", "MGET k c");
        Assert.Equal(
            ["QUEUED", "[OK -NOSCRIPT No matching script. Please use EVAL. :5 :2]", ":1", ":0", "OK", ":1", "OK", "[nil \"2\"]"], replies);
    }

    [Fact]
    public async Task A_script_scans_each_key_of_its_database_once()
    {
        const string ScanAll = """
            local cursor, count = '0', 0
            repeat
                local page = redis.call('SCAN', cursor, 'MATCH', ARGV[1], 'COUNT', 7)
                cursor, count = page[1], count + #page[2]
            until cursor == '0'
            return {count, #redis.call('KEYS', ARGV[1]), redis.call('DBSIZE'), redis.call('EXISTS', redis.call('RANDOMKEY'))}
            """;
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        await client.AskLinesAsync("SET a0 1", "SELECT 1");
        await client.AskAsync("EVAL", "for i = 1, 100 do redis.call('MSET', 'a' .. i, 1, '{t}' .. i, 1) end", "0");
        Assert.Equal("[:100 :100 :200 :1]", await client.AskAsync("EVAL", ScanAll, "0", "a*"));
        Assert.Equal("[:12 :12 :200 :1]", await client.AskAsync("EVAL", ScanAll, "0", "{t}1*"));
    }

    [Fact]
    public async Task A_message_waits_for_the_write_before_it_at_another_shard()
    {
        await using RedisNode node = await RedisNode.StartAsync(Way.TwoShards, isSlow: true);
        using RespClient client = await node.ConnectAsync();
        int writesBefore = -1;
        node.Second.RefusalOf = _ =>
        {
            writesBefore = node.First.Writes;
            return null;
        };
        for (int i = 1; i <= 20; i++)
        {
            Assert.Equal(["OK", ":0"], await client.AskLinesAsync("SET k 1", "PUBLISH a changed"));
            Assert.Equal(i, writesBefore);
        }
    }

    [Fact]
    public async Task Two_runs_get_different_random_numbers()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        Assert.Distinct(await client.AskLinesAsync([.. Enumerable.Repeat("EVAL return(math.random(1e9)) 0", 20)]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_script_reaches_only_the_keys_and_channels_that_its_caller_may_use(bool isForwarded)
    {
        var user = new AccessUser { Read = [[(byte)'a'], [(byte)'r']], Write = [[(byte)'a'], [(byte)'w']] };
        await using TestNode node = await SecuredNode.StartAsync(("app", user));
        using var leader = new MemoryShard();
        if (isForwarded) LeaderCalls.Follow(node, leader);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", SecuredNode.TokenOf("app"));
        Assert.Equal("OK", await client.AskAsync("EVAL", "redis.call('GET', 'r') return redis.call('MSET', 'a', 1, 'w', 1)", "0"));
        string[] forbidden =
            ["'GET', 'w'", "'SET', 'r', 1", "'MGET', 'a', 'b'", "'COPY', 'w', 'a2'", "'PUBLISH', 'r', 1", "'PUBSUB', 'NUMSUB', 'b'"];
        foreach (string call in forbidden)
        {
            string script = $"redis.call('INCR', 'a') redis.call('SELECT', 1) pcall(redis.pcall, {call})";
            Assert.StartsWith("-NOPERM", await client.AskAsync("EVAL", script, "0"), StringComparison.Ordinal);
            await client.AskAsync("MULTI");
            await client.AskAsync("EVAL", script, "0");
            Assert.StartsWith("-NOPERM", await client.AskAsync("EXEC"), StringComparison.Ordinal);
        }

        Assert.Equal("[\"a\"]", await client.AskAsync("EVAL_RO", "return redis.call('KEYS', '*')", "0"));
        await client.AskLineAsync("MSET w1 1 w2 1 w3 1"); // a cursor must not show that there are such keys
        Assert.Equal("[\"0\" []]", await client.AskAsync("EVAL_RO", "return redis.call('SCAN', 0, 'MATCH', 'w*', 'COUNT', 1)", "0"));
        string[] replies =
            await client.AskLinesAsync("GET a", "PUBLISH w 1", "PUBLISH r 1", "SUBSCRIBE w", "PSUBSCRIBE b*", "SCRIPT FLUSH");
        Assert.Equal(["\"1\"", ":0", "-NOPERM", "-NOPERM", "-NOPERM", "-NOPERM"], replies.Select(static reply => reply.Split(' ')[0]));
    }
}
