using System.Net;
using Gache.Server.Hosting.Sockets;
using Gache.Server.Http.Requests;
using Gache.Server.Metrics;
using Gache.Server.Resp;
using Gache.Server.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Gache.Server.Hosting;

/// <summary>Configures the listeners and limits of Kestrel.</summary>
internal static class ApiListeners
{
    /// <summary>Has room for a key of 2,048 bytes with every byte escaped. So a client with a longer key gets our own answer, <c>key-too-long</c>.</summary>
    public const int MaxRequestLineBytes = 16 * 1024;

    /// <summary>The most bytes of all headers of a request.</summary>
    public const int MaxHeaderBytes = 32 * 1024;

    /// <summary>The most headers of a request.</summary>
    public const int MaxHeaderCount = 100;

    /// <summary>The most bytes of an unread request that Kestrel keeps.</summary>
    public const int MaxRequestBufferBytes = 64 * 1024;

    /// <summary>The lowest average rate at which a client must send a body. It counts after <see cref="SlowGrace"/>.</summary>
    public const double MinBytesPerSecond = 1_024;

    /// <summary>How long a client may be slower than <see cref="MinBytesPerSecond"/>.</summary>
    public static readonly TimeSpan SlowGrace = TimeSpan.FromSeconds(5);

    /// <summary>How long the head of a request may take to arrive.</summary>
    public static readonly TimeSpan HeadersTimeout = TimeSpan.FromSeconds(10);

    private static readonly byte[] NoHttp =
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nthis is gache's Sentinel port; for HTTP, use the API port\n"u8.ToArray();

    /// <summary>Sets the limits of the API port.</summary>
    public static void Bound(KestrelServerOptions kestrel)
    {
        kestrel.AddServerHeader = false;
        kestrel.AllowResponseHeaderCompression = false;

        // A target in absolute form names a host of its own. Without this setting Kestrel answers 400 if that host differs from the Host header.
        kestrel.AllowHostHeaderOverride = true;

        KestrelServerLimits limits = kestrel.Limits;
        limits.MaxRequestLineSize = MaxRequestLineBytes;
        limits.MaxRequestHeadersTotalSize = MaxHeaderBytes;
        limits.MaxRequestHeaderCount = MaxHeaderCount;
        limits.MaxRequestBufferSize = MaxRequestBufferBytes;
        limits.MaxRequestBodySize = null; // the endpoints count the bytes, and answer 413 in our own words
        limits.RequestHeadersTimeout = HeadersTimeout;
        limits.MinRequestBodyDataRate = new MinDataRate(MinBytesPerSecond, SlowGrace);
        limits.MinResponseDataRate = null; // see DESIGN.md, "Slow clients"
    }

    /// <summary>Listens on the given addresses, or on both loopback addresses if none are given.</summary>
    /// <param name="kestrel">The options of Kestrel.</param>
    /// <param name="addresses">The addresses.</param>
    /// <param name="port">The port.</param>
    /// <param name="security">How the port speaks TLS; null for clear text.</param>
    /// <param name="clients">Limits the connections.</param>
    /// <param name="counters">Counts the connections.</param>
    /// <param name="redis">Serves connections that speak the Redis protocol.</param>
    /// <param name="isSentinel">True for the Sentinel port, which refuses HTTP.</param>
    /// <param name="unixSocket">The path of a Unix socket to listen on, too. With port 0 and no addresses it is the only one.</param>
    public static void Listen(
        KestrelServerOptions kestrel, IReadOnlyList<IPAddress> addresses, int port, ApiSecurity? security, ClientConnections clients,
        HttpCounters counters, ConnectionDelegate redis, bool isSentinel = false, string? unixSocket = null)
    {
        if (addresses.Count == 0 && port != 0) kestrel.ListenLocalhost(port, Set); // this also works if ::1 is missing
        foreach (IPAddress address in addresses) kestrel.Listen(address, port, Set);
        if (unixSocket is not null) kestrel.ListenUnixSocket(unixSocket, Set);

        Task ServeHttp(ConnectionContext connection, ConnectionDelegate http)
        {
            Keepalive.Set(connection, Keepalive.FewProbes);
            return counters.Sampling.ServeAsync(LoopConnection.Spread(connection), http);
        }

        void Set(ListenOptions listen)
        {
            listen.Protocols = HttpProtocols.Http1; // clients use HTTP/2 only over TLS, and its many requests on one connection would evade the limits
            listen.Use(next => async connection =>
            {
                using IDisposable? polled = connection is LoopConnection own ? clients.Sweep?.Attach(own) : null;

                // An idle Redis client outlasts a short outage of the network. A loop's sockets inherit this from their listener.
                if (connection is not LoopConnection) Keepalive.Set(connection, Keepalive.ManyProbes);
                counters.ConnectionOpened();
                try
                {
                    await next(connection).ConfigureAwait(false);
                }
                finally
                {
                    await LoopConnection.FinishSendingAsync(connection).ConfigureAwait(false); // the socket counts until then
                    counters.ConnectionClosed();
                    clients.Left(connection);
                }
            });
            if (security is not null) ApiTls.Use(listen, security);
            listen.Use(http => new ProtocolChoice(redis, c => ServeHttp(c, http), kestrel.Limits.RequestHeadersTimeout)
            {
                SilentSince = isSentinel ? null : clients.SilentSince,
            }.ServeAsync);
            if (isSentinel) listen.Use(static _ => static connection => connection.Transport.Output.WriteAsync(NoHttp).AsTask());
            else listen.Use(http => connection => HalfClose.ServeAsync(connection, http));
        }
    }
}
