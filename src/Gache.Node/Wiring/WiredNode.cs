using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Moves;
using Gache.Cluster.Watches;
using Gache.Lifecycle;
using Gache.Node.Access;
using Gache.Primitives;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Wiring;

/// <summary>Connects a node's shard with its parts and with other nodes. The server and the simulation both run this node.</summary>
internal sealed class WiredNode : IDisposable
{
    /// <summary>A node that begins to gossip while it serves waits so many ticks at most until gossip knows its shard.</summary>
    private const int MostTicksUntilRouting = 40;

    private readonly NodeParts parts;
    private readonly NodeNetwork network;
    private readonly ClusterLink? link; // null if no other node can call this one
    private readonly Lock gate = new();
    private LoneWatches? watches;
    private IDisposable? ticking;
    private bool isStopped;

    /// <summary>Opens the folder and the raft port. It throws what the constructor of <see cref="ShardNode"/> throws.</summary>
    /// <param name="parts">The parts that serve clients. The shard gets their clock, threads, randomness and settings.</param>
    /// <param name="options">The options of the shard, with its disk and its transport.</param>
    /// <param name="network">The calls to and from other nodes.</param>
    public WiredNode(NodeParts parts, ShardNodeOptions options, NodeNetwork network)
    {
        (this.parts, this.network) = (parts, network);
        options = options with
        {
            Time = parts.Settings.Time,
            Threads = parts.Runtime.Threads,
            Random = parts.Runtime.Random,
            Replica = options.Replica with { Settings = parts.Live },
        };
        if ((network.ClusterAddress ?? options.RaftAddress) is { } address)
        {
            link = new ClusterLink(
                new(address, network.Members, network.Calls, network.ProcessNonce) { Traits = TraitsNow, Moves = network.Moves }, options);
        }

        Shard = new ShardNode(link?.NodeOptions ?? options);
    }

    /// <summary>The node's part in its shard. The caller stops it and disposes of it.</summary>
    public ShardNode Shard { get; }

    /// <summary>Starts the shard, and throws what <see cref="ShardNode.Start"/> throws. From here on, other nodes may call.</summary>
    /// <exception cref="NodeMisconfiguredException">The folder needs a port that the node does not have.</exception>
    public void Start()
    {
        ClusterLink.CheckPorts(Shard.Folder, hasClusterPort: network.ClusterAddress is not null, hasRaftPort: link is not null);
        parts.Router.Attach(null, network.Calls, () => Shard.Status);
        link?.Attach(Shard, new NodeCalls(parts, network), BeginGossip, network.WatchBytes);
        if (link?.Cluster is { } cluster)
        {
            parts.Watch(() => cluster.Watches, cluster.Watches.Stop);
            network.Serve(() => cluster.Identity, cluster);
        }
        else
        {
            watches = new LoneWatches(Shard, network.Calls, network.WatchBytes, parts.Runtime.Threads);
            parts.Watch(watches.Wake, watches.Stop);
            if (link is not null) network.Serve(() => link.Identity, watches.Before(link));
        }

        Shard.Start();
        parts.SettingsExchange.Start(isLone: link is null);
    }

    /// <summary>Lets clients use the started shard.</summary>
    /// <param name="log">Gets a line if the copy of the rights cannot be saved.</param>
    public void Serve(ILogger log)
    {
        parts.Shard = Shard;
        parts.KeepAccess(new SavedAccess(Shard.Folder, log));
        parts.Alarms.Start();
    }

    /// <summary>Ends gossip and slot moves.</summary>
    public void StopGossip()
    {
        lock (gate) isStopped = true;
        ticking?.Dispose();
        parts.CatalogCopies.Dispose();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        StopGossip();
        watches?.Dispose();
    }

    private void BeginGossip(ClusterNode cluster)
    {
        network.GossipBegan(cluster);
        if (Shard.Replica is null) Route();
        int ticks = 0;
        lock (gate)
        {
            if (isStopped) return;
            ticking = parts.Runtime.Threads.StartClusterTicks("gache cluster", Tick, () => cluster.QuietTicks, out Action hurry);
            cluster.Hurry = hurry;
            parts.CatalogCopies.Start();
        }

        // Clients of a node that serves must not see the empty map with which gossip begins.
        void Tick(int passed)
        {
            cluster.Tick(passed);
            if (parts.Router.Cluster is not null) return;
            if (cluster.Unreachable().Count == 0 || (ticks += passed) >= MostTicksUntilRouting) Route();
        }

        void Route()
        {
            watches?.Widen(cluster, network.Calls);
            parts.Router.Attach(cluster, network.Calls, () => Shard.Status);
        }
    }

    private NodeTraits TraitsNow() =>
        (parts.Settings is { Passwords: null, Access: null or { IsOpenAtFirst: true } } ? NodeTraits.IsOpen : NodeTraits.None)
        | (parts.Settings.Passwords is { IsOptional: false } ? NodeTraits.DemandsPassword : NodeTraits.None)
        | (parts.Live.Values.HasJson ? NodeTraits.HasJson : NodeTraits.None)
        | (parts.Settings is { ShowsRedisCluster: true, MovesRedisClients: false } ? NodeTraits.HidesMoves : NodeTraits.None);
}

/// <summary>The calls between a node and others, as its process provides them.</summary>
/// <param name="Calls">Calls other nodes.</param>
/// <param name="ProcessNonce">Differs between two processes of one node.</param>
/// <param name="Serve">Starts to pass the calls of other nodes to a handler, under the identity that the function returns.</param>
/// <param name="ForwardedHttp">Creates the handler of forwarded HTTP requests, with the budget of all forwarded requests.</param>
internal sealed record NodeNetwork(
    ICalls Calls, ulong ProcessNonce, Action<Func<ClusterIdentity>, ICallHandler> Serve, Func<ByteBudget, ICallHandler> ForwardedHttp)
{
    /// <summary>The advertised address of the cluster port; null if there is none.</summary>
    public string? ClusterAddress { get; init; }

    /// <summary>The cluster addresses that the operator named.</summary>
    public IReadOnlyList<string> Members { get; init; } = [];

    /// <summary>Returns the bytes that the connections of calling nodes hold.</summary>
    public Func<long>? HeldBytes { get; init; }

    /// <summary>The most bytes that all watchers together may have in flight.</summary>
    public long WatchBytes { get; init; } = WatchBounds.MaxInFlightBytesOfAll;

    /// <summary>The limits of slot moves.</summary>
    public MoveOptions Moves { get; init; } = new();

    /// <summary>Called when the node begins to gossip.</summary>
    public Action<ClusterNode> GossipBegan { get; init; } = static _ => { };
}
