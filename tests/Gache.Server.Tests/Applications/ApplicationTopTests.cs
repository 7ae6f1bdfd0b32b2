using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Server.Tests.Access;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary><c>gache top</c> and the memory alarm name the right application. Only <c>--app</c> shows its keys (P13).</summary>
public sealed class ApplicationTopTests
{
    [Fact]
    public async Task A_report_shows_the_keys_of_one_application_or_of_none()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string ofShop = await cluster.AddAsync("shop");
        RespClient shop = await cluster.LogInAsync(1, ofShop);
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog")), root = await cluster.LogInAsync(0, "root");
        await PlayAsync(shop, $"SELECT 3 => OK\nSET cart:a {new string('v', 50_000)} => OK\nSET cart:b v => OK");
        await PlayAsync(blog, "SET post v => OK");
        await PlayAsync(root, "SET plain v => OK");

        JsonElement own = default, all = default;
        await Polling.UntilAsync(async () =>
        {
            await shop.AskLinesAsync("GET cart:a", "MULTI", "STRLEN cart:queued", "EXEC");
            await shop.AskAsync("EVAL", "redis.call('get', KEYS[1]) return redis.error_reply('ERR cart is empty')", "1", "cart:script");
            await blog.AskLineAsync("TTL post");
            await root.AskLineAsync("TYPE plain");
            own = (await cluster.AskAsync(HttpMethod.Get, "/top?app=shop")).Json;
            all = (await cluster.AskAsync(HttpMethod.Get, "/top")).Json;
            return IsComplete(own, hotKeys: 3) && IsComplete(all, hotKeys: 1);
        });

        Assert.Equal(["3 cart:a", "3 cart:queued", "3 cart:script"], Rows(own, "hotKeys", "db", "key").Order(StringComparer.Ordinal));
        Assert.Equal(["3 cart:a", "3 cart:b"], Rows(own, "largeKeys", "db", "key"));
        Assert.Equal(["3 cart: 2"], Rows(own, "prefixes", "db", "prefix", "keys"));
        Assert.Equal(["3 2"], Rows(own, "databases", "db", "keys"));
        Assert.Equal(["shop 1"], Rows(own, "clients", "user", "connections"));
        Assert.Equal(["EVAL", "EXEC", "GET", "MULTI", "STRLEN"], Rows(own, "commands", "command").Order(StringComparer.Ordinal));
        Assert.Contains("cart is empty", Assert.Single(Rows(own, "errors", "text")), StringComparison.Ordinal);
        Assert.Empty(Rows(own, "applications"));

        JsonElement ofTeam = (await cluster.AskAsync(HttpMethod.Get, "/top", login: $"shop:{ofShop}")).Json;
        Assert.Equal(["3 cart:a", "3 cart:b"], Rows(ofTeam, "largeKeys", "db", "key"));
        Assert.DoesNotMatch("blog|post|plain|default", ofTeam.GetRawText());
        Assert.NotEmpty(Rows(all, "alarms"));
        Assert.Empty(Rows(ofTeam, "alarms"));

        Assert.Equal(["shop 2", "blog 1"], Rows(all, "applications", "name", "keys"));
        Assert.True(all.GetProperty("applications")[0].GetProperty("perSecond").GetDouble() > 0);
        Assert.Equal(["0 plain"], Rows(all, "largeKeys", "db", "key"));
        Assert.DoesNotMatch("cart|post", all.GetRawText());
        Assert.Matches(@"(?s)gache top --app NAME.*APPLICATION\s+49 KiB[^\n]*shop", await cluster.TypeAsync("top"));
        Assert.Contains("3  cart:a", await cluster.TypeAsync("top --app shop"), StringComparison.Ordinal);
        Assert.Contains("no application", await cluster.TypeAsync("top --app shoe", exitCode: 1), StringComparison.Ordinal);

        static bool IsComplete(JsonElement top, int hotKeys) =>
            top.GetProperty("measuredPercent").GetInt32() == 100 && Rows(top, "hotKeys").Length >= hotKeys;
    }

    [Fact]
    public async Task Only_its_team_and_an_administrator_without_restrictions_get_the_report_of_an_application()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        await PlayAsync(await cluster.LogInAsync(0, "root"), """
            ACL SETUSER admin on >secret ~* &* +@all => OK
            ACL SETUSER writer on >secret ~* &* +@all -flushall => OK
            """);
        Assert.Equal(200, await StatusAsync("/top?app=shop", "admin:secret"));
        Assert.Equal(403, await StatusAsync("/top?app=shop", "writer:secret"));
        Assert.Equal(200, await StatusAsync("/top?app=shop", $"shop:{password}"));
        Assert.Equal(403, await StatusAsync("/top?app=shop", $"blog:{await cluster.AddAsync("blog")}"));
        Assert.Equal(404, await StatusAsync("/top?app=", "admin:secret"));

        async Task<int> StatusAsync(string path, string login) => (await cluster.AskAsync(HttpMethod.Get, path, login: login)).Status;
    }

    [Fact]
    public async Task An_observer_who_reads_all_ordinary_keys_gets_no_report_of_an_application()
    {
        await using TestNode node = await SecuredNode.StartRealAsync(("ann", new AccessUser { Roles = Rights.Observe, Read = [[]] }));
        Assert.Contains("hotKeys", (await node.AskAsync("GET", "/top", SecuredNode.LoginOf("ann"))).Text, StringComparison.Ordinal);
        string refusal = (await node.AskAsync("GET", "/top?app=shop", SecuredNode.LoginOf("ann"))).Text;
        Assert.Contains("only an administrator", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_memory_alarm_names_the_largest_application_but_not_its_keys()
    {
        await using ApplicationCluster cluster = await StartAsync("--max-memory", "32MiB");
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop", Spread));
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog", Spread)), root = await cluster.LogInAsync(0, "root");
        string value = new('v', 100_000);
        for (int i = 0; i < 40; i++) await PlayAsync(root, $"SET session:{{b}}{i} {value} => OK");
        for (int i = 0; i < 20; i++) await PlayAsync(blog, $"SET post:{{b}}{i} {value} => OK");
        for (int i = 0; await shop.AskAsync("SET", $"cart:{{b}}{i}", value) == "OK"; i++) Assert.InRange(i, 0, 400);

        string alarms = "";
        await Polling.UntilAsync(async () =>
            (alarms = await cluster.GetTextAsync(0, "/cluster/alarms")).Contains("largest", StringComparison.Ordinal));
        Assert.Matches(@"The largest applications are shop \(about [5-9]\d %\), blog ", alarms);
        Assert.DoesNotMatch("cart:", alarms);
    }

    private static string[] Rows(JsonElement top, string table, params string[] fields) =>
        [.. top.GetProperty(table).EnumerateArray().Select(row => string.Join(' ', fields.Select(field => row.GetProperty(field))))];
}
