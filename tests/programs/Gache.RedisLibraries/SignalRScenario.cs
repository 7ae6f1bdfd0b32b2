using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using static Gache.RedisLibraries.LibraryScenario;

namespace Gache.RedisLibraries;

/// <summary>Two web servers share a backplane. Each has one browser, and sends to the browser of the other one.</summary>
internal static class SignalRScenario
{
    public static async Task PlayAsync(LibraryScenario scenario)
    {
        Site[] sites = await Task.WhenAll(scenario.Connections.Select(StartAsync));
        await scenario.RepeatAsync(async round =>
        {
            (IHubContext<NewsHub> hub, Site other) = (sites[round % 2].Hub, sites[1 - (round % 2)]);
            string browser = other.Browser.ConnectionId!, group = $"group {round}";

            await hub.Clients.All.SendAsync("news", $"all {round}");
            foreach (Site site in sites) await ReceiveAsync(site, $"all {round}");

            await hub.Groups.AddToGroupAsync(browser, group);
            await hub.Clients.Group(group).SendAsync("news", group);
            await ReceiveAsync(other, group);
            await hub.Groups.RemoveFromGroupAsync(browser, group);
            await hub.Clients.Group(group).SendAsync("news", "for a group without members");

            await hub.Clients.Client(browser).SendAsync("news", $"one {round}");
            await ReceiveAsync(other, $"one {round}");

            // SignalR refuses this call if PUBLISH counts no subscriber.
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            Expect(await hub.Clients.Client(browser).InvokeAsync<int>("double", round, deadline.Token), 2 * round, "the browser's answer");
        });
        foreach (Site site in sites) Expect(string.Join(", ", site.Received), "", "further messages");
    }

    private static async Task ReceiveAsync(Site site, string expected)
    {
        string? message = null;
        await UntilAsync($"\"{expected}\" has arrived", () => Task.FromResult(site.Received.TryDequeue(out message)));
        Expect(message, expected, "the next message");
    }

    private static async Task<Site> StartAsync(string connection)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddSignalR().AddStackExchangeRedis(connection);
        WebApplication server = builder.Build();
        server.MapHub<NewsHub>("/news");
        await server.StartAsync();

        HubConnection browser = new HubConnectionBuilder().WithUrl($"{server.Urls.Single()}/news").Build();
        var received = new ConcurrentQueue<string>();
        browser.On<string>("news", received.Enqueue);
        browser.On("double", (int number) => 2 * number);
        await browser.StartAsync();
        await browser.InvokeAsync(nameof(NewsHub.Greet));
        var site = new Site(server.Services.GetRequiredService<IHubContext<NewsHub>>(), browser, received);
        await ReceiveAsync(site, "welcome");
        return site;
    }

    private sealed record Site(IHubContext<NewsHub> Hub, HubConnection Browser, ConcurrentQueue<string> Received);

    private sealed class NewsHub : Hub
    {
        /// <summary>Runs only after the server has subscribed for the caller. The handshake ends before that.</summary>
        public Task Greet() => Clients.Caller.SendAsync("news", "welcome");
    }
}
