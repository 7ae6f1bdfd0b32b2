using System.Diagnostics.Metrics;
using Gache.Node.Clients;
using Gache.Node.Sessions;
using Gache.Server.Hosting.Clients;
using Gache.Server.Resp.Sentinel;

namespace Gache.Server.Resp;

/// <summary>The servers of the Redis protocol at a node's ports, and the one timer that tells their clients of a lost leader.</summary>
internal sealed class RedisPorts : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SentinelPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a node that stops serves on, so that the clients of its Sentinel can move to the next leader.</summary>
    /// <remarks>It ends before a balancer has seen three failed checks and cuts the connections.</remarks>
    private static readonly TimeSpan TimeToMove = 1.5 * NodeSentinel.SwitchDelay;

    private readonly PeriodicTimer? timer;

    /// <summary>Creates the servers. The timer runs only if an option needs it.</summary>
    public RedisPorts(ApiSettings settings, NodeParts node, Meter meter, int maxClients)
    {
        Api = new RedisServer(settings, node, meter) { MaxClients = maxClients };
        if (settings.Sentinel is { } options)
            Sentinel = new RedisServer(settings, node, new NodeSentinel(options, settings, node, Api.Outage)) { MaxClients = maxClients };

        if (Sentinel is null && settings.CloseClientsAfter == TimeSpan.Zero) return;
        timer = new PeriodicTimer(Sentinel is null ? PollInterval : SentinelPollInterval, node.Router.Time);
        _ = PollAsync(timer);
    }

    /// <summary>Serves the API port.</summary>
    public RedisServer Api { get; }

    /// <summary>Serves the Sentinel port; null if there is none.</summary>
    public RedisServer? Sentinel { get; }

    /// <summary>Waits while clients follow the last announcement. Call it before the ports close.</summary>
    public Task LetClientsMoveAsync() =>
        Sentinel is not null && Sessions().Any() ? Task.Delay(TimeToMove, Api.Router.Time) : Task.CompletedTask;

    /// <inheritdoc/>
    public void Dispose()
    {
        timer?.Dispose();
        Api.Dispose();
        Sentinel?.Dispose();
    }

    private async Task PollAsync(PeriodicTimer ticks)
    {
        while (await ticks.WaitForNextTickAsync().ConfigureAwait(false))
        {
            Sentinel?.Sentinel!.Poll();
            Api.Outage.Poll(Sessions());
        }
    }

    private IEnumerable<RedisSession> Sessions()
    {
        foreach (RedisSession session in Api.Sessions.Values.Concat(Sentinel?.Sessions.Values ?? [])) yield return session;
    }
}
