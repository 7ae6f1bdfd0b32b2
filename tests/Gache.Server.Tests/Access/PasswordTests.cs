using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Primitives.Keys;
using Gache.Redis;
using Gache.Replication.Node.Founding;
using Gache.Server.Http;
using Gache.Server.Http.Cluster;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Logs in with the password of <c>--requirepass</c>, and with those of users (P13).</summary>
public sealed class PasswordTests
{
    internal const string Secret = "=open: sesame\u00e4";

    private static readonly string SecretBytes = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(Secret)); // as RespClient takes them

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Each_command_needs_the_password(bool hasKey)
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => WithPassword(settings, hasKey));
        foreach (RedisCommand command in RedisCommands.All.Where(one => one.Name is not ("AUTH" or "QUIT" or "RESET")))
        {
            int count = Enumerable.Range(1, 20).First(command.Takes);
            string[] words = [command.Name, .. Enumerable.Repeat("0.001", count - 1)]; // as a timeout it is short
            using RespClient client = await RespClient.OpenAsync(node.EndPoint);
            string none = await client.AskAsync(words);
            Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "wrong"), StringComparison.Ordinal);
            string wrong = await client.AskAsync(words);
            Assert.Equal("OK", await client.AskAsync("AUTH", SecretBytes));
            if (command.Name == "SYNC") await client.AskLineAsync("REPLCONF listening-port 1"); // so it gets a reply, and no file
            string right = await client.AskAsync(words);
            Assert.Equal(
                (command.Name, "-NOAUTH", "-NOAUTH", false),
                (command.Name, none.Split(' ')[0], wrong.Split(' ')[0], right.Split(' ')[0] is "-NOAUTH" or "-NOPERM"));
        }
    }

    [Theory]
    [InlineData("AUTH old", "OK", "PONG")]
    [InlineData("AUTH default new", "OK", "PONG")]
    [InlineData("HELLO 3 SETNAME auth AUTH default new", "{\"server\"", "PONG")]
    [InlineData("AUTH OLD", "-WRONGPASS", "-NOAUTH")]
    [InlineData("AUTH ann old", "-WRONGPASS", "-NOAUTH")]
    [InlineData("AUTH default old old", "-ERR syntax", "-NOAUTH")]
    [InlineData("HELLO 3 AUTH default other", "-WRONGPASS", "-NOAUTH")]
    [InlineData("HELLO 4 AUTH default old", "-NOPROTO", "-NOAUTH")]
    public async Task Both_passwords_are_valid_in_each_form_of_a_login(string line, string reply, string ping)
    {
        await using TestNode node = await StartAsync("old\nnew");
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal([reply, ping], (await client.AskLinesAsync(line, "PING")).Zip([reply, ping], (got, start) => got[..start.Length]));
    }

    [Fact]
    public async Task A_request_does_not_inherit_the_login_of_its_connection()
    {
        await using TestNode node = await StartAsync("old");
        using RawConnection connection = await node.ConnectAsync();
        for (int i = 0; i < GuessLimit.Burst + 3; i++) // so the last logins wait
        {
            Assert.Equal(200, await AskAsync(i % 2 == 0 ? Basic("", "old") : "Authorization: Bearer old\r\n"));
            Assert.Equal(401, await AskAsync(""));
            Assert.Equal(401, await AskAsync(Basic("default", $"wrong{i}")));
        }

        async Task<int> AskAsync(string login)
        {
            await connection.SendAsync($"GET /cluster HTTP/1.1\r\nHost: localhost\r\n{login}\r\n");
            return (await connection.ReadAsync()).Status;
        }
    }

    [Fact]
    public async Task The_line_nopass_lets_clients_in_without_a_login_but_not_with_a_wrong_one()
    {
        await using TestNode node = await StartAsync("old\nnopass");
        Assert.Equal(200, (await node.AskAsync("GET", "/readyz")).Status);
        Assert.Equal(200, (await node.AskAsync("GET", "/cluster")).Status);
        Assert.Equal(401, (await node.AskAsync("GET", "/cluster", Basic("default", "nopass"))).Status);
        Assert.Equal(1, node.Host.Parts.AccessLog!.Anonymous);
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(["PONG", "OK"], await client.AskLinesAsync("PING", "AUTH old"));
    }

    [Theory]
    [InlineData("old\nnew", HttpStatusCode.OK)]
    [InlineData("old\nother", HttpStatusCode.Unauthorized)]
    public async Task A_node_tries_both_of_its_passwords_at_another_node(string own, HttpStatusCode expected)
    {
        await using TestNode node = await StartAsync("new");
        using HttpClient http = JoinClient.CreateHttpClient(passwords: new(PasswordOptionTests.ReadFile(own, out _)!));
        using var body = new StringContent("1");
        var url = new Uri($"http://{node.EndPoint}/key/a");
        using HttpResponseMessage answer = await http.PostAsync(url, body, TestContext.Current.CancellationToken);
        Assert.Equal(expected, answer.StatusCode);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("other")]
    public async Task A_refused_password_is_no_unclear_report(string? own)
    {
        await using TestNode node = await StartAsync("new");
        using HttpClient http =
            JoinClient.CreateHttpClient(passwords: own is null ? null : new(PasswordOptionTests.ReadFile(own, out _)!));
        FolderReport? report = await new JoinClient(http).ReportAsync(node.EndPoint.ToString(), TestContext.Current.CancellationToken);
        Assert.Equal(FolderReport.NeedsPassword, report);
    }

    [Fact]
    public async Task A_password_is_replaced_while_clients_stay_and_the_users_of_the_old_one_can_be_found()
    {
        await using TestNode node = await StartAsync("old\nnopass");
        using RespClient stays = await RespClient.OpenAsync(node.EndPoint), moves = await RespClient.OpenAsync(node.EndPoint);
        using RawConnection http = await node.ConnectAsync();
        Assert.Equal("OK", await stays.AskLineAsync("AUTH old"));
        Assert.Matches("^PONG-WRONGPASS", string.Concat(await moves.AskLinesAsync("PING", "AUTH new")));

        Replace("new\nold");
        Assert.Matches("^-NOAUTH.*OK$", string.Concat(await moves.AskLinesAsync("PING", "AUTH new")));
        Assert.Equal(404, await StatusWithOldAsync());
        Assert.Equal(2, (await moves.AskLineAsync("CLIENT LIST")).Split(" password=second").Length);
        string metrics = (await node.AskAsync("GET", "/metrics", Basic("default", "new"))).Text;
        Assert.Matches(@"gache_redis_second_password_clients\S* 1\b", metrics);
        Assert.Matches(@"gache_access_second_password_total\S* 1\b", metrics);

        Replace("new");
        Assert.Equal(401, await StatusWithOldAsync());
        Assert.StartsWith("-WRONGPASS", await moves.AskLineAsync("AUTH old"), StringComparison.Ordinal);
        Assert.Equal(2, (await stays.AskLineAsync("CLIENT LIST")).Split(" password=removed").Length);

        void Replace(string file) => node.Host.Settings.RequiredPasswords!.Replace(PasswordOptionTests.ReadFile(file, out _)!);

        async Task<int> StatusWithOldAsync()
        {
            await http.SendAsync($"GET /key/a HTTP/1.1\r\nHost: localhost\r\n{Basic("default", "old")}\r\n");
            return (await http.ReadAsync()).Status;
        }
    }

    [Fact]
    public async Task No_reply_shows_the_password()
    {
        await using TestNode node = await TestNode.StartAsync(
            settings => WithPassword(settings, hasKey: false) with { Defaults = new() { SlowLogMicroseconds = 0 } });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        await client.AskAsync("AUTH", SecretBytes);
        string replies = string.Concat(await client.AskLinesAsync(
            "AUTH sesame", "HELLO 2 AUTH sesame", "CONFIG SET requirepass sesame", "ACL SETUSER default >sesame", "CONFIG GET *",
            "INFO everything", "CLIENT LIST", "SLOWLOG GET 100"));
        Assert.Contains("[\"CONFIG\" \"... (3 more arguments)\"]", replies, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", replies, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_password_of_a_user_has_its_rights_costs_one_slow_hash_and_ends_when_it_is_revoked()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("ann", new AccessUser { Read = [[(byte)'a']] }));
        RawAnswer made = await AddAsync(node, "sesame");
        Assert.Matches("^{\"id\":\"[0-9a-f]{8}\"}$", made.Text);
        await InForceAsync(node, made);

        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "ann", "sesame\0"), StringComparison.Ordinal);
        Assert.StartsWith("-WRONGPASS", await client.AskAsync("AUTH", "ann", "wrong"), StringComparison.Ordinal);
        Authenticator logins = node.Host.Parts.Logins;
        var clock = Stopwatch.StartNew();
        LoginResult[] storm = await Task.WhenAll(
            Enumerable.Range(0, 1_000).Select(i => logins.CheckAsync("ann", "sesame", new IPAddress(i % 50)).AsTask()));
        bool mayGiveUp = clock.Elapsed >= GuessLimit.LongestWait; // on a crowded machine the one hash can take so long
        Assert.All(storm.Where(one => !mayGiveUp || one.Outcome != LoginOutcome.Busy), one => Assert.Equal("ann", one.Grant?.Name));
        Assert.Equal(403, (await node.AskAsync("GET", "/key/b", Basic("ann", "sesame"))).Status);
        string[] replies = await client.AskLinesAsync("AUTH sesame", "AUTH root sesame", "AUTH ann other", "AUTH ann sesame", "GET a");
        Assert.Equal(["-WRONGPASS", "-WRONGPASS", "-WRONGPASS", "OK", "nil"], replies.Select(reply => reply.Split(' ')[0]));
        Assert.Equal(2, logins.SlowHashes); // the first wrong password, and the first right one

        await InForceAsync(node, await node.AskAsync("DELETE", "/access/ann/tokens", SecuredNode.LoginOf("root")));
        Assert.StartsWith("-NOAUTH", await client.AskLineAsync("GET a"), StringComparison.Ordinal);
        Assert.StartsWith("-WRONGPASS", await client.AskLineAsync("AUTH ann sesame"), StringComparison.Ordinal);
    }

    [ThoroughFact]
    public async Task A_user_has_at_most_two_passwords_and_each_has_its_own_salt()
    {
        await using TestNode node = await SecuredNode.StartAsync(("ann", AccessUser.Nobody));
        AssertProblem.Is(await AddAsync(node, ""), 400, "body-malformed");
        RawAnswer first = await AddAsync(node, "sesame");
        await InForceAsync(node, await AddAsync(node, "second"));
        Assert.Equal(first.Text, (await AddAsync(node, "sesame")).Text); // it keeps its id
        Assert.Contains("maximum of 2 passwords", (await AddAsync(node, "third")).Text, StringComparison.Ordinal);

        string[] stored = [.. node.Host.Parts.Access!.Rules!.PasswordsOf("ann").Select(one => one.Hash).Distinct()];
        Assert.Equal(2, stored.Select(hash => hash.Split('$')[2]).Distinct().Count());
        Assert.All(stored, hash => Assert.Matches(@"^pbkdf2-sha256\$600000\$[0-9a-f]{32}\$[0-9a-f]{64}$", hash));
        RawAnswer list = await node.AskAsync("GET", "/access", SecuredNode.LoginOf("root"));
        Assert.DoesNotContain("pbkdf2", list.Text, StringComparison.Ordinal);
    }

    internal static string Basic(string name, string password) =>
        $"Authorization: Basic {Convert.ToBase64String(Encoding.UTF8.GetBytes($"{name}:{password}"))}\r\n";

    internal static ApiSettings WithPassword(ApiSettings settings, bool hasKey)
    {
        Assert.True(Passwords.TryParse(Secret, out Passwords? passwords, out _));
        return settings with { Passwords = passwords, Access = hasKey ? new AccessOptions(static () => SecuredNode.Key) : null };
    }

    private static Task<TestNode> StartAsync(string file) =>
        TestNode.StartAsync(settings => settings with { Passwords = PasswordOptionTests.ReadFile(file, out _) });

    private static Task<RawAnswer> AddAsync(TestNode node, string password) =>
        node.AskAsync("POST", "/access/ann/tokens", SecuredNode.LoginOf("root"), $$"""{"password":"{{password}}"}""");

    private static Task InForceAsync(TestNode node, RawAnswer change) =>
        SecuredNode.HasAsync(node, ulong.Parse(change[Headers.Revision]!, CultureInfo.InvariantCulture));
}
