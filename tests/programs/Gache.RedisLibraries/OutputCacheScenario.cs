using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static Gache.RedisLibraries.LibraryScenario;

namespace Gache.RedisLibraries;

/// <summary>Two web servers share an output cache. Each rendering of a page gives a new text, so equal texts come from the cache.</summary>
internal static class OutputCacheScenario
{
    public static async Task PlayAsync(LibraryScenario scenario)
    {
        WebApplication[] servers = await Task.WhenAll(scenario.Connections.Select(StartAsync));
        using var browser = new HttpClient();
        string about = await CacheAsync(servers[0], "about/us");
        await scenario.RepeatAsync(async round =>
        {
            (WebApplication one, WebApplication other) = (servers[round % 2], servers[1 - (round % 2)]);
            string[] pages = [$"news/{round}a", $"news/{round}b"];
            string[] texts = await Task.WhenAll(pages.Select(page => CacheAsync(one, page)));
            foreach ((string page, string text) in pages.Zip(texts)) Expect(await GetAsync(other, page), text, $"the cached {page}");

            await other.Services.GetRequiredService<IOutputCacheStore>().EvictByTagAsync("news", CancellationToken.None);

            // The library does not wait for its removals, so only the connection that sent them is sure to see them.
            foreach ((string page, string text) in pages.Zip(texts)) Expect(await GetAsync(other, page) == text, false, $"{page} stays");
            Expect(await GetAsync(one, "about/us"), about, "the page with another tag");
        });

        Task<string> GetAsync(WebApplication server, string page) => browser.GetStringAsync(new Uri($"{server.Urls.Single()}/{page}"));

        // A server stores a page and its tags after it has sent it. It ends that work before the next request of the connection.
        async Task<string> CacheAsync(WebApplication server, string page)
        {
            using var visitor = new HttpClient { BaseAddress = new Uri(server.Urls.Single()) };
            string text = await visitor.GetStringAsync(new Uri(page, UriKind.Relative));
            Expect(await visitor.GetStringAsync(new Uri(page, UriKind.Relative)), text, $"the second reading of {page}");
            return text;
        }
    }

    private static async Task<WebApplication> StartAsync(string connection)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddStackExchangeRedisOutputCache(options => options.Configuration = connection);
        builder.Services.AddOutputCache(options => options.DefaultExpirationTimeSpan = TimeSpan.FromHours(1));
        WebApplication server = builder.Build();

        // The key of a page holds the name of its host, which both servers share behind a balancer.
        server.Use((context, next) =>
        {
            context.Request.Host = new("site");
            return next(context);
        });
        server.UseOutputCache();
        foreach (string tag in new[] { "news", "about" })
        {
            server.MapGet($"/{tag}/{{page}}", () => $"{Guid.NewGuid()}").CacheOutput(policy => policy.Tag(tag));
        }

        await server.StartAsync();
        return server;
    }
}
