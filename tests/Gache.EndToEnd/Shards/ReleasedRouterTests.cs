using System.Text;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>P13: a routing-only node of the real 0.8.0 holds back no feature level, and so meets logins that it cannot serve.</summary>
public sealed class ReleasedRouterTests
{
    private const string Root = "root", Suffix = "-has-a-password-of-its-own";

    private static readonly ReleasedProgram Released = ReleasedProgram.Named(ReleasedProgram.Latest);

    [Fact]
    public async Task An_old_router_admits_no_newer_login_and_keeps_all_of_them_when_it_changes_the_users()
    {
        using var folder = new TestFolder();
        await Tool.RunAsync(folder, 0, ServerBinary.Cli, "key", "new", "cluster.key");
        string port = $"{Ports.Free()}";
        string[] logins =
            ["--requirepass", Root, "--cluster-key", folder["cluster.key"], "--insecure-cluster", "--redis-mode", "standalone"];
        await using Node member = NewNode("member", "--cluster-port", port, "--cluster-slot", "0-16383");
        await using Node router = NewNode("router", "--cluster-port", $"{Ports.Free()}", "--cluster-members", $"127.0.0.1:{port}");
        await Released.StartReadyAsync(member);
        foreach (string name in (string[])["plain", "paused", "limited"]) await AddAtOldAsync(name);
        Assert.Equal(0, await member.StopAsync());
        await member.StartReadyAsync();
        await Released.StartReadyAsync(router);

        const string NeedsUpgrade = "gache cluster upgrade", AddUser = "ACL SETUSER dev on >pw %R~* +@all";
        foreach (string name in (string[])["plain", "paused", "limited"]) await PutAsync(member, name, "");
        Assert.Contains(NeedsUpgrade, (await PutAsync(member, "paused", ""","suspended":true""")).Text, StringComparison.Ordinal);
        Assert.Contains(NeedsUpgrade, (await PutAsync(member, "limited", ""","forbid":["keys"]""")).Text, StringComparison.Ordinal);
        Assert.Contains(NeedsUpgrade, await AskAsync(member, Root, "CLIENT APPLICATION plain", AddUser), StringComparison.Ordinal);
        await Wait.UntilAsync("the router has the password", async () => await AskAsync(router, $"paused{Suffix}", "SET a 1") == "OK");

        await Tool.RunAsync(folder, 0, ServerBinary.Cli, "cluster", "upgrade", "-y", "--at", member.Api, "--as", "cluster.key");
        Assert.Equal(200, (await PutAsync(member, "paused", ""","suspended":true""")).Status);
        Assert.Equal(200, (await PutAsync(member, "limited", ""","forbid":["keys"]""")).Status);
        Assert.Contains("\"slot\"", (await PutAsync(member, "shop", ""","memoryBytes":1048576""")).Text, StringComparison.Ordinal);
        Assert.Equal("OK", await AskAsync(member, Root, "CLIENT APPLICATION plain", AddUser));

        // The router writes and signs the document, and derives a table of applications that lacks three of them.
        Assert.Equal("OK", await AskAsync(router, Root, "ACL SETUSER ann on >pw ~* +@all"));
        Assert.Equal(400, (await router.Client.SendAsync(HttpMethod.Put, $"{router.Url}/apps/shop")).Status);
        Assert.Equal(200, (await router.Client.SendAsync(HttpMethod.Put, $"{router.Url}/apps/later")).Status);
        foreach (string login in (string[])[$"shop{Suffix}", $"shop shop{Suffix}", $"paused{Suffix}", $"limited{Suffix}", "dev pw"])
            Assert.StartsWith("-WRONGPASS", await AskAsync(router, login), StringComparison.Ordinal);

        Assert.StartsWith("-ERR", await AskAsync(router, Root, "CLIENT APPLICATION shop"), StringComparison.Ordinal);
        Assert.Equal("OK", await AskAsync(router, $"plain{Suffix}", "SET a plain"));

        await Wait.UntilAsync("the member has the router's document", async () =>
            (await member.Client.SendAsync(HttpMethod.Get, $"{member.Url}/apps/later")).Status == 200);
        Assert.Equal("OK", await AskAsync(member, "ann pw"));
        Assert.Equal("\"plain\"", await AskAsync(member, "dev pw", "GET a"));
        Assert.StartsWith("-NOPERM", await AskAsync(member, $"limited{Suffix}", "KEYS *"), StringComparison.Ordinal);
        Assert.Contains("suspended", await AskAsync(member, $"paused{Suffix}"), StringComparison.Ordinal);
        string[] fill = [.. Enumerable.Range(0, 8).Select(static i => $"SET k{i} {new string('v', 400_000)}")];
        Assert.StartsWith("-OOM", await AskAsync(member, $"shop{Suffix}", fill), StringComparison.Ordinal);

        Node NewNode(string name, params string[] options) =>
            new(name, folder[name], null, [.. logins, .. options]) { HasRaft = false, Password = Root };

        Task AddAtOldAsync(string name) => Wait.ForAnswerAsync(() => member.Client.SendAsync(HttpMethod.Put, $"{member.Url}/apps/{name}"));
    }

    private static Task<Answer> PutAsync(Node node, string name, string fields) => node.Client.SendAsync(
        HttpMethod.Put, $"{node.Url}/apps/{name}", Encoding.UTF8.GetBytes($$"""{"password":"{{name}}{{Suffix}}"{{fields}}}"""));

    /// <summary>Logs in, and sends commands. Returns the first error, or else the last reply.</summary>
    private static async Task<string> AskAsync(Node node, string login, params string[] commands)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        string reply = await client.AskLineAsync($"AUTH {login}");
        for (int i = 0; i < commands.Length && !reply.StartsWith('-'); i++) reply = await client.AskLineAsync(commands[i]);
        return reply;
    }
}
