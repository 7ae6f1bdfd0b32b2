using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Server.Hosting;
using Xunit;
using static Gache.Server.Tests.Access.AclTests;

namespace Gache.Server.Tests.Access;

/// <summary>P13: users without the cluster's key, through forwarding, restarts, a restore and a new key.</summary>
public sealed class AclClusterTests
{
    [Fact]
    public async Task A_change_holds_at_once_at_another_node_and_at_the_leader_that_it_forwards_to()
    {
        await using var nodes = new ServerGroup();
        await nodes.StartTwoShardsAsync("--requirepass", "root", "--redis-mode", "standalone");
        await PlayAsync(PortOf(nodes, 1), "AUTH root => OK\nHSET {a}h f v => :1\nACL SETUSER u on >p ~a ~*h &?a?c +@all -@hash => OK");
        await PlayAsync(PortOf(nodes, 0), """
            AUTH u p => OK
            EVAL return(redis.call('SET','a',1)) 1 a => OK
            EVAL return(redis.call('SET','{a}c',1)) 1 a => -NOPERM
            EVAL return(redis.call('PUBLISH','{a}c',1)) 1 a => :0
            EVAL return(redis.call('PUBLISH','a',1)) 1 a => -NOPERM
            EVAL return(redis.call('HLEN','{a}h')) 1 a => -NOPERM
            """);
        await PlayAsync(PortOf(nodes, 1), """
            AUTH root => OK
            ACL LOG 1 => [["count" :1 "reason" "command" "context" "lua" "object" "hlen"
            """);
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Basic", Convert.ToBase64String("u:p"u8)) } };
        CancellationToken cancel = TestContext.Current.CancellationToken;
        Assert.Equal("1", await http.GetStringAsync($"http://{nodes.Api(0)}/key/a", cancel));
        using HttpResponseMessage hash = await http.GetAsync($"http://{nodes.Api(0)}/key/%7Ba%7Dh", cancel);
        Assert.Equal(HttpStatusCode.Forbidden, hash.StatusCode);
    }

    [Fact]
    public async Task The_shared_password_can_lose_commands_but_not_its_role_or_the_way_back()
    {
        const string Kept = "-ERR the user 'default' has the password";
        await using var nodes = new ServerGroup();
        await nodes.StartTwoShardsAsync("--requirepass", "root", "--redis-mode", "standalone");
        using RespClient app = await RespClient.OpenAsync(PortOf(nodes, 0)), blocked = await RespClient.OpenAsync(PortOf(nodes, 0));
        Assert.Equal(["OK", "[]"], await app.AskLinesAsync("AUTH root", "KEYS *"));
        await blocked.AskLineAsync("AUTH root");
        Task<string> pop = blocked.AskLineAsync("BLPOP q 0");
        await Polling.UntilAsync(async () => (await app.AskLineAsync("CLIENT LIST")).Contains("flags=b", StringComparison.Ordinal));
        await PlayAsync(PortOf(nodes, 1), $"""
            AUTH root => OK
            ACL SETUSER default -keys -scan => OK
            ACL SETUSER default -acl => {Kept}
            ACL SETUSER default -@all +get => {Kept}
            ACL SETUSER default -get resetchannels => {Kept}
            ACL SETUSER default -get >other => {Kept}
            ACL SETUSER default off => {Kept}
            ACL SETUSER other on >p => OK
            ACL USERS => ["default" "other"]
            ACL DRYRUN default KEYS * => "User default has no permissions
            """);

        Assert.StartsWith("-NOPERM", await app.AskLineAsync("KEYS *"), StringComparison.Ordinal);
        await PlayAsync(PortOf(nodes, 0), """
            AUTH root => OK
            EVAL return(redis.call('KEYS','*')) 0 => -NOPERM
            RPUSH q job => :1
            """);
        Assert.Equal("""["q" "job"]""", await pop);
        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", "root") } };
        foreach ((string path, int status) in new[] { ("keys", 403), ("key/a", 404), ("top", 200), ("cluster", 200), ("access", 200) })
        {
            using HttpResponseMessage answer = await http.GetAsync($"http://{nodes.Api(0)}/{path}", TestContext.Current.CancellationToken);
            Assert.Equal((path, status), (path, (int)answer.StatusCode));
        }

        Assert.Equal(["OK", "[]"], await app.AskLinesAsync("ACL SETUSER default +@all", "KEYS *"));
    }

    [Fact]
    public async Task Imported_users_keep_a_lone_node_closed_through_a_restore_and_a_new_key()
    {
        const string Holds = "GET a => -NOAUTH\nAUTH App p => OK\nGET a => nil\nGET b => -NOPERM";
        await using var nodes = new ServerGroup();
        (string file, string key, string backup) = ($"{nodes.FolderOf(0)}.acl", $"{nodes.FolderOf(0)}.key", $"{nodes.FolderOf(0)}.backup");
        string[] at = ["--at", nodes.Api(0)];
        await RestartAsync();
        const string Lines = "\uFEFF# users\r\nuser default off\r\n\r\nuser App  on >p ~a +get\r\n";
        await File.WriteAllTextAsync(file, $"{Lines}user odd on -gte", TestContext.Current.CancellationToken);
        await TypeAsync(1, "odd: refused: Error in ACL SETUSER modifier '-gte'", ["import", "--users", file, .. at]);
        await PlayAsync(PortOf(nodes, 0), """ACL LIST => ["user default on nopass ~* &* +@all"]""");
        await File.WriteAllTextAsync(file, Lines, TestContext.Current.CancellationToken);
        await TypeAsync(0, "App: would be copied", ["import", "--users", file, "--dry-run", .. at]);
        await TypeAsync(64, "write 'shop:'", ["access", "add", "shop", "--write", "shop:*", .. at]);
        await TypeAsync(0, "default: copied", ["import", "--users", file, .. at]);
        await PlayAsync(PortOf(nodes, 0), Holds);
        await RestartAsync();
        await PlayAsync(PortOf(nodes, 0), Holds);
        await IsRefusedAsync("--requirepass", "--raft-addr", nodes.Raft(0));
        string mark = Path.Combine(nodes.FolderOf(0), "users-in-redis-conf");
        await File.WriteAllTextAsync(mark, "", TestContext.Current.CancellationToken);
        await IsRefusedAsync("gache import --users");
        File.Delete(mark);

        await TypeAsync(0, "", ["key", "new", key]);
        at = [.. at, "--as", key];
        await RestartAsync("--cluster-key", key, "--insecure-cluster");
        await File.WriteAllTextAsync(file, "user default on nopass ~* &* +@all", TestContext.Current.CancellationToken);
        await TypeAsync(0, "default: skipped", ["import", "--users", file, "--overwrite", .. at]);
        await PlayAsync(PortOf(nodes, 0), Holds);
        await TypeAsync(1, "default: different", ["import", "--users", file, "--verify", .. at]);
        await TypeAsync(1, "gache access sign", ["key", "rotate", key, "--at", nodes.Api(0)]);
        await TypeAsync(0, "", ["backup", backup, .. at]);
        await TypeAsync(1, "App  ~a", ["access", "sign", .. at]);
        await TypeAsync(0, "signed", ["access", "sign", "--yes", .. at]);
        await PlayAsync(PortOf(nodes, 0), Holds);
        await IsRefusedAsync("--cluster-key");

        Directory.Delete(nodes.FolderOf(0), recursive: true);
        await TypeAsync(0, "were not signed", ["restore", backup, "--raft-dir", nodes.FolderOf(0)]);
        await RestartAsync();
        await PlayAsync(PortOf(nodes, 0), Holds);

        async Task RestartAsync(params string[] options)
        {
            await nodes.StopAllAsync();
            await nodes.StartWithoutClusterPort(0, options).IsReadyAsync();
        }

        async Task IsRefusedAsync(string advice, params string[] options)
        {
            await nodes.StopAllAsync();
            ProcessTests.Run run = nodes.StartWithoutClusterPort(0, options);
            await Polling.UntilAsync(() => run.Ended.IsCompleted);
            Assert.Equal(ServerExitCode.Usage, await run.Ended);
            Assert.Contains(advice, run.Errors, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Requests_from_before_the_first_user_end_when_default_is_restricted()
    {
        await using var nodes = new ServerGroup();
        await nodes.StartWithoutClusterPort(0).IsReadyAsync();
        var node = IPEndPoint.Parse(nodes.Api(0));
        using RespClient admin = await RespClient.OpenAsync(node), blocked = await RespClient.OpenAsync(node);
        using RawConnection watch = await BeginAsync("/watch?key=k"), subscription = await BeginAsync("/redis/subscribe/c");
        Task<string> pop = blocked.AskLineAsync("BLPOP q 0");
        await AwaitBlockedAsync(admin);
        Assert.Equal(["OK", "OK"], await admin.AskLinesAsync("ACL SETUSER a on >p ~* &* +@all", "AUTH a p"));
        Assert.False(pop.IsCompleted);

        Assert.Equal("OK", await admin.AskLineAsync("ACL SETUSER default off"));
        await admin.AskLinesAsync("RPUSH q secret", "PUBLISH c secret");

        Assert.StartsWith("-", await pop, StringComparison.Ordinal);
        Assert.Equal(":1", await admin.AskLineAsync("LLEN q"));
        await watch.ReadToEndAsync();
        Assert.Equal(-1, (await subscription.ReadToEndAsync()).AsSpan().IndexOf("secret"u8));

        async Task<RawConnection> BeginAsync(string target)
        {
            RawConnection stream = await RawConnection.OpenAsync(node);
            await stream.SendAsync($"GET {target} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer x\r\nConnection: close\r\n\r\n");
            await stream.BeginsAsync();
            return stream;
        }
    }

    private static int PortOf(ServerGroup nodes, int node) => IPEndPoint.Parse(nodes.Api(node)).Port;

    private static async Task TypeAsync(int exitCode, string text, string[] line)
    {
        using var output = new StringWriter();
        int ended = await TypedCommand.RunAsync(line, output, output);
        Assert.True(ended == exitCode && output.ToString().Contains(text, StringComparison.Ordinal), $"{ended}: {output}");
    }
}
