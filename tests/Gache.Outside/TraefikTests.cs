using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Traefik reads its routes through HAProxy. It turns notifications on with one connection, and subscribes with another.</summary>
public sealed class TraefikTests
{
    private const int Kills = 10;

    [Fact(Explicit = true)]
    public async Task Traefik_sees_each_new_route_while_leaders_are_killed()
    {
        Shard shard = await Shard.StartAsync(3, "--redis-mode", "standalone", "--close-clients-after", "2s");
        await shard.TransferToAsync(shard.First); // the balancer sends its first request there, and that follows no redirect
        await using Balancer balancer = await Balancer.StartHaproxyAsync("haproxy-redis.cfg", shard);
        string address = $"127.0.0.1:{Ports.Free()}";
        string[] options =
        [
            "--global.checkNewVersion=false", "--global.sendAnonymousUsage=false", $"--entryPoints.web.address={address}",
            "--ping.manualRouting=true", "--ping.entryPoint=web", "--providers.providersThrottleDuration=10ms",
            $"--providers.redis.endpoints=127.0.0.1:{balancer.Port}",
        ];
        await AddRouteAsync(shard.First, "first");
        await using var traefik = new ChildProcess("traefik", "traefik", options, shard.Folder.Path);
        await ServesAsync("first");
        for (int kill = 1; kill <= Kills; kill++)
        {
            Node leader = shard.Nodes[kill % shard.Nodes.Count]; // in turn, so that Traefik's own node is killed, too
            await shard.TransferToAsync(leader);
            await leader.Process.KillAsync();
            await SeesAsync($"without-leader-{kill}");
            await leader.StartReadyAsync();
            await balancer.JudgesAsync(leader, "UP", "L7OK");
            await SeesAsync($"after-restart-{kill}");
        }

        // A client gets no notification from the time without a subscription, as with Redis.
        async Task SeesAsync(string route)
        {
            Node node = await shard.LeaderAsync();
            using RespClient client = await RespClient.OpenAsync(node.Port);
            string subscriber = await Wait.ForAsync("Traefik has a subscription", async () =>
                (await client.AskLineAsync("CLIENT LIST")).Split('\n')
                .FirstOrDefault(static line => line.Contains(" psub=1 ", StringComparison.Ordinal)));
            Assert.Equal(404, await StatusAsync(route));
            await AddRouteAsync(node, route);
            await ServesAsync(route);
            TestContext.Current.SendDiagnosticMessage($"{route} was seen by {subscriber.Split(' ')[0]}");
        }

        Task ServesAsync(string route) => Wait.UntilAsync($"Traefik serves {route}", async () => await StatusAsync(route) == 200);

        async Task<int> StatusAsync(string route) => (await shard.Client.SendAsync(HttpMethod.Get, $"http://{address}/{route}")).Status;
    }

    private static async Task AddRouteAsync(Node node, string route)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        string router = $"traefik/http/routers/{route}";
        Assert.Equal("OK", await client.AskAsync("MSET", $"{router}/rule", $"Path(`/{route}`)", $"{router}/service", "ping@internal"));
    }
}
