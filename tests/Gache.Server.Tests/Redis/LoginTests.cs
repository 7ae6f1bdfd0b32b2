using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Gache.Store;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Commands need the same rights as the requests that do the same (P13).</summary>
public sealed class LoginTests
{
    private static readonly AccessUser OfA = new() { Read = [Bytes("a")], Write = [Bytes("a")] };

    [Fact]
    public async Task A_very_large_command_is_refused_at_once_unless_a_login_comes_before_it()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        byte[] large = RespClient.Encode("SISMEMBER", "a", new string('x', node.Host.Settings.MaxRequestBytes));
        await client.SendAsync(large.AsMemory(0, 100));
        Assert.StartsWith("-NOAUTH", await client.ReadAsync(), StringComparison.Ordinal);
        await client.SendAsync(large.AsMemory(100));
        await client.SendAllAsync(RespClient.Encode("AUTH", "app", SecuredNode.TokenOf("app")), large);
        Assert.Equal(("OK", ":0"), (await client.ReadAsync(), await client.ReadAsync()));
    }

    [Fact]
    public async Task Nothing_is_answered_before_a_login()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        foreach (string line in new[] { "GET a", "SET a 1", "MSET a 1", "PING", "INFO", "DBSIZE", "SCAN 0", "KEYS *", "WATCH a", "MULTI", "CLIENT LIST", "APPEND a b", "HELLO 3", "CLUSTER NODES" })
            Assert.StartsWith("-NOAUTH", await client.AskLineAsync(line), StringComparison.Ordinal);

        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "app", "wrong"), StringComparison.Ordinal);
        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "other", SecuredNode.TokenOf("app")), StringComparison.Ordinal);
        Assert.Equal("OK", await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app")));
        Assert.Equal("OK", await client.AskLineAsync("SET a 1"));
        Assert.Equal("RESET", await client.AskAsync("RESET"));
        Assert.StartsWith("-NOAUTH", await client.AskLineAsync("GET a"), StringComparison.Ordinal);
        Assert.Contains("\"proto\" :3", await client.AskAsync("HELLO", "3", "AUTH", "app", SecuredNode.TokenOf("app")), StringComparison.Ordinal);
        Assert.Equal("\"1\"", await client.AskLineAsync("GET a"));
    }

    [Theory]
    [InlineData("AUTH gache_app", "OK")]
    [InlineData("AUTH app wrong", "-WRONGPASS")]
    [InlineData("HELLO 3 AUTH app gache_app", "{\"server\"")]
    [InlineData("INFO", "-NOAUTH")] // 'anyone' might have had rights
    public async Task A_starting_node_answers_a_login_when_it_knows_the_rights(string line, string expected)
    {
        var access = new AccessOptions(static () => SecuredNode.Key);
        await using TestNode node = await TestNode.StartAsync(settings => settings with { Access = access }, isServing: false);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.SendAllAsync(RespClient.Encode("PING"), RespClient.Encode(line.Split(' ')));
        Assert.StartsWith("-LOADING", await client.ReadAsync(), StringComparison.Ordinal);

        node.Shard.Apply(Command.EncodeSet(ReservedKeys.Access, SecuredNode.With(("app", OfA)).Write(SecuredNode.Key)));
        node.Host.Serve(node.Shard);
        Assert.StartsWith(expected, await client.ReadAsync(), StringComparison.Ordinal);
    }

    /// <summary>Many programs name Redis's only user, <c>default</c>, beside the password. The token alone says who the client is.</summary>
    [Fact]
    public async Task The_name_default_stands_for_the_user_of_the_token()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("AUTH", "default", SecuredNode.TokenOf("app")));
        Assert.Equal("OK", await client.AskLineAsync("SET a 1"));
        Assert.Equal("RESET", await client.AskAsync("RESET"));
        Assert.Contains("\"proto\" :3", await client.AskAsync("HELLO", "3", "AUTH", "default", SecuredNode.TokenOf("app")), StringComparison.Ordinal);
        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "default", "wrong"), StringComparison.Ordinal);

        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin }), ("app", OfA), ("default", OfA)));
        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "default", SecuredNode.TokenOf("app")), StringComparison.Ordinal);
        Assert.Equal("OK", await client.AskAsync("AUTH", "default", SecuredNode.TokenOf("default")));
    }

    [Fact]
    public async Task A_user_reaches_only_the_keys_that_it_may()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA), ("reader", new AccessUser { Read = [[]] }), ("writer", new AccessUser { Write = [[]] }));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", SecuredNode.TokenOf("app"));
        foreach (string line in new[] { "GET b", "SET b 1", "MGET a b", "MSET {a}b 1", "APPEND b x", "DEL a b", "KEYS b*", "SCAN 0 MATCH b*", "DBSIZE", "CLUSTER NODES", "CLIENT LIST", "WATCH b" })
            Assert.StartsWith("-NOPERM", await client.AskLineAsync(line), StringComparison.Ordinal);

        Assert.Equal("OK", await client.AskLineAsync("SET a1 x"));
        Assert.Equal("[\"a1\"]", await client.AskLineAsync("KEYS a*"));
        Assert.Equal("OK", await client.AskAsync("MULTI"));
        Assert.StartsWith("-NOPERM", await client.AskLineAsync("GET b"), StringComparison.Ordinal);
        Assert.StartsWith("-EXECABORT", await client.AskAsync("EXEC"), StringComparison.Ordinal);

        await client.AskAsync("AUTH", "reader", SecuredNode.TokenOf("reader"));
        Assert.Equal("\"x\"", await client.AskLineAsync("GET a1"));
        foreach (string line in new[] { "SET a1 y", "INCR a1", "GETDEL a1", "GETEX a1 EX 5", "EXPIRE a1 5", "SETNX a1 1" })
            Assert.StartsWith("-NOPERM", await client.AskLineAsync(line), StringComparison.Ordinal);

        await client.AskAsync("AUTH", "writer", SecuredNode.TokenOf("writer"));
        Assert.Equal("OK", await client.AskLineAsync("SET a1 y"));
        foreach (string line in new[] { "GET a1", "SET a1 z GET", "INCR a1", "GETSET a1 z", "APPEND a1 z", "TTL a1" })
            Assert.StartsWith("-NOPERM", await client.AskLineAsync(line), StringComparison.Ordinal);
    }

    /// <summary>Programs log in when they connect, and not again.</summary>
    [Fact]
    public async Task An_open_connection_keeps_its_login_when_the_user_loses_a_right()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", new AccessUser { Read = [Bytes("a")], Write = [Bytes("a"), Bytes("b")] }));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app"));
        Assert.Equal("OK", await client.AskLineAsync("SET b 1"));
        await client.AskAsync("MULTI");
        Assert.Equal("QUEUED", await client.AskLineAsync("SET b 2"));
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin }), ("app", OfA)));
        Assert.StartsWith("-NOPERM", await client.AskAsync("EXEC"), StringComparison.Ordinal);
        Assert.StartsWith("-NOPERM", await client.AskLineAsync("SET b 2"), StringComparison.Ordinal);
        Assert.Equal("OK", await client.AskLineAsync("SET a 1"));
        Assert.Equal("1", Encoding.UTF8.GetString((await node.Served.StoredAsync(Bytes("b")))!));
    }

    /// <summary>The answer to EXEC tells whether the watched keys have changed.</summary>
    [Fact]
    public async Task A_transaction_needs_the_right_to_the_keys_that_it_watches()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", new AccessUser { Read = [Bytes("a"), Bytes("b")] }));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app"));
        Assert.Equal("OK", await client.AskLineAsync("WATCH b"));
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin }), ("app", OfA)));
        await client.AskAsync("MULTI");
        Assert.StartsWith("-NOPERM", await client.AskAsync("EXEC"), StringComparison.Ordinal);
        await client.AskAsync("MULTI");
        Assert.Equal("[]", await client.AskAsync("EXEC")); // the first EXEC has ended the watch
    }

    [Fact]
    public async Task A_right_also_ends_for_open_connections()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app"));
        await client.AskAsync("MULTI");
        Assert.Equal("QUEUED", await client.AskLineAsync("SET a 1"));
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        Assert.StartsWith("-NOAUTH", await client.AskAsync("EXEC"), StringComparison.Ordinal);
        Assert.StartsWith("-NOAUTH", await client.AskLineAsync("GET a"), StringComparison.Ordinal);
        Assert.Null(await node.Served.StoredAsync(Bytes("a")));
    }

    /// <summary>In a transaction a client cannot log in again.</summary>
    [Theory]
    [InlineData("EXEC")]
    [InlineData("DISCARD")]
    public async Task A_transaction_ends_even_if_its_end_is_refused(string end)
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app"));
        await client.AskAsync("MULTI");
        Assert.Equal("QUEUED", await client.AskLineAsync("SET a 1"));
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin }), ("next", OfA)));
        Assert.StartsWith("-NOAUTH", await client.AskAsync(end), StringComparison.Ordinal);
        Assert.Equal("OK", await client.AskAsync("AUTH", "next", SecuredNode.TokenOf("next")));
        Assert.Equal("nil", await client.AskLineAsync("GET a"));
    }

    [Fact]
    public async Task A_right_also_ends_within_a_pipeline_whose_client_reads_slowly()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("app", OfA));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "app", SecuredNode.TokenOf("app"));
        Assert.Equal("OK", await client.AskAsync("SET", "a", new string('x', 512 * 1024)));
        await client.SendAllAsync([.. Enumerable.Repeat(RespClient.Encode("GET", "a"), 80)]);
        Assert.StartsWith("\"x", await client.ReadAsync(), StringComparison.Ordinal);
        await SecuredNode.StoreAsync(node, SecuredNode.With(("root", new AccessUser { Roles = Rights.Admin })));
        string last = "";
        for (int replies = 1; replies < 80; replies++) last = await client.ReadAsync();
        Assert.StartsWith("-NOAUTH", last, StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_command_reaches_the_keys_of_gache_itself()
    {
        await using TestNode node = await SecuredNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", "root", SecuredNode.TokenOf("root"));
        Assert.StartsWith("-NOPERM", await client.AskAsync("GET", "\0gache/access"), StringComparison.Ordinal);
        Assert.StartsWith("-NOPERM", await client.AskAsync("SET", "\0gache/access", "x"), StringComparison.Ordinal);
        Assert.Equal("[]", await client.AskLineAsync("KEYS *"));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
