using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>MULTI, WATCH and MSET on the keys of one shard.</summary>
public sealed class TransactionTests
{
    [Fact]
    public async Task An_EXEC_with_an_argument_ends_the_transaction_and_its_watches()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        const string Aborted = "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command";
        Assert.Equal(
            ["OK", "OK", "QUEUED", Aborted, "OK", "OK", "[]"],
            await client.AskLinesAsync("WATCH a", "MULTI", "SET a 1", "EXEC x", "SET a 2 NX", "MULTI", "EXEC"));
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task A_transaction_lists_and_counts_keys_at_its_place_among_the_commands(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync(
            "MULTI", "dbsize", "RANDOMKEY", "SET a 1", "RANDOMKEY", "PING", "SET b 1", "KEYS a*", "DBSIZE", "SELECT 1", "KEYS *", "EXEC");
        Assert.Equal("[:0 nil OK \"a\" PONG OK [\"a\"] :2 OK []]", replies[^1]);
        Assert.Equal("[:2]", (await client.AskLinesAsync("SELECT 0", "MULTI", "DBSIZE", "EXEC"))[^1]);
        Assert.StartsWith("-ERR SCAN is not supported", (await client.AskLinesAsync("MULTI", "SCAN 0"))[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_transaction_lists_keys_with_a_renamed_command()
    {
        var renamed = new Commands.RenamedCommands();
        renamed.Rename("KEYS", "names");
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { Renamed = renamed });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("[OK [\"a\"]]", (await client.AskLinesAsync("MULTI", "SET a 1", "NAMES *", "EXEC"))[^1]);
    }

    [Fact]
    public async Task A_transaction_that_would_list_the_keys_of_another_shard_has_no_effect()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.TwoShards);
        using RespClient client = await node.ConnectAsync();
        Assert.Equal("[OK [\"{a}1\"]]", (await client.AskLinesAsync("MULTI", "SET {a}1 1", "KEYS {a}*", "EXEC"))[^1]);
        Assert.StartsWith("-CROSSSLOT", (await client.AskLinesAsync("MULTI", "SET b 1", "KEYS *", "EXEC"))[^1], StringComparison.Ordinal);
        Assert.Equal("nil", await client.AskLineAsync("GET b"));
    }

    [Fact]
    public async Task A_transaction_lists_only_the_keys_of_its_user_who_needs_no_right_to_scripts()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] replies = await client.AskLinesAsync(
            "MSET a 1 b 1", "ACL SETUSER ann on >secret ~a* +@all -@scripting -dbsize", "AUTH ann secret", "MULTI", "KEYS *", "EXEC");
        Assert.Equal(["OK", "OK", "OK", "OK", "QUEUED", "[[\"a\"]]"], replies);
        Assert.StartsWith("-NOPERM", (await client.AskLinesAsync("MULTI", "DBSIZE"))[^1], StringComparison.Ordinal);
    }

    private static readonly Way[] Ways = [Way.Leader, Way.Follower, Way.TwoShards];

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    [InlineData(Way.TwoShards)]
    public async Task Keys_of_several_slots_change_as_one(Way way)
    {
        await using RedisNode node = await RedisNode.StartAsync(way);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        Assert.Equal(["OK", ":0"], await client.AskLinesAsync("MSET b 1 c 2", "MSETNX k 3 c 4"));
        Assert.Equal("[:0 :3]", (await client.AskLinesAsync("WATCH b k", "MULTI", "DECR b", "INCR c", "EXEC"))[^1]);
        Assert.Equal(2, node.First.Writes);

        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("WATCH b", "WATCH k"));
        Assert.Equal("OK", await other.AskLineAsync("SET k 1"));
        Assert.Equal(["OK", "QUEUED", "nil", "\"3\""], await client.AskLinesAsync("MULTI", "INCR c", "EXEC", "GET c"));
    }

    [Theory]
    [InlineData(Way.Leader, "EXPIRE k 50", "nil")]
    [InlineData(Way.Follower, "EXPIRE k 50", "nil")]
    [InlineData(Way.Leader, "PERSIST k", "nil")]
    [InlineData(Way.Leader, "GETEX k EX 50", "nil")]
    [InlineData(Way.Leader, "EXPIRE k 50 NX", "[OK]")] // it changes nothing
    public async Task A_new_expiry_changes_a_watched_key(Way way, string line, string reply)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("SET k 1 EX 100", "WATCH k"));
        await other.AskLineAsync(line);
        Assert.Equal(reply, (await client.AskLinesAsync("MULTI", "SET b 1", "EXEC"))[^1]);
    }

    [Theory]
    [InlineData("PERSIST k")]
    [InlineData("GETEX k PERSIST")]
    public async Task An_expiry_that_was_set_and_removed_changes_a_watched_key(string line)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("SET k 1", "WATCH k"));
        await other.AskLinesAsync("EXPIRE k 50", line);
        Assert.Equal("nil", (await client.AskLinesAsync("MULTI", "SET b 1", "EXEC"))[^1]);
    }

    [Theory]
    [InlineData("SET a 1", "DEL a")]
    [InlineData("RPUSH a 1", "LPOP a")]
    [InlineData("SET a 1", "RENAME a b{a}")]
    [InlineData("SET a 1", "PEXPIREAT a 1")]
    [InlineData("HSET a f 1", "FLUSHALL")]
    public async Task A_transaction_does_nothing_if_a_watched_missing_key_came_and_went(string creates, string removes)
    {
        foreach (Way way in Ways.Where(one => one != Way.TwoShards || removes != "FLUSHALL")) // it would empty only the node's own shard
        {
            await using RedisNode node = await RedisNode.StartRealAsync(way, static usual => usual with { AllowsRedisFlush = true });
            using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
            Assert.Equal("OK", await client.AskLineAsync("WATCH a"));
            await other.AskLineAsync(creates);
            await other.AskLineAsync(removes);
            Assert.Equal(["OK", "QUEUED", "nil", "nil"], await client.AskLinesAsync("MULTI", "SET a mine", "EXEC", "GET a"));

            Assert.Equal("OK", await client.AskLineAsync("WATCH a"));
            await other.AskLinesAsync("SET c{a} 1", "DEL c{a} a");
            Assert.Equal(["OK", "OK", "QUEUED", "[OK]"], await client.AskLinesAsync("WATCH a", "MULTI", "SET a mine", "EXEC"));
        }
    }

    /// <summary>A key that is missing has no revision. It may have been there meanwhile, and the client may have acted on it.</summary>
    [Theory]
    [InlineData("GET a", "\"1\"")]
    [InlineData("MGET b{a} a", "[nil \"1\"]")]
    [InlineData("MGET b a", "[nil \"1\"]")]
    [InlineData("GETRANGE a 0 0", "\"1\"")]
    [InlineData("DEL a", ":1")]
    [InlineData("DEL b a", ":1")]
    [InlineData("SET a 2", "OK")]
    [InlineData("APPEND a 2", ":2")]
    [InlineData("MSET a 2", "OK")]
    [InlineData("MSETNX b{a} 2 a 2", ":0")]
    [InlineData("WATCH a", "OK")]
    public async Task A_transaction_does_nothing_if_a_watched_missing_key_was_seen_to_exist(string command, string reply)
    {
        foreach (Way way in Ways)
        {
            await using RedisNode node = await RedisNode.StartRealAsync(way);
            using RespClient client = await node.ConnectAsync(), other = await node.ConnectAsync();
            Assert.Equal("OK", await client.AskLineAsync("WATCH a"));
            Assert.Equal("OK", await other.AskLineAsync("SET a 1"));
            Assert.Equal(reply, await client.AskLineAsync(command));
            await other.AskLineAsync("DEL a");
            Assert.Equal(["OK", "QUEUED", "nil", "nil"], await client.AskLinesAsync("MULTI", "SET a mine", "EXEC", "GET a"));
        }
    }

    [Theory]
    [InlineData("SET a 1", "nil")]
    [InlineData("GET a", "[OK]")]
    [InlineData("DEL a b", "[OK]")]
    public async Task A_watched_missing_key_changes_only_if_the_client_creates_it(string command, string reply)
    {
        foreach (Way way in Ways)
        {
            await using RedisNode node = await RedisNode.StartRealAsync(way);
            using RespClient client = await node.ConnectAsync();
            Assert.Equal(reply, (await client.AskLinesAsync("WATCH a", command, "DEL a", "MULTI", "SET a mine", "EXEC"))[^1]);
        }
    }

    [Theory]
    [InlineData(Way.Leader)]
    [InlineData(Way.Follower)]
    public async Task Commands_on_the_connection_keep_their_places_between_commands_on_keys(Way way)
    {
        await using RedisNode node = await RedisNode.StartRealAsync(way);
        using RespClient client = await node.ConnectAsync();
        await client.AskLineAsync("HELLO 3");
        string[] replies = await client.AskLinesAsync(
            "MULTI", "PING", "HSET h f 1", "CLIENT SETNAME me", "HGETALL h", "ECHO x", "HMGET h f g", "INCR h", "CLIENT GETNAME", "EXEC");
        Assert.Equal($"[PONG :1 OK {{\"f\" \"1\"}} \"x\" [\"1\" nil] -{Commands.CommandErrors.WrongType} \"me\"]", replies[^1]);
    }

    [Fact]
    public async Task A_transaction_that_does_nothing_does_not_change_the_connection()
    {
        await using RedisNode node = await RedisNode.StartRealAsync(Way.Leader);
        using RespClient client = await node.ConnectAsync();
        string[] replies = await client.AskLinesAsync("WATCH a", "SET a 1", "MULTI", "CLIENT SETNAME me", "EXEC", "CLIENT GETNAME");
        Assert.Equal(["nil", "nil"], replies[^2..]);
    }
}
