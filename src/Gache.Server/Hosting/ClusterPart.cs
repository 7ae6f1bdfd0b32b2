using Gache.Cluster;
using Gache.Cluster.Gossip.Records;
using Gache.Node.Clients;
using Gache.Node.Life;
using Gache.Replication.Node;
using Gache.Replication.Transport;
using Gache.Server.ClusterPort;
using Gache.Server.Metrics;
using Gache.Server.Options;

namespace Gache.Server.Hosting;

/// <summary>Connects a node with other nodes: the calls, the cluster port, and from some time on gossip and slot moves.</summary>
internal sealed class ClusterPart : IAsyncDisposable
{
    /// <summary>A node that begins to gossip while it serves waits so many ticks at most until gossip knows its shard.</summary>
    private const int MostTicksUntilRouting = 40;

    private readonly ServerOptions options;
    private readonly ClusterListener? listener;
    private readonly CallPart calls;
    private readonly ApiSettings settings;
    private readonly Lock gate = new();
    private ClusterLink? link;
    private LoneWatches? watches;
    private Ticker? ticking;
    private bool isStopped;

    private ClusterPart(ServerOptions options, ClusterListener? listener, CallPart calls, ApiSettings settings) =>
        (this.options, this.listener, this.calls, this.settings) = (options, listener, calls, settings);

    /// <summary>Returns true if the node only routes: it knows members of a cluster, but has neither slots nor a shard to join. Its folder may say otherwise.</summary>
    public static bool RoutesOnly(ServerOptions options) => options.ClusterMembers.Count > 0 && options.ClusterSlots is null && options.RaftJoin.Count == 0;

    /// <summary>Opens the cluster port, if the node has one. It serves no calls before <see cref="Attach"/>.</summary>
    /// <exception cref="TransportListenException">The port cannot be opened.</exception>
    public static async Task<ClusterPart> OpenAsync(ServerOptions options, ApiSettings settings, CallPart calls, ILoggerFactory log)
    {
        bool allowNonLoopback = options.AllowsInsecureCluster || options.ClusterKeyFile is not null;
        ClusterListener? listener = options.ClusterListen is { } address
            ? await ClusterListener.StartAsync(address, allowNonLoopback, calls.Connections, log).ConfigureAwait(false)
            : null;
        return new ClusterPart(options, listener, calls, settings);
    }

    /// <summary>Returns a node's options with its questions to the cluster. Call this before <see cref="Attach"/>.</summary>
    public ShardNodeOptions Link(ShardNodeOptions node)
    {
        if ((options.AdvertisedCluster ?? options.AdvertisedRaft)?.ToString() is not { } address) return node;
        string[] members = [.. options.ClusterMembers.Select(member => member.ToString())];
        link = new ClusterLink(new ClusterLinkOptions(address, members, calls.Client, calls.ProcessNonce) { Traits = TraitsNow }, node);
        return link.NodeOptions;
    }

    /// <summary>Connects the node with the others. From here on, they may call it.</summary>
    /// <exception cref="NodeMisconfiguredException">The folder needs a port that the node does not have.</exception>
    public void Attach(ShardNode opened, ApiHost host, long watchBytes)
    {
        ClusterLink.CheckPorts(opened.Folder, hasClusterPort: listener is not null, hasRaftPort: options.RaftListen is not null);
        host.Parts.Router.Attach(null, calls.Client, () => opened.Status);
        link?.Attach(opened, calls.Requests(host), cluster => BeginGossip(cluster, opened, host), watchBytes);
        if (link?.Cluster is { } cluster)
        {
            host.Dispatcher.Watch(() => cluster.Watches, cluster.Watches.Stop);
            calls.Serve(() => cluster.Identity, cluster);
            return;
        }

        watches = new LoneWatches(opened, calls.Client, watchBytes);
        host.Dispatcher.Watch(watches.Wake, watches.Stop);
        if (link is not null) calls.Serve(() => link.Identity, watches.Before(link));
    }

    /// <summary>Ends gossip and slot moves. Lets the running calls of other nodes finish.</summary>
    public async Task StopAsync(TimeSpan within)
    {
        StopTicks();
        if (listener is not null) await listener.StopAsync(within).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        StopTicks();
        watches?.Dispose();
        if (listener is not null) await listener.DisposeAsync().ConfigureAwait(false);
    }

    private void StopTicks()
    {
        lock (gate) isStopped = true;
        ticking?.Dispose();
    }

    private void BeginGossip(ClusterNode cluster, ShardNode node, ApiHost host)
    {
        host.ClusterFigures = new ClusterFigures(cluster, calls.Counters);
        if (node.Replica is null) Route();
        int ticks = 0;
        lock (gate)
        {
            if (isStopped) return;
            ticking = new Ticker("gache cluster", Tick, () => cluster.QuietTicks, ClusterTimes.Tick, TimeProvider.System);
            cluster.Hurry = ticking.Hurry;
            ticking.Start();
        }

        // Clients of a node that serves must not see the empty map with which gossip begins.
        void Tick(int passed)
        {
            cluster.Tick(passed);
            if (host.Parts.Router.Cluster is not null) return;
            if (cluster.Unreachable().Count == 0 || (ticks += passed) >= MostTicksUntilRouting) Route();
        }

        void Route()
        {
            watches?.Widen(cluster, calls.Client);
            host.Parts.Router.Attach(cluster, calls.Client, () => node.Status);
        }
    }

    private NodeTraits TraitsNow() =>
        (settings is { Passwords: null, Access: null or { IsOpenAtFirst: true } } ? NodeTraits.IsOpen : NodeTraits.None)
        | (settings.Passwords is { IsOptional: false } ? NodeTraits.DemandsPassword : NodeTraits.None)
        | (settings is { ShowsRedisCluster: true, MovesRedisClients: false } ? NodeTraits.HidesMoves : NodeTraits.None);
}
