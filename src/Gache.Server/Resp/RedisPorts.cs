using System.Diagnostics.Metrics;
using Gache.Node.Clients;
using Gache.Redis;
using Gache.Redis.Metrics;
using Gache.Redis.Sentinel;
using Gache.Server.Hosting.Clients;

namespace Gache.Server.Resp;

/// <summary>The listeners of the Redis protocol at a node's ports, and the one timer that tells their clients of a lost leader.</summary>
internal sealed class RedisPorts : IDisposable
{
    /// <summary>A client ignores the request to check its servers while it is checking them.</summary>
    private const int RequestsToMove = 3;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan SentinelPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a node that stops serves on, so that the clients of its Sentinel can move to the next leader.</summary>
    /// <remarks>It ends before a balancer has seen three failed checks and cuts the connections.</remarks>
    private static readonly TimeSpan TimeToMove = 1.5 * NodeSentinel.SwitchDelay;

    private readonly PeriodicTimer? timer;
    private readonly IdleClients idle;

    /// <summary>Creates the listeners. The timer runs only if an option needs it.</summary>
    public RedisPorts(ApiSettings settings, ServerParts node, Meter meter)
    {
        Api = new RedisListener(settings, node);
        RedisMetrics.AddTo(meter, Api.Host);
        idle = new IdleClients(Api.Host, node.Connections);
        if (settings.Sentinel is { } options)
        {
            var sentinel = new NodeSentinel(options, settings, node, Api.Host.Outage, AskClientsToCheckServers);
            Sentinel = new RedisListener(new RedisHost(Api.Host, sentinel), node.Clients);
        }

        if (Sentinel is null && settings.CloseClientsAfter == TimeSpan.Zero) return;
        timer = new PeriodicTimer(Sentinel is null ? PollInterval : SentinelPollInterval, node.Router.Time);
        _ = PollAsync(timer);
    }

    /// <summary>Serves the API port.</summary>
    public RedisListener Api { get; }

    /// <summary>Serves the Sentinel port; null if there is none.</summary>
    public RedisListener? Sentinel { get; }

    /// <summary>Waits while clients follow the last announcement. Call it before the ports close.</summary>
    public async Task LetClientsMoveAsync()
    {
        if (Sentinel is null || !Sessions().Any()) return;

        // Other clients, such as those of a balancer, know no second master. They would stop writing too early.
        bool hasOtherMaster = Api.Host.Shard?.Status is { IsLeaderHeard: true } status && status.Leader != status.Node;
        if (hasOtherMaster)
            Api.Host.MovingHosts = Sentinel.Host.Sessions.Values.Select(static session => session.Details.Host).ToHashSet();


        for (int i = 0; i < RequestsToMove; i++)
        {
            AskClientsToCheckServers();
            await Task.Delay(TimeToMove / RequestsToMove, Api.Host.Router.Time).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        timer?.Dispose();
        idle.Dispose();
        Api.Dispose();
        Sentinel?.Dispose();
    }

    /// <summary>Uses the channel that StackExchange.Redis has for this purpose. See Gache.Redis/Sentinel/DESIGN.md.</summary>
    private void AskClientsToCheckServers() => Api.Host.Channels.Announce("__Booksleeve_MasterChanged"u8, [(byte)'*']);

    private async Task PollAsync(PeriodicTimer ticks)
    {
        while (await ticks.WaitForNextTickAsync().ConfigureAwait(false))
        {
            Sentinel?.Host.Sentinel!.Poll();
            Api.Host.Outage.Poll(Sessions());
        }
    }

    private IEnumerable<RedisSession> Sessions()
    {
        foreach (RedisSession session in Api.Host.Sessions.Values.Concat(Sentinel?.Host.Sessions.Values ?? [])) yield return session;
    }
}
