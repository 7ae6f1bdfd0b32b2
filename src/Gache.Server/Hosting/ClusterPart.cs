using Gache.Cluster;
using Gache.Cluster.Founding;
using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Peers;
using Gache.Cluster.Gossip.Records;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Node.Recovery;
using Gache.Replication.Transport;
using Gache.Server.ClusterPort;
using Gache.Server.Http.Routing;
using Gache.Server.Metrics;
using Gache.Server.Options;
using Gache.Store.Slots;

namespace Gache.Server.Hosting;

/// <summary>The parts that a node of a cluster has in addition to its shard: the cluster port, gossip, and slot moves.</summary>
internal sealed class ClusterPart : IAsyncDisposable
{
    private const string PeersFile = "peers";

    /// <summary>Refuses to start a cluster's node without its cluster port. It would not know who owns the other slots, and other nodes would not find it.</summary>
    /// <exception cref="NodeMisconfiguredException">The folder lists peers of a cluster.</exception>
    public static void CheckThatNoneIsNeeded(ShardNode node)
    {
        if (node.Folder.Read(PeersFile) is null) return;
        throw new NodeMisconfiguredException(
            $"{node.Folder.Location} belongs to a node of a cluster: start it with its earlier --cluster-port. If the node should no longer belong to a cluster, delete the file {PeersFile} there");
    }

    private readonly ServerOptions options;
    private readonly ILoggerFactory log;
    private readonly ClusterListener listener;
    private readonly CallPart calls;
    private ClusterNode? cluster;
    private Ticker? ticking;

    private ClusterPart(ServerOptions options, ClusterListener listener, CallPart calls, ILoggerFactory log)
    {
        (this.options, this.listener, this.calls, this.log) = (options, listener, calls, log);
        Founding = new ClusterFounding(
            [.. options.ClusterMembers.Select(member => member.ToString())],
            options.AdvertisedCluster.ToString()!,
            options.ClusterSlots ?? SlotSet.All,
            calls.Client,
            () => cluster,
            TimeProvider.System,
            Random.Shared,
            log.CreateLogger("gache.cluster"));
    }

    /// <summary>Decides whether the node's shard is founded, and with which slots.</summary>
    public ClusterFounding Founding { get; }

    /// <summary>Returns true if the node only routes: it knows members of a cluster, but has neither slots nor a shard to join. Its folder may say otherwise.</summary>
    public static bool RoutesOnly(ServerOptions options) => options.ClusterMembers.Count > 0 && options.ClusterSlots is null && options.RaftJoin.Count == 0;

    /// <summary>Returns the API address of a live leader of a shard, or null.</summary>
    public Task<string?> FindLeaderAsync(ShardId shard, CancellationToken cancel) => cluster!.FindLeaderAsync(shard, TimeProvider.System, cancel);

    /// <summary>Returns the knowledge of the rest of the cluster about the slots of a shard that is being recovered.</summary>
    public Task<RecoverySight> AskForSlotsAsync(ShardId shard, CancellationToken cancel) => cluster!.AskForSlotsAsync(shard, TimeProvider.System, cancel);

    /// <summary>Returns a node whose shard claims to replace the given shard, or null.</summary>
    public Task<Claimant?> FindSuccessorAsync(ShardId shard, CancellationToken cancel) => cluster!.FindSuccessorAsync(shard, TimeProvider.System, cancel);

    /// <summary>Tells the cluster soon that the node's shard has another leader or other slots.</summary>
    public void ShardChanged() => cluster?.Rouse();

    /// <summary>Opens the cluster port. It serves no calls before <see cref="Attach"/>.</summary>
    /// <exception cref="TransportListenException">The port cannot be opened.</exception>
    public static async Task<ClusterPart?> OpenAsync(ServerOptions options, CallPart calls, ILoggerFactory log) => options.ClusterListen is { } address
        ? new ClusterPart(options, await ClusterListener.StartAsync(address, options.AllowsInsecureCluster || options.ClusterKeyFile is not null, calls.Connections, log).ConfigureAwait(false), calls, log)
        : null;

    /// <summary>Connects the node to the cluster. From here on, others may call it, and it gossips.</summary>
    public void Attach(ShardNode opened, ApiHost host, long watchBytes)
    {
        ILogger events = log.CreateLogger("gache.cluster");
        var saved = new FilePeerStore(
            () => opened.Folder.Read(PeersFile),
            bytes => opened.Folder.Replace(PeersFile, bytes),
            work => ThreadPool.UnsafeQueueUserWorkItem(static run => run(), work, preferLocal: false),
            failure => ClusterPartLog.PeersNotSaved(events, failure.Message));
        cluster = new ClusterNode(new ClusterNodeOptions
        {
            Status = () => opened.Status,
            Replica = () => opened.Replica,
            Succeeds = () => opened.Succeeds,
            RecoveredFrom = () => opened.RecoveredFrom,
            HasGivenWay = () => opened.HasGivenWay,
            MetSuccessor = opened.MetSuccessor,
            HeardSucceeded = opened.HearSucceeded,
            IsFolderEmpty = () => opened.Folder.IsEmpty,
            ConsentsTo = Founding.ConsentsTo,
            Calls = calls.Client,
            Requests = calls.Requests(host),
            WatchBytes = watchBytes,
            Gossip = (first, wake) => Gossip(first, wake, opened.Folder, saved, events),
            Members = [.. options.ClusterMembers.Select(member => member.ToString())],
            ProcessNonce = calls.ProcessNonce,
            RoutesOnly = RoutesOnly(options),
            ApiAddress = options.AdvertisedApi.ToString(),
            RaftAddress = options.AdvertisedRaft?.ToString() ?? "",
            ClusterAddress = options.AdvertisedCluster!.Value.ToString(),
            Logger = events,
        });
        calls.Serve(() => cluster.Identity, cluster);
        host.Dispatcher.Watch(() => cluster.Watches, cluster.Watches.Stop);
        host.ClusterFigures = new ClusterFigures(cluster, calls.Counters);
        host.Dispatcher.Router.Attach(cluster, new ForwardClient(calls.Client, host.Settings, host.Dispatcher.Router.Clients), () => opened.Status);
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

    private Gossiper Gossip(NodeRecord first, Action wake, DataFolder folder, FilePeerStore saved, ILogger events)
    {
        var gossip = new Gossiper(
            first,
            new GossipOptions
            {
                Node = first.Node,
                ProcessNonce = calls.ProcessNonce,
                Seeds = [.. options.ClusterMembers.Select(member => member.ToString())],
                Cluster = folder.ReadIdentity()?.Cluster ?? default, // the same while a new shard is made from the folder's data
                Wake = wake,
            },
            calls.Client,
            TimeProvider.System,
            new Random(),
            saved);
        gossip.AlarmRaised += alarm => ClusterPartLog.Alarm(events, alarm);
        return gossip;
    }
}

internal static partial class ClusterPartLog
{
    [LoggerMessage(EventId = 520, Level = LogLevel.Warning, Message = "could not save the list of known nodes ({Why}); after a restart this node finds the cluster only through --cluster-members")]
    public static partial void PeersNotSaved(ILogger log, string why);

    [LoggerMessage(EventId = 521, Level = LogLevel.Warning, Message = "gossip: {Alarm}")]
    public static partial void Alarm(ILogger log, GossipAlarm alarm);
}
