using Gache.Cluster.Calls;
using Gache.Node.Batches;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Requests;
using Gache.Node.Tracking;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Server.ClusterPort;
using Gache.Server.Http.Routing;
using Gache.Server.Resp.Sentinel;

namespace Gache.Server.Hosting;

/// <summary>
/// The calls between this node and others, in both directions. They arrive at the cluster port and at the raft port. Every node that can have other
/// members has a raft port.
/// </summary>
internal sealed class CallPart : IAsyncDisposable
{
    private readonly ILoggerFactory log;
    private readonly ClusterKeys? keys;
    private readonly bool allowsClearText;
    private readonly ByteBudget memory;
    private CallServer? server;

    /// <summary>Creates the part. It neither makes nor serves calls before <see cref="Serve"/>.</summary>
    /// <param name="keys">The cluster's key; null for clear text.</param>
    /// <param name="allowsClearText">True if nodes without the key are accepted, too.</param>
    /// <param name="memory">The node's memory for requests.</param>
    /// <param name="log">Creates loggers.</param>
    public CallPart(ClusterKeys? keys, bool allowsClearText, ByteBudget memory, ILoggerFactory log)
    {
        (this.keys, this.allowsClearText, this.memory, this.log) = (keys, allowsClearText, memory, log);
        Connections = new ClusterConnections(log.CreateLogger<ClusterListener>());
        Client = new CallClient(new CallClientOptions
        {
            Identity = () => WhoAmI(),
            Counters = Counters,
            Memory = memory,
            Keys = keys,
            AllowClearText = allowsClearText,
            Logger = log.CreateLogger<CallClient>(),
        });
    }

    /// <summary>A random number that differs between two processes of one node.</summary>
    public ulong ProcessNonce { get; } = (ulong)Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>The counters of calls in both directions.</summary>
    public CallCounters Counters { get; } = new();

    /// <summary>Calls other nodes.</summary>
    public CallClient Client { get; }

    /// <summary>The connections on which other nodes call.</summary>
    public ClusterConnections Connections { get; }

    /// <summary>Returns the identity of this node. It is empty before the folder is open.</summary>
    public Func<ClusterIdentity> WhoAmI { get; private set; } = static () => default;

    /// <summary>Starts to serve the calls of other nodes.</summary>
    /// <param name="whoAmI">Returns the identity of this node. It is called for each connection and each request.</param>
    /// <param name="handler">Answers the calls.</param>
    public void Serve(Func<ClusterIdentity> whoAmI, ICallHandler handler)
    {
        WhoAmI = whoAmI;
        server = new CallServer(new CallServerOptions
        {
            Identity = whoAmI,
            Handler = handler,
            Counters = Counters,
            Memory = memory,
            Keys = keys,
            AllowClearText = allowsClearText,
            Logger = log.CreateLogger<CallServer>(),
        });
        Connections.Server = server;
    }

    /// <summary>Returns the handler for client requests that other nodes forward to this one.</summary>
    public NodeCalls Requests(ApiHost host)
    {
        long forLargeBodies = memory.LargestPartBytes - CallLimits.ReservedForSmallBytes(memory.LargestPartBytes);
        ByteBudget budget = memory.Part(Math.Min(BodyLimits.MaxForwardedAnswers, forLargeBodies), () => server?.HeldBytes ?? 0);
        var forward = new ForwardHandler(host.Answer, budget);
        Router router = host.Parts.Router;
        var many = new ManyHandler(
            () => host.Parts.Shard, router, budget, () => router.Cluster?.Outdated, () => router.Cluster is { IsComparing: true });
        var commands = new RequestHandler(() => host.Parts.Shard, router, budget, host.Parts.Commands);
        return new NodeCalls(new Dictionary<CallKind, ICallHandler>
        {
            [CallKind.Forward] = forward,
            [CallKind.ForwardWait] = forward,
            [CallKind.ScanKeys] = many,
            [CallKind.ScanOwnKeys] = many,
            [CallKind.ScanWithTypes] = many,
            [CallKind.ScanInOrder] = many,
            [CallKind.Steps] = many,
            [CallKind.StepsOfLevel3] = many,
            [CallKind.StepsInTerm] = many,
            [CallKind.StepsOfLevel4] = many,
            [CallKind.JoinedReads] = many,
            [CallKind.CountKeys] = many,
            [CallKind.SentinelAddress] = new SentinelAddressHandler(host.Settings.Sentinel),
            [CallKind.Commands] = commands,
            [CallKind.LongCommands] = commands,
            [CallKind.Question] = host.Parts.AllNodes,
            [CallKind.ChangedKeys] = new ChangedKeysHandler(router, () => host.Parts.Shard),
            [CallKind.KillScript] = new KillHandler(host.Parts.Commands.LongScript),
            [CallKind.AwaitItems] = new WaitHandler(() => host.Parts.Shard, router, host.Parts.Commands),
            [CallKind.Subscribers] = new RemoteSubscribers(router, host.Parts.Commands.Subscribers, memory.Part(memory.LimitBytes / 4)),
        });
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Connections.DisposeAsync().ConfigureAwait(false);
        await Client.DisposeAsync().ConfigureAwait(false);
        server?.Dispose();
    }
}

/// <summary>Passes the calls of other nodes to the handler of their kind.</summary>
/// <param name="handlers">The handlers by kind. An unknown kind comes from a later version: it gets no answer, and its caller runs into its timeout.</param>
internal sealed class NodeCalls(IReadOnlyDictionary<CallKind, ICallHandler> handlers) : ICallHandler
{
    /// <inheritdoc/>
    public void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        if (handlers.TryGetValue(kind, out ICallHandler? handler)) handler.Handle(from, kind, body, answer, abandoned);
    }
}
