using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>The replies to an application describe its own server, and not the node.</summary>
public sealed class OwnViewTests
{
    [Fact]
    public async Task No_touch_depends_on_the_own_cache()
    {
        await using ApplicationCluster cluster = await StartAsync("--evict", "db1");
        await PlayAsync(await cluster.LogInAsync(0, await cluster.AddAsync("shop")), "CLIENT NO-TOUCH ON => OK");
        await PlayAsync(await cluster.LogInAsync(0, await cluster.AddAsync("blog", """{"evict":"db0"}""")), "CLIENT NO-TOUCH ON => -ERR");
    }

    [Fact]
    public async Task A_user_without_a_role_learns_that_an_export_omits_applications()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        await cluster.AskAsync(HttpMethod.Put, "/access/ann", """{"read":[""]}""");
        string token = (await cluster.AskAsync(HttpMethod.Post, "/access/ann/tokens", "{}")).Json.GetProperty("token").GetString()!;
        RespClient ann = await cluster.LogInAsync(0, token);
        Assert.Contains("gache_applications:", await ann.AskLineAsync("INFO server"), StringComparison.Ordinal);
        Assert.DoesNotContain("gache_applications:", await shop.AskLineAsync("INFO server"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_flush_does_not_invalidate_a_running_read_of_another_application()
    {
        await using ApplicationCluster cluster = await StartAsync();
        (string ofShop, string ofBlog) = (await cluster.AddAsync("shop"), await cluster.AddAsync("blog"));
        RespClient cache = await cluster.LogInAsync(0, ofBlog), writer = await cluster.LogInAsync(0, ofBlog);
        await cache.AskLinesAsync("HELLO 3", "CLIENT TRACKING ON");
        Task<string> read = cache.AskLineAsync("XREAD BLOCK 0 STREAMS s 0");
        await Polling.UntilAsync(async () => (await writer.AskLineAsync("CLIENT LIST")).Contains("cmd=xread", StringComparison.Ordinal));
        await PlayAsync(await cluster.LogInAsync(0, ofShop), "SET k v => OK\nFLUSHALL => OK");
        await PlayAsync(writer, "XADD s 1-1 f v => \"1-1\"");
        Assert.Contains("1-1", await read, StringComparison.Ordinal);
        await PlayAsync(cache, "PING => PONG\nPING => PONG");
    }
}
