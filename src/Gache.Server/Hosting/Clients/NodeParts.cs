using Gache.Cluster.Watches;
using Gache.Node.Access;
using Gache.Node.Alarms;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Operate;
using Gache.Node.Requests;
using Gache.Node.Settings;
using Gache.Node.Top;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store.Settings;

namespace Gache.Server.Hosting.Clients;

/// <summary>The parts of a node with which every protocol serves its clients.</summary>
internal sealed class NodeParts
{
    private readonly ApiSettings settings;
    private volatile IShard? shard;
    private volatile Func<NodeWatches>? watches;

    /// <summary>Creates the parts.</summary>
    /// <param name="settings">The options.</param>
    /// <param name="timer">Measures requests.</param>
    /// <param name="log">Takes the lines about requests and rights.</param>
    public NodeParts(ApiSettings settings, RequestTimer timer, ILogger log)
    {
        (this.settings, Timer, Log) = (settings, timer, log);
        Router = new Router(settings.Time, Router.ToThreadPool, settings.ForwardTimeout)
        {
            LeaderTimeout = settings.LeaderTimeout, MaxValueBytes = () => settings.MaxValueBytes,
        };
        settings.Levels.Map = () => Router.Cluster?.Map;
        AllNodes = new AllNodes(Router, settings.AdvertisedApi);
        Router.OtherShards = new OtherShardWrites(Router, AllNodes, () => Shard);
        Top = new NodeTop(settings.AdvertisedApi, Router, () => Shard);
        Clients = new SlowClients(TimeProvider.System, settings.BufferBytes);
        Commands = new CommandParts(settings.Memory, log)
        {
            Limits = new(TimeProvider.System, settings.Defaults.MaxCommandTime, settings.Memory, GC.GetAllocatedBytesForCurrentThread)
            {
                StoreBytes = settings.LargeCommandMemory.StoreBytes,
                HasFreeMemory = new FreeHeap(settings.LargeCommandMemory.HeapBytes).Has,
            },
            AllowsLongStrings = settings.AllowsLongStrings,
            IsStandalone = () => settings.RedisMode == RedisMode.Standalone,
            Clock = timer.ExactClock,
            Top = Top,
        };
        Channels = new ChannelHub(Router, () => Watches?.Invoke(), Commands.Subscribers, settings.Memory, log);
        Live = settings.Live ?? new LiveSettings(settings.Defaults);
        Live.Follow(Use);
        SettingsExchange = new SettingsExchange(Live, Router, AllNodes, () => Shard);
        Alarms = new NodeAlarms(Router, () => Shard, () => OtherAlarms(settings), log);
        ClusterAlarms = new ClusterAlarms(Alarms, AllNodes, Router);
        if (!settings.HasLogins) return;
        if (settings.Access is { } options) Access = new AccessKeeper(options, options.Time, log);
        Logins = new Authenticator(Access, settings.RequiredPasswords, TimeProvider.System);
        AccessLog = new AccessLog(log, settings.LoggedKeys, TimeProvider.System);
    }

    /// <summary>This node's shard; null while the node starts.</summary>
    public IShard? Shard
    {
        get => shard;
        set
        {
            settings.Levels.Shard = value;
            shard = value;
        }
    }

    /// <summary>Finds and calls the leaders of slots.</summary>
    public Router Router { get; }

    /// <summary>The settings in force: the cluster's, or else this node's options.</summary>
    public LiveSettings Live { get; }

    /// <summary>Brings the cluster's settings to all nodes.</summary>
    public SettingsExchange SettingsExchange { get; }

    /// <summary>Asks all living nodes.</summary>
    public AllNodes AllNodes { get; }

    /// <summary>Returns the node's watches; null while the node starts. Call it only when a request needs them.</summary>
    public Func<NodeWatches>? Watches
    {
        get => watches;
        set => watches = value;
    }

    /// <summary>The scripts, and the counts of subscribers.</summary>
    public CommandParts Commands { get; }

    /// <summary>The subscriptions of this node's clients.</summary>
    public ChannelHub Channels { get; }

    /// <summary>Limits the connections of clients.</summary>
    public required ClientConnections Connections { get; init; }

    /// <summary>The slow clients that hold a part of a budget.</summary>
    public SlowClients Clients { get; }

    /// <summary>Samples requests and sizes while somebody looks.</summary>
    public NodeTop Top { get; }

    /// <summary>Collects and logs the alarms of this node.</summary>
    public NodeAlarms Alarms { get; }

    /// <summary>Gathers the alarms of all nodes.</summary>
    public ClusterAlarms ClusterAlarms { get; }

    /// <summary>How many more machines may fail in the worst shard; null while this node knows no shard with slots.</summary>
    public int? FailuresTolerated => ShardView.LeastFailuresTolerated(Shard?.Status, Router.Cluster, settings);

    /// <summary>Measures requests, and decides which are logged.</summary>
    public RequestTimer Timer { get; }

    /// <summary>Takes the lines about requests and rights.</summary>
    public ILogger Log { get; }

    /// <summary>This node's copy of the rights; null on a node without the cluster's key.</summary>
    public AccessKeeper? Access { get; }

    /// <summary>Checks tokens and passwords; null if everybody may do everything.</summary>
    public Authenticator? Logins { get; }

    /// <summary>Counts and logs refusals and changes of rights; null if everybody may do everything.</summary>
    public AccessLog? AccessLog { get; }

    private IEnumerable<Alarm> OtherAlarms(ApiSettings settings)
    {
        Alarm?[] single = [Access?.Alarm, SettingsExchange.Capacity.Alarm, Channels.Alarm, Connections.Alarm];
        return SettingsExchange.Options.Alarms().Concat(settings.Alarms()).Concat(single.OfType<Alarm>());
    }

    private void Use(SettingValues values)
    {
        Commands.Limits = Commands.Limits! with { LongTime = values.MaxCommandTime };
        Channels.Events = values.Events;
        Channels.Limit(values.SubscriberBuffer);
    }
}
