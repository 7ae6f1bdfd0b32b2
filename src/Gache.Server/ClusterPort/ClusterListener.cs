using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Server.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Gache.Server.ClusterPort;

/// <summary>The cluster port: Kestrel's sockets and connections, without its HTTP.</summary>
/// <remarks>It is opened before the data folder, so that a port in use is reported first. Until there is a <see cref="ClusterConnections.Server"/>, each new
/// connection is closed.</remarks>
internal sealed partial class ClusterListener : IAsyncDisposable
{
    private readonly KestrelServer kestrel;
    private readonly ListenOptions bound;

    private ClusterListener(KestrelServer kestrel, ListenOptions bound, ClusterConnections connections) =>
        (this.kestrel, this.bound, Connections) = (kestrel, bound, connections);

    /// <summary>Serves the accepted connections.</summary>
    public ClusterConnections Connections { get; }

    /// <summary>The address that the port listens on.</summary>
    public IPEndPoint EndPoint => bound.IPEndPoint!;

    /// <summary>Opens the port.</summary>
    /// <param name="address">The address to listen on; port 0 takes a free one.</param>
    /// <param name="allowNonLoopback">True if other machines may reach the port: callers need the cluster's key, or the operator trusts the network (<c>--insecure-cluster</c>).</param>
    /// <param name="connections">Serves the accepted connections.</param>
    /// <param name="loggers">Creates loggers.</param>
    /// <exception cref="TransportListenException">The address is in use, does not belong to this machine, or lets other machines in without permission.</exception>
    public static async Task<ClusterListener> StartAsync(HostPort address, bool allowNonLoopback, ClusterConnections connections, ILoggerFactory loggers)
    {
        IPAddress ip = await ListenAddress.ResolveAsync(address, "cluster", NameResolver.Shared).ConfigureAwait(false);
        if (!allowNonLoopback && !IPAddress.IsLoopback(ip))
        {
            throw new TransportListenException(ListenFailure.NotLoopback,
                $"other machines can reach the cluster address {address}, and the cluster port trusts everybody who can connect. "
                + "Use a loopback address, or start with --cluster-key FILE. "
                + "If only the cluster's nodes can reach that network, you can use --insecure-cluster instead");
        }

        ILogger<ClusterListener> log = loggers.CreateLogger<ClusterListener>();
        ListenOptions? bound = null;
        var options = new KestrelServerOptions { ApplicationServices = new ServiceCollection().AddSingleton(loggers).BuildServiceProvider() };
        options.Listen(ip, address.Port, listen =>
        {
            bound = listen;
            listen.Run(connections.ServeAsync);
        });
        var sockets = new SocketTransportOptions { MaxReadBufferSize = ClusterConnections.ReadAheadBytes };
        IConnectionListenerFactory transport = (IConnectionListenerFactory?)connections.Loop
            ?? new SocketTransportFactory(new OptionsWrapper<SocketTransportOptions>(sockets), loggers);
        var kestrel = new KestrelServer(new OptionsWrapper<KestrelServerOptions>(options), transport, loggers);
        try
        {
            await kestrel.StartAsync(new NoHttp(), CancellationToken.None).ConfigureAwait(false);
        }
        catch (Exception failure) when (BindFailure.Is(failure))
        {
            kestrel.Dispose();
            throw Unavailable(address, failure);
        }

        LogListening(log, bound!.IPEndPoint!);
        return new ClusterListener(kestrel, bound, connections);
    }

    /// <summary>Accepts no new connections and requests, and lets running requests finish. Cuts off the rest at the deadline.</summary>
    public async Task StopAsync(TimeSpan deadline)
    {
        Connections.Server?.BeginStop();
        using var end = new CancellationTokenSource(deadline);
        await kestrel.StopAsync(end.Token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync(TimeSpan.Zero).ConfigureAwait(false);
        kestrel.Dispose();
    }

    private static TransportListenException Unavailable(HostPort address, Exception failure) => failure.GetBaseException() switch
    {
        SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } e =>
            new TransportListenException(
                ListenFailure.AddressInUse, $"the cluster address {address} is in use by another process: change --cluster-port", e),
        Exception e => new TransportListenException(ListenFailure.AddressUnavailable, $"cannot listen on the cluster address {address}: {e.Message}", e),
    };

    [LoggerMessage(EventId = 340, Level = LogLevel.Information, Message = "cluster port: listening on {Address}")]
    private static partial void LogListening(ILogger log, IPEndPoint address);

    /// <summary>Kestrel needs an application, but no connection here gets as far as HTTP.</summary>
    private sealed class NoHttp : IHttpApplication<object>
    {
        public object CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

        public Task ProcessRequestAsync(object context) => Task.CompletedTask;

        public void DisposeContext(object context, Exception? exception)
        {
        }
    }
}
