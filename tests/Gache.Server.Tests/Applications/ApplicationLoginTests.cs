using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>P13: how the logins of applications stand beside those of users, and beside clients without a login.</summary>
public sealed class ApplicationLoginTests
{
    [Fact]
    public async Task An_optional_password_adds_no_application_and_lends_none()
    {
        await using var cluster = new ApplicationCluster();
        string file = cluster.PathOf("password");
        await StartAsync("root\n");
        await cluster.AddAsync("shop");
        await cluster.Nodes.StopAllAsync();
        await StartAsync("root\nnopass\n");

        using RespClient anonymous = await cluster.Nodes.ConnectAsync(0);
        await PlayAsync(anonymous, "SET a 1 => OK\nCLIENT APPLICATION shop => -NOPERM");
        Assert.Contains("nopass", (await cluster.AskAsync(HttpMethod.Put, "/apps/blog", "{}")).Json.ToString(), StringComparison.Ordinal);

        async Task StartAsync(string passwords)
        {
            Gache.Primitives.Files.UserFile.WriteText(file, passwords, isSecret: true);
            await cluster.Nodes.StartWithoutClusterPort(0, "--requirepass-file", file).IsReadyAsync();
        }
    }

    [Fact]
    public async Task Anyone_is_no_administrator_beside_applications_and_no_user_has_the_name_of_one()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        await cluster.TypeAsync("access add anyone --admin");
        Assert.Contains("'anyone'", await cluster.TypeAsync("app add shop", exitCode: 1), StringComparison.Ordinal);
        await cluster.TypeAsync("access remove anyone");
        await cluster.TypeAsync("app add shop");
        Assert.Contains("'anyone'", await cluster.TypeAsync("access add anyone --admin", exitCode: 1), StringComparison.Ordinal);

        const string Taken = "an application has the name 'shop'";
        Assert.Contains(Taken, await cluster.TypeAsync("access add shop --observe", exitCode: 1), StringComparison.Ordinal);
        await PlayAsync(await cluster.LogInAsync(1, "root"), $"ACL SETUSER shop on => -ERR {Taken}\nACL SETUSER ann on => OK");
    }

    [Fact]
    public async Task The_shared_password_acts_as_an_application_also_with_rules()
    {
        await using ApplicationCluster cluster = await StartAsync();
        await cluster.AddAsync("shop");
        await PlayAsync(
            await cluster.LogInAsync(0, "root"), "ACL SETUSER default -keys => OK\nKEYS * => -NOPERM\nCLIENT APPLICATION shop => OK");
    }

    [Fact]
    public async Task A_second_password_that_nobody_has_seen_can_be_replaced()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        string lost = PasswordIn(await cluster.TypeAsync("app set shop --rotate"));
        Assert.Contains("--revoke-new", await cluster.TypeAsync("app set shop --rotate", exitCode: 1), StringComparison.Ordinal);
        await cluster.TypeAsync("app set shop --revoke-new --revoke-old", exitCode: 1);
        string next = PasswordIn(await cluster.TypeAsync("app set shop --revoke-new --rotate"));
        await PlayAsync(shop, $"GET a => nil\nAUTH {lost} => -WRONGPASS\nAUTH {next} => OK");

        static string PasswordIn(string output) => new Uri(output.Split('\n')[0]).UserInfo.Split(':')[1];
    }

    [Fact]
    public async Task A_request_over_http_is_refused_beyond_the_limit_of_connections()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop", """{"connections":1}""");
        RespClient shop = await cluster.LogInAsync(0, password);
        Assert.Equal(429, await GetAsync());
        await PlayAsync(shop, "SELECT 99 => -ERR");
        string stats = await shop.AskLineAsync("INFO stats");
        Assert.Matches(@"(?s)total_connections_received:1\D.*rejected_connections:1\D.*total_error_replies:1\D", stats);
        await PlayAsync(shop, "QUIT => OK");
        await Polling.UntilAsync(async () => await GetAsync() == 200);

        async Task<int> GetAsync() => (await cluster.AskAsync(HttpMethod.Post, "/redis", """["GET","a"]""", $"shop:{password}")).Status;
    }
}
