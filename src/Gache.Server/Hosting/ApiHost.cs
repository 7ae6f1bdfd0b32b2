using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Saves;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Hosting.Sockets;
using Gache.Server.Http;
using Gache.Server.Http.Cluster;
using Gache.Server.Metrics;
using Gache.Server.Resp;
using Gache.Server.Rest;
using Gache.Server.Tls;
using Gache.Server.Tracing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Gache.Server.Hosting;

/// <summary>The API port: Kestrel with the one dispatcher and no other middleware.</summary>
internal sealed class ApiHost : IAsyncDisposable
{
    private readonly WebApplication app;
    private readonly Dispatcher dispatcher;
    private readonly HttpClient joinClient;
    private readonly Meter meter;
    private readonly ClientConnections clients;
    private RequestTracing? tracing;
    private RedisPorts? redis;

    private ApiHost(
        ApiSettings settings, ServerParts parts, WebApplication app, Dispatcher dispatcher, HttpClient joinClient, Meter meter,
        ClientConnections clients, HttpCounters counters, MetricsPage page)
    {
        (Settings, Parts) = (settings, parts);
        this.app = app;
        this.dispatcher = dispatcher;
        this.joinClient = joinClient;
        this.clients = clients;
        this.meter = meter;
        page.Histograms = new NodeMetrics(meter, settings.Version, parts, () => ClusterFigures, counters).Histograms;
        page.Applications = new ApplicationMetrics(parts);
        if (parts.AccessLog is { } log) AccessMetrics.AddTo(meter, parts.Logins, log);
    }

    /// <summary>The options of the endpoints.</summary>
    public ApiSettings Settings { get; }

    /// <summary>The parts of the node that all protocols use.</summary>
    public ServerParts Parts { get; }

    /// <summary>Answers requests.</summary>
    public Dispatcher Dispatcher => dispatcher;

    /// <summary>
    /// Answers requests with the dispatcher, and records spans if they are sent somewhere. Requests that other nodes forward come here as well.
    /// </summary>
    public required RequestDelegate Answer { get; init; }

    /// <summary>The socket loops of the port; null on a system without them.</summary>
    public LoopTransport? Loops => OperatingSystem.IsLinux() ? app.Services.GetRequiredService<LoopTransport>() : null;

    /// <summary>The counters of the node's part in the cluster; null for a node without a cluster port.</summary>
    public ClusterFigures? ClusterFigures { get; set; }

    /// <summary>The addresses that the port listens on.</summary>
    public IReadOnlyCollection<string> Addresses =>
    [
        .. app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses
            .Where(address => Settings.Sentinel is not { } sentinel || !address.EndsWith($":{sentinel.Port}", StringComparison.Ordinal))
            .Select(address => Settings.HasTls ? address.Replace("http://", "https://", StringComparison.Ordinal) : address),
    ];

    /// <summary>Binds the port and starts to answer. It refuses keys until <see cref="Serve"/>.</summary>
    /// <param name="settings">The options of the endpoints.</param>
    /// <param name="addresses">The addresses to listen on; none means both loopback addresses.</param>
    /// <param name="port">The port; 0 for any free one, which needs addresses.</param>
    /// <param name="log">Creates loggers.</param>
    /// <param name="microseconds">The clock that measures requests; null for the machine's.</param>
    /// <param name="mostConnections">The most clients that may be connected.</param>
    /// <param name="security">How the port speaks TLS; null for clear text.</param>
    /// <param name="unixSocket">A Unix socket to listen on, too.</param>
    /// <exception cref="IOException">The port is in use, or the address does not belong to this machine.</exception>
    public static async Task<ApiHost> StartAsync(
        ApiSettings settings, IReadOnlyList<IPAddress> addresses, int port, ILoggerFactory log, Func<long>? microseconds = null, int mostConnections = ClientConnections.Most,
        ApiSecurity? security = null, UnixSocketFile? unixSocket = null)
    {
        // A port with the cluster's key always checks who the client is, even if the caller of this method forgot to ask for that.
        if (security?.Keys is not null && settings.Access is null) settings = settings with { Access = new AccessOptions(() => security.Keys.Current) { IsOpenAtFirst = security.AllowsNodesWithoutKey } };
        if (security is not null) settings = settings with { HasTls = true };
        if (security is not null && settings.Access is not null)
            settings = settings with { Access = settings.Access with { OwnHost = () => security.Certificates.Own?.Host } };

        // An empty builder reads no files and no environment variables. All our settings are in the options table.
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.AddSingleton(log);
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        var meter = new Meter("gache");
        MetricsPage.AddTo(builder.Services, settings.Version, meter);
        if (security is not null) TlsMetrics.AddTo(meter, security);
        var counters = new HttpCounters();
        var clients = new ClientConnections(meter, counters, log.CreateLogger<ClientConnections>(), TimeProvider.System, mostConnections)
        {
            Memory = settings.ConnectionMemory, BytesOfEach = MemoryPlan.HeapOfConnection(settings.BufferBytes),
        };
        RedisPorts? redis = null; // set before the first connection is accepted
        builder.WebHost.UseKestrelCore();
        builder.WebHost.UseSockets(sockets =>
        {
            sockets.UnsafePreferInlineScheduling = true; // no handler blocks (DESIGN.md, "Threads")
            sockets.MaxReadBufferSize = sockets.MaxWriteBufferSize = settings.BufferBytes;
            if (unixSocket is not null) sockets.CreateBoundListenSocket = unixSocket.Bind;
        });
        builder.Services.AddSingleton(services =>
            new LoopTransport(services.GetRequiredService<IMemoryPoolFactory<byte>>().Create(), settings.BufferBytes)
            {
                UnixSocket = unixSocket,
            });
        builder.Services.AddSingleton<IConnectionListenerFactory>(services => new ClientTransport(
            OperatingSystem.IsLinux()
                ? services.GetRequiredService<LoopTransport>()
                : ActivatorUtilities.CreateInstance<SocketTransportFactory>(services),
            clients));
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            ApiListeners.Bound(kestrel);
            kestrel.RequestHeaderEncodingSelector = static _ => Encoding.Latin1; // accepts every byte, because some proxies add headers that are not ASCII; the API reads only ASCII headers
            ApiListeners.Listen(
                kestrel, addresses, port, security, clients, counters, one => ServeAsync(redis!.Api, one), unixSocket: unixSocket?.Path);
            if (security?.Options.SecondPort is { } second)
                ApiListeners.Listen(kestrel, addresses, second, security, clients, counters, one => ServeAsync(redis!.Api, one));
            if (settings.Sentinel is not { } sentinel) return;
            ApiListeners.Listen(
                kestrel, addresses, sentinel.Port, security, clients, counters, one => ServeAsync(redis!.Sentinel!, one), isSentinel: true);
        });

        WebApplication app = builder.Build();
        HttpClient joinClient = JoinClient.CreateHttpClient(security, settings.RequiredPasswords);
        var page = new MetricsPage(app);
        var parts = new ServerParts(settings, new RequestTimer(settings, counters.CountSlow, microseconds), log.CreateLogger<Dispatcher>())
        {
            Connections = clients,
        };
        clients.Slow = parts.Clients;
        clients.Sweep = new ClientSweep(parts.Clients, TimeProvider.System, resource => parts.Shard?.Status is { } status
            && (resource == Scarce.DiskSpace
                ? BackupSpool.SpareBytesOf(status) <= 0
                : status.Has(AlarmCode.MemoryLow) || status.Has(AlarmCode.MemoryFull)));
        redis = new RedisPorts(settings, parts, meter);
        var commands = new RestEndpoint(redis.Api);
        var dispatcher = new Dispatcher(settings, parts, joinClient, counters, page, app.Lifetime.ApplicationStopping)
        {
            AnswerCommands = commands.AnswerAsync,
            MaxConnectionsOf = scope => redis.Api.Host.MaxConnectionsOf(scope.Application),
        };
        var tracing = RequestTracing.Open(settings.OtlpEndpoint, settings, log: log.CreateLogger<RequestTracing>());
        RequestDelegate answer = tracing is null ? dispatcher.AnswerAsync : RequestTracing.Around(dispatcher.AnswerAsync);
        app.Run(clients.Before(answer));
        var host = new ApiHost(settings, parts, app, dispatcher, joinClient, meter, clients, counters, page)
        {
            Answer = answer,
            tracing = tracing,
            redis = redis,
        };
        try
        {
            await app.StartAsync().ConfigureAwait(false);
            return host;
        }
        catch
        {
            await host.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        static Task ServeAsync(RedisListener server, ConnectionContext connection) =>
            ClientConnections.IsRefused(connection) ? server.RefuseAsync(connection) : server.ServeAsync(connection);
    }

    /// <summary>Starts to serve requests from the shard.</summary>
    public void Serve(IShard shard) => Parts.Shard = shard;

    /// <summary>Makes <c>/readyz</c> say that the node is stopping.</summary>
    public void AnnounceStop() => dispatcher.BeginStop();

    /// <summary>Returns what <c>/readyz</c> says, in one line.</summary>
    public string ReadyLine() => string.Join("; ", dispatcher.JudgeReadiness().Lines);

    /// <summary>Accepts no new connections and lets running requests finish. Cuts off the rest at the deadline.</summary>
    public async Task StopAsync(TimeSpan deadline)
    {
        AnnounceStop();
        await redis!.LetClientsMoveAsync().ConfigureAwait(false);
        using var end = new CancellationTokenSource(deadline);
        Task closing = app.StopAsync(end.Token);

        // Subscribers go last: they cannot come back to this node then, and a worker that loses its subscription holds no job.
        await closing.WaitAsync(PendingClose.LongestWait, Parts.Router.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Parts.EndWatches();
        await closing.ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Parts.Alarms.Dispose();
        await Parts.Logins.Keeper.DisposeAsync().ConfigureAwait(false);
        await app.DisposeAsync().ConfigureAwait(false);
        joinClient.Dispose();
        Parts.SettingsExchange.Dispose();
        meter.Dispose();
        clients.Dispose();
        tracing?.Dispose();
        redis?.Dispose();
    }
}

/// <summary>Turns off the host's own handling of signals, because the program handles them.</summary>
internal sealed class NoLifetime : IHostLifetime
{
    /// <inheritdoc/>
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

/// <summary>Lets <see cref="ClientConnections"/> decide about each connection before the next one is accepted.</summary>
/// <remarks>Otherwise a burst of connections would use up the files first.</remarks>
internal sealed class ClientTransport(IConnectionListenerFactory sockets, ClientConnections clients) : IConnectionListenerFactory
{
    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new Listener(await sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), clients);

    private sealed class Listener(IConnectionListener socket, ClientConnections clients) : IConnectionListener
    {
        public EndPoint EndPoint => socket.EndPoint;

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            while (await socket.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
            {
                if (await clients.AdmitAsync(connection).ConfigureAwait(false)) return connection;
                connection.Abort();
                await connection.DisposeAsync().ConfigureAwait(false);
            }

            return null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => socket.UnbindAsync(cancellationToken);

        public ValueTask DisposeAsync() => socket.DisposeAsync();
    }
}
