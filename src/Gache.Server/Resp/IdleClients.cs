using Gache.Redis;
using Gache.Server.Hosting;
using Gache.Store.Settings;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Resp;

/// <summary>Closes the connections that are idle for longer than the setting <c>timeout</c>. Without it, no timer runs.</summary>
internal sealed class IdleClients : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly RedisHost server;
    private readonly ClientConnections connections;
    private readonly ITimer timer;
    private bool isOn;

    /// <summary>Follows the setting from now on.</summary>
    public IdleClients(RedisHost server, ClientConnections connections)
    {
        (this.server, this.connections) = (server, connections);
        timer = server.Router.Time.CreateTimer(_ => Close(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        server.Live.Follow(Use);
    }

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    private void Use(SettingValues values)
    {
        if (isOn == (values.IdleSeconds > 0)) return;
        isOn = !isOn;
        timer.Change(isOn ? Interval : Timeout.InfiniteTimeSpan, Interval);
    }

    private void Close()
    {
        if (server.Live.Values.IdleSeconds is not (> 0 and var seconds)) return;
        long latest = server.NowMilliseconds - (seconds * 1_000);
        foreach ((_, RedisSession session) in server.Sessions) session.Connection.CloseIfIdleSince(latest);
        foreach ((ConnectionContext connection, long since) in connections.SilentSince)
            if (since < latest) connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.RequestClose();
    }
}
