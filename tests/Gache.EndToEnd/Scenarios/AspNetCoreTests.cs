using Gache.EndToEnd.Harness;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Caching.Hybrid;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Web applications that keep their state with Microsoft's Redis packages. Only their connection string is that of gache.</summary>
public sealed class AspNetCoreTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Servers_with_one_login_share_sessions_cached_values_and_the_keys_of_cookies()
    {
        await using Shard shard = await Shard.StartWithPasswordAsync("root", Shard.Steady);
        List<string[]> cookies = [];
        foreach (string password in await shard.AddTwinsAsync()) cookies.Add(await ShareAsync(shard, password, cookies));
    }

    /// <summary>The second server reads the cookie with the keys that the first one stored, and the session from the cache.</summary>
    /// <returns>The cookies of a session that stays.</returns>
    private static async Task<string[]> ShareAsync(Shard shard, string password, List<string[]> cookiesOfOtherLogins)
    {
        using var client = new Client(token: password);
        Assert.Equal(404, (await client.SendAsync(HttpMethod.Get, shard.First.Key("computed"))).Status);
        string at = $"{string.Join(',', shard.Nodes.Select(node => node.Api))},password={password},{RedisPatience.Options}";
        string first = $"http://127.0.0.1:{Ports.Free()}", second = $"http://127.0.0.1:{Ports.Free()}";
        await using WebApplication one = await StartAsync(at, first), two = await StartAsync(at, second);

        using var browser = new HttpClient(new SocketsHttpHandler { UseProxy = false, UseCookies = false });
        foreach (string[] foreign in cookiesOfOtherLogins)
        {
            browser.DefaultRequestHeaders.Add("Cookie", foreign);
            Assert.Equal("", await browser.GetStringAsync($"{first}/who", Cancel));
            browser.DefaultRequestHeaders.Clear();
        }

        using HttpResponseMessage login = await browser.GetAsync($"{first}/login?name=ann", Cancel);
        Assert.True(login.IsSuccessStatusCode, await login.Content.ReadAsStringAsync(Cancel));
        string[] cookies = [.. login.Headers.GetValues("Set-Cookie").Select(cookie => cookie.Split(';')[0])];
        browser.DefaultRequestHeaders.Add("Cookie", cookies);
        foreach (string url in (string[])[second, first]) Assert.Equal("ann", await browser.GetStringAsync($"{url}/who", Cancel));

        string computed = await browser.GetStringAsync($"{first}/computed", Cancel);
        await Wait.UntilAsync("the cache has stored the value, which it does after its answer", async () => (await client.FollowAsync(HttpMethod.Get, shard.First.Key("computed"))).Status == 200);
        Assert.Equal(computed, await browser.GetStringAsync($"{second}/computed", Cancel));
        Assert.Equal("removed", await browser.GetStringAsync($"{second}/forget", Cancel));

        // A new application has nothing in its own memory.
        string third = $"http://127.0.0.1:{Ports.Free()}";
        await using WebApplication three = await StartAsync(at, third);
        Assert.NotEqual(computed, await browser.GetStringAsync($"{third}/computed", Cancel));
        Assert.Equal("ann", await browser.GetStringAsync($"{third}/who", Cancel));
        return cookies;
    }

    private static async Task<WebApplication> StartAsync(string at, string url)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(url);
        builder.Services.AddStackExchangeRedisCache(options => options.Configuration = at);
        builder.Services.AddHybridCache();
        builder.Services.AddSession();
        builder.Services.AddDataProtection().SetApplicationName("shop").PersistKeysToStackExchangeRedis(await ConnectionMultiplexer.ConnectAsync(at));
        WebApplication application = builder.Build();
        application.UseSession();
        application.MapGet("/login", (HttpContext context, string name) => context.Session.SetString("name", name));
        application.MapGet("/who", (HttpContext context) => context.Session.GetString("name") ?? "");
        application.MapGet("/computed", (HybridCache cache) => cache.GetOrCreateAsync("computed", static _ => ValueTask.FromResult(Guid.NewGuid().ToString())).AsTask());
        application.MapGet("/forget", async (HybridCache cache) =>
        {
            await cache.RemoveAsync("computed");
            return "removed";
        });
        await application.StartAsync(Cancel);
        return application;
    }
}
