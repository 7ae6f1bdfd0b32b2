using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Server.Tests.Transfer;
using Xunit;
using static Gache.Server.Tests.Access.AclTests;

namespace Gache.Server.Tests.Access;

/// <summary>P13: a server that somebody locks is locked, and the command fails if it is not.</summary>
public sealed class AclLockingTests : IDisposable
{
    private readonly string file = Path.GetTempFileName();
    private readonly string aclFile = Path.GetTempFileName();

    public void Dispose()
    {
        File.Delete(file);
        File.Delete(aclFile);
    }

    [Theory]
    [InlineData("off")]
    [InlineData(">secret")]
    public async Task Only_the_connection_that_locks_default_keeps_that_user(string rule)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient setup = await RespClient.OpenAsync(node.EndPoint), other = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("PONG", await other.AskLineAsync("PING"));

        Assert.Equal(["OK", "OK", "OK"], await setup.AskLinesAsync($"ACL SETUSER default {rule}", "ACL SAVE", "ACL SETUSER default -get"));

        Assert.StartsWith("-NOPERM", await setup.AskLineAsync("GET a"), StringComparison.Ordinal);
        Assert.StartsWith("-NOAUTH", await other.AskLineAsync("PING"), StringComparison.Ordinal);
        await PlayAsync(node.EndPoint.Port, "AUTH default wrong => -WRONGPASS\nPING => -NOAUTH");
    }

    [Fact]
    public async Task A_connection_that_has_kept_its_user_loses_it_when_another_turns_it_off()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient own = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(
            "PONG", (await own.AskLinesAsync("ACL SETUSER a on >p +@all", "AUTH a p", "ACL SETUSER a off", "PING"))[^1]);
        await PlayAsync(node.EndPoint.Port, "AUTH a p => -WRONGPASS\nACL SETUSER a on => OK\nACL SETUSER a off => OK");
        Assert.StartsWith("-NOAUTH", await own.AskLineAsync("PING"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Idle_connections_end_with_their_user_or_their_channel()
    {
        await using var nodes = new ServerGroup();
        await nodes.StartWithoutClusterPort(0).IsReadyAsync();
        var node = IPEndPoint.Parse(nodes.Api(0));
        using RespClient own = await RespClient.OpenAsync(node), idle = await RespClient.OpenAsync(node);
        using RespClient subscriber = await RespClient.OpenAsync(node);
        await own.AskLinesAsync("ACL SETUSER a on >p &c? +@all", "AUTH a p");
        await idle.AskLineAsync("AUTH a p");
        await subscriber.AskLinesAsync("AUTH a p", "PSUBSCRIBE c?");

        Assert.Equal(["OK", ":1"], await own.AskLinesAsync("ACL SETUSER a resetchannels &c? &d", "PUBLISH c1 m"));
        await own.AskLineAsync("ACL SETUSER a resetchannels &c2");
        Assert.True(await subscriber.SkipUntilClosedAsync());
        Assert.Equal(["PONG", ":1"], [await idle.AskLineAsync("PING"), await own.AskLineAsync("ACL DELUSER a")]);
        Assert.True(await own.IsClosedAsync() && await idle.IsClosedAsync());
    }

    [Fact]
    public async Task A_node_that_keeps_no_users_refuses_to_save_them()
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { IsTemporary = true });
        await PlayAsync(node.EndPoint.Port, "ACL SETUSER a => OK\nACL SAVE => -ERR This Redis instance is not configured");
    }

    [Fact]
    public async Task Rules_replace_the_first_password_of_a_redis_conf()
    {
        await using TestNode node = await StartWithPasswordAsync(yieldsToRules: true);
        using RespClient app = await RespClient.OpenAsync(node.EndPoint);
        await app.AskLineAsync("AUTH root");

        await PlayAsync(node.EndPoint.Port, "AUTH root => OK\nACL SETUSER default >new <root -get => OK\nGET a => -NOPERM");

        Assert.Matches("^-NOPERM.*OK$", string.Concat(await app.AskLinesAsync("GET a", "SET a 1")));
        await PlayAsync(node.EndPoint.Port, "PING => -NOAUTH\nAUTH root => -WRONGPASS\nAUTH new => OK\nGET a => -NOPERM");
        Assert.Equal(401, (await node.AskAsync("GET", "/key/a", PasswordTests.Basic("default", "root"))).Status);
    }

    [Theory]
    [InlineData("user default on >root ~* &* +@all -@dangerous", "--cluster-key")]
    [InlineData("user default off", "--cluster-key")]
    [InlineData("user default off", "--cluster-key", "--overwrite")] // the node refuses it after it has stored the other user
    [InlineData("user root on >p ~a +get", "with more permissions")]
    [InlineData("user odd on (+get)", "does not support selectors")]
    public async Task An_import_that_would_leave_a_user_with_more_copies_nobody(string line, string advice, params string[] options)
    {
        await using TestNode node = await StartWithPasswordAsync(yieldsToRules: false, "root\nnopass");
        await PlayAsync(node.EndPoint.Port, "ACL SETUSER root on >p ~* +get => OK");
        await File.WriteAllTextAsync(file, $"user app on >p ~* +@all\n{line}", TestContext.Current.CancellationToken);
        using var output = new StringWriter();

        Assert.Equal(1, await TypedCommand.RunAsync(["import", "--users", file, "--at", $"{node.EndPoint}", .. options], output, output));

        Assert.Contains(advice, output.ToString(), StringComparison.Ordinal);
        await PlayAsync(node.EndPoint.Port, """ACL USERS => ["default" "root"]""");
    }

    [Fact]
    public async Task An_import_does_not_change_a_default_that_the_next_start_would_reset()
    {
        await using TestNode node = await StartWithPasswordAsync(yieldsToRules: true, "root\nnopass");

        Assert.Contains("Set aclfile", await ImportAsync(node.EndPoint.Port, "user default on >p ~a +@all", 1), StringComparison.Ordinal);

        await PlayAsync(node.EndPoint.Port, "AUTH root => OK\nGET b => nil");
    }

    [Theory]
    [InlineData("+@all", 0)]
    [InlineData("+@all -@dangerous", 1)] // it could not send ACL SAVE
    public async Task An_import_that_changes_default_saves_the_aclfile(string commands, int exitCode)
    {
        AccessDocument first = AccessDocument.Empty.With("default", UserRules.OpenDefault);
        var users = new ConfiguredUsers(first, TimeProvider.System) { FilePath = aclFile };
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { ConfiguredUsers = users });

        await ImportAsync(node.EndPoint.Port, $"user default on >p ~a {commands}", exitCode);

        Assert.Equal(exitCode == 0, AclFile.Read(aclFile).Exists(static line => line.Rules.Contains("~a")));
        await PlayAsync(node.EndPoint.Port, exitCode == 0 ? "GET b => -NOAUTH" : "GET b => nil");
    }

    [Theory]
    [InlineData("-ERR no", ":1", "a: not copied")]
    [InlineData("-MISCONF the disk is full", ":1", "a: not copied")] // this error ends the whole transfer
    [InlineData("-ERR no", "-NOAUTH gone", "The user may have been stored")]
    public async Task An_import_also_undoes_a_user_whose_reply_was_lost(string retry, string removal, string outcome)
    {
        int tries = 0, removals = 0;
        using var target = new ScriptedRedis();
        target.Replace = line => line.Split(' ') switch
        {
            ["ACL", "LIST"] => "*0",
            ["ACL", "SETUSER", "b", ..] => Interlocked.Increment(ref tries) == 1 ? "" : retry,
            ["ACL", "DELUSER", _] when Interlocked.Increment(ref removals) > 0 => removal,
            ["ACL", ..] => "+OK",
            _ => null,
        };

        Assert.Contains(outcome, await ImportAsync(target.Port, "user a on\nuser b on", 1), StringComparison.Ordinal);

        Assert.Equal(2, removals);
    }

    private async Task<string> ImportAsync(int port, string lines, int exitCode)
    {
        await File.WriteAllTextAsync(file, lines, TestContext.Current.CancellationToken);
        using var output = new StringWriter();
        int code = await TypedCommand.RunAsync(["import", "--users", file, "--overwrite", "--at", $"127.0.0.1:{port}"], output, output);
        Assert.True(code == exitCode, output.ToString());
        return output.ToString();
    }

    private Task<TestNode> StartWithPasswordAsync(bool yieldsToRules, string lines = "root")
    {
        File.WriteAllText(file, lines);
        Assert.True(Passwords.TryRead(file, out Passwords? passwords, out _));
        var required = new RequiredPasswords(passwords) { YieldsToRules = yieldsToRules };
        return TestNode.StartRealAsync(settings => settings with { RequiredPasswords = required });
    }
}
