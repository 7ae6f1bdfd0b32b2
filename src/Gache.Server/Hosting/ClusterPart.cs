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

/// <summary>The parts that a node of a cluster has in addition to its shard: the cluster port, gossip, and slot moves.</summary>
internal sealed class ClusterPart : IAsyncDisposable
{
    private readonly ServerOptions options;
    private readonly ClusterListener listener;
    private readonly CallPart calls;
    private readonly NodeTraits traits;
    private ClusterLink? link;
    private Ticker? ticking;

    private ClusterPart(ServerOptions options, ClusterListener listener, CallPart calls, NodeTraits traits) =>
        (this.options, this.listener, this.calls, this.traits) = (options, listener, calls, traits);

    /// <summary>Returns true if the node only routes: it knows members of a cluster, but has neither slots nor a shard to join. Its folder may say otherwise.</summary>
    public static bool RoutesOnly(ServerOptions options) => options.ClusterMembers.Count > 0 && options.ClusterSlots is null && options.RaftJoin.Count == 0;

    /// <summary>Opens the cluster port. It serves no calls before <see cref="Attach"/>.</summary>
    /// <exception cref="TransportListenException">The port cannot be opened.</exception>
    public static async Task<ClusterPart?> OpenAsync(ServerOptions options, ApiSettings settings, CallPart calls, ILoggerFactory log)
    {
        if (options.ClusterListen is not { } address) return null;
        bool allowNonLoopback = options.AllowsInsecureCluster || options.ClusterKeyFile is not null;
        var listener = await ClusterListener.StartAsync(address, allowNonLoopback, calls.Connections, log).ConfigureAwait(false);
        return new ClusterPart(options, listener, calls, TraitsOf(settings));
    }

    /// <summary>Returns a node's options with its questions to the cluster. Call this before <see cref="Attach"/>.</summary>
    public ShardNodeOptions Link(ShardNodeOptions node)
    {
        string[] members = [.. options.ClusterMembers.Select(member => member.ToString())];
        string address = options.AdvertisedCluster!.Value.ToString();
        link = new ClusterLink(new ClusterLinkOptions(address, members, calls.Client, calls.ProcessNonce) { Traits = traits }, node);
        return link.NodeOptions;
    }

    /// <summary>Connects the node to the cluster. From here on, others may call it, and it gossips.</summary>
    public void Attach(ShardNode opened, ApiHost host, long watchBytes)
    {
        ClusterNode cluster = link!.Attach(opened, calls.Requests(host), watchBytes);
        calls.Serve(() => cluster.Identity, cluster);
        host.Dispatcher.Watch(() => cluster.Watches, cluster.Watches.Stop);
        host.ClusterFigures = new ClusterFigures(cluster, calls.Counters);
        host.Parts.Router.Attach(cluster, calls.Client, () => opened.Status);
        ticking = new Ticker("gache cluster", cluster.Tick, () => cluster.QuietTicks, ClusterTimes.Tick, TimeProvider.System);
        cluster.Hurry = ticking.Hurry;
        ticking.Start();
    }

    /// <summary>Ends gossip and slot moves. Lets the running calls of other nodes finish.</summary>
    public async Task StopAsync(TimeSpan within)
    {
        ticking?.Dispose();
        await listener.StopAsync(within).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        ticking?.Dispose();
        await listener.DisposeAsync().ConfigureAwait(false);
    }

    private static NodeTraits TraitsOf(ApiSettings settings) =>
        (settings is { Passwords: null, Access: null or { IsOpenAtFirst: true } } ? NodeTraits.IsOpen : NodeTraits.None)
        | (settings.Passwords is { IsOptional: false } ? NodeTraits.DemandsPassword : NodeTraits.None)
        | (settings is { ShowsRedisCluster: true, MovesRedisClients: false } ? NodeTraits.HidesMoves : NodeTraits.None);
}
