using Gache.Cluster.Watches;
using Gache.Lifecycle;
using Gache.Node.Access;
using Gache.Node.Alarms;
using Gache.Node.Applications;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Commands.FlowControl;
using Gache.Node.Commands.Searching;
using Gache.Node.Indexes;
using Gache.Node.Operate;
using Gache.Node.Requests;
using Gache.Node.Settings;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Wiring;

/// <summary>The parts of a node with which every protocol serves its clients.</summary>
internal class NodeParts
{
    private readonly AccessKey accessKey;
    private volatile IShard? shard;
    private volatile Func<NodeWatches>? watches;
    private volatile Action? stopWatches;

    /// <summary>Creates the parts.</summary>
    /// <param name="settings">The options.</param>
    /// <param name="timer">Measures requests.</param>
    /// <param name="log">Takes the lines about requests and rights.</param>
    /// <param name="runtime">The threads, the randomness and the heap of the process.</param>
    public NodeParts(ApiSettings settings, RequestTimer timer, ILogger log, NodeRuntime runtime)
    {
        (Settings, Timer, Log, Runtime) = (settings, timer, log, runtime);
        Router = new Router(settings.Time, runtime.Threads.Run, settings.ForwardTimeout)
        {
            LeaderTimeout = settings.LeaderTimeout, MaxPackedBytes = settings.MaxValueBytes,
        };
        AllNodes = new AllNodes(Router, settings.AdvertisedApi);
        Router.Closer = new RequestCloser(Router, AllNodes, () => Shard);
        Router.OtherShards = new OtherShardWrites(Router, AllNodes, () => Shard);
        ReplicaWaits = new ReplicaWaits(Router, AllNodes, () => Shard);
        Gates = new ShardGates(settings.Turns, Router, AllNodes, () => Shard, runtime.NowMilliseconds);
        Top = new NodeTop(settings.AdvertisedApi, Router, () => Shard, Scope.Ordinary);
        Commands = new CommandParts(settings.Memory, log)
        {
            Limits = new(settings.Time, settings.Defaults.MaxCommandTime, settings.Memory, runtime.AllocatedBytes)
            {
                StoreBytes = settings.LargeCommandMemory.StoreBytes,
                HasFreeMemory = runtime.HasFreeMemory,
            },
            AllowsLongStrings = settings.AllowsLongStrings,
            Renamed = settings.Renamed,
            HasJson = () => HasJson,
            KnowsSettings = () => KnowsSettings,
            IsRemoved = application => Live!.Applications.IsRemoved(application),
            Clock = timer.ExactClock,
            Random = runtime.Random,
            Top = Top,
            Searches = new(Router, runtime.Searches, runtime.Threads.Scheduler, runtime.Processors, settings.Memory, () => Commands!),
        };
        SpareMemory = settings.ConnectionMemory?.Part(MemoryBudgets.BorrowedConnections);
        Channels = new ChannelHub(Router, () => Watches?.Invoke(), Commands.Subscribers, settings.Memory, log, SpareMemory);
        Live = settings.Live ?? new LiveSettings(settings.Defaults);
        Live.Follow(Use);
        Commands.Survival = new LeaderSurvival(Router, AllNodes, () => Shard, () => Live.Values.MaxCommandTime);
        Commands.LongReads = new LongReadRouter(Router, AllNodes, () => Shard);
        SettingsExchange = new SettingsExchange(Live, Router, AllNodes, () => Shard);
        CatalogCopies = new CatalogCopies(Router, () => Shard, settings.Memory, Commands);
        SlowClients = new SlowClientAlarm(Router.Time);
        Alarms = new NodeAlarms(Router, () => Shard, OtherAlarms, log)
        {
            LogsKeys = settings.LoggedKeys != LoggedKeys.None,
            ShowsKeys = () => Access is null, // a node may get its first password while it runs
        };
        ClusterAlarms = new ClusterAlarms(Alarms, AllNodes, Router);
        accessKey = new AccessKey(Router, () => Shard);
        var keeper = new AccessKeeper(settings.Access, settings.Access?.Time ?? settings.Time, log)
        {
            HasPassword = settings.Passwords is not null,
            IsJoinable = settings.IsJoinable,
            IsDormant = !settings.HasLogins,
            IsBelowLevel11 = () => Router.LowestFeatureLevel(Shard) < FeatureGates.ApplicationLogins,
            Turns = new ChangeTurns(Router, AllNodes, accessKey),
        };
        keeper.Changed += () => settings.RequiredPasswords?.Restrict(keeper.Rules?.Document.PasswordRules);
        Logins = new Authenticator(keeper, settings.RequiredPasswords, settings.Time) { IsProtected = settings.IsProtected };
        AccessLog accessLog = AccessLog = new AccessLog(log, settings.LoggedKeys, settings.Time);
        Usage = new ApplicationUsage(AllNodes, () => Shard);
        Applications = new ApplicationChanges(settings, keeper, accessLog, Router, AllNodes, SettingsExchange, Live, Usage, () => Shard);
        keeper.Changed += () => FollowApplications(keeper.Rules!.Document);
        AllNodes.ReplyLaterTo(NodeQuestion.AwaitUsers, async revision =>
        {
            if (!keeper.IsDormant) await keeper.AwaitAsync(new ByteReader(revision.Span).ReadUInt64()).ConfigureAwait(false);
            return default;
        });
    }

    /// <summary>The options.</summary>
    public ApiSettings Settings { get; }

    /// <summary>The threads, the randomness and the heap of the process.</summary>
    public NodeRuntime Runtime { get; }

    /// <summary>This node's shard; null while the node starts.</summary>
    public IShard? Shard { get => shard; set => shard = value; }

    /// <summary>Finds and calls the leaders of slots.</summary>
    public Router Router { get; }

    /// <summary>The settings in force: the cluster's, or else this node's options.</summary>
    public LiveSettings Live { get; }

    /// <summary>True if the commands for JSON and search exist.</summary>
    /// <remarks>A node that has found its cluster by gossip takes requests before it has compared its settings.</remarks>
    public bool HasJson =>
        Live.Values.HasJson || (Router.Cluster is { Map.HasJson: true } && Live.Known.Cluster.ValueOf(SettingId.Json) is null);

    /// <summary>True if the node has the settings of its cluster, and has caught up with its shard or knows another one.</summary>
    /// <remarks>Until then <see cref="HasJson"/> may be false only because the node has not found the setting yet.</remarks>
    public bool KnowsSettings => !Live.AwaitsCluster
        && (Shard?.Status is { Shard.IsNone: false } status ? status.HasCaughtUp : Router.Cluster is { Map.HasStartedShard: true });

    /// <summary>Brings the cluster's settings to all nodes.</summary>
    public SettingsExchange SettingsExchange { get; }

    /// <summary>Brings the definitions of search indexes to all shards.</summary>
    public CatalogCopies CatalogCopies { get; }

    /// <summary>Asks all living nodes.</summary>
    public AllNodes AllNodes { get; }

    /// <summary>Lets the Redis clients of this node take turns at each shard.</summary>
    public ShardGates Gates { get; }

    /// <summary>Waits for the followers of any shard.</summary>
    public ReplicaWaits ReplicaWaits { get; }

    /// <summary>Returns the node's watches; null while the node starts. Call it only when a request needs them.</summary>
    public Func<NodeWatches>? Watches => watches;

    /// <summary>The scripts, and the counts of subscribers.</summary>
    public CommandParts Commands { get; }

    /// <summary>The half of the connections' memory that subscriptions may borrow; null for none.</summary>
    public ByteBudget? SpareMemory { get; }

    /// <summary>The subscriptions of this node's clients.</summary>
    public ChannelHub Channels { get; }

    /// <summary>Samples requests and sizes while somebody looks.</summary>
    public NodeTop Top { get; }

    /// <summary>Collects and logs the alarms of this node.</summary>
    public NodeAlarms Alarms { get; }

    /// <inheritdoc cref="SlowClientAlarm"/>
    public SlowClientAlarm SlowClients { get; }

    /// <summary>Gathers the alarms of all nodes.</summary>
    public ClusterAlarms ClusterAlarms { get; }

    /// <summary>How many more machines may fail in the worst shard; null while this node knows no shard with slots.</summary>
    public int? FailuresTolerated => ShardView.LeastFailuresTolerated(Shard?.Status, Router.Cluster, Settings);

    /// <summary>Measures requests, and decides which are logged.</summary>
    public RequestTimer Timer { get; }

    /// <summary>Takes the lines about requests and rights.</summary>
    public ILogger Log { get; }

    /// <summary>This node's copy of the rights; null while everybody may do everything.</summary>
    public AccessKeeper? Access => Logins.Keeper is { IsDormant: false } keeper ? keeper : null;

    /// <summary>Checks tokens and passwords.</summary>
    public Authenticator Logins { get; }

    /// <summary>Adds, changes and removes applications.</summary>
    public ApplicationChanges Applications { get; }

    /// <summary>Counts what each application uses.</summary>
    public ApplicationUsage Usage { get; }

    /// <summary>Counts and logs refusals and changes of rights; null if everybody may do everything.</summary>
    public AccessLog? AccessLog => Access is null ? null : field;

    /// <summary>Enables watches.</summary>
    /// <param name="source">Returns the node's watches. It is called when a request needs them.</param>
    /// <param name="stop">Ends all watches.</param>
    public void Watch(Func<NodeWatches> source, Action stop) => (stopWatches, watches) = (stop, source);

    /// <summary>Ends all watches and subscriptions for a stop, because they never end by themselves.</summary>
    public void EndWatches() => stopWatches?.Invoke();

    /// <summary>Begins to keep a copy of the rights.</summary>
    /// <param name="saved">The copy that is still there after a restart; null for none.</param>
    public void KeepAccess(ISavedAccess? saved)
    {
        if (Settings.ConfiguredUsers is { } configured) Logins.Keeper.Start(configured.AskAsync, configured);
        else Logins.Keeper.Start(accessKey.AskAsync, saved);
    }

    /// <summary>Returns the alarms that neither the shard nor the cluster raises.</summary>
    protected virtual IEnumerable<Alarm> OtherAlarms()
    {
        Alarm?[] single =
            [Access?.Alarm, SettingsExchange.Capacity.Alarm, SettingsExchange.Overflow.Alarm, Channels.Alarm, SlowClients.Read()];
        IEnumerable<Alarm?> ofArchives = Live.Archives.Select(archive => archive.AlarmAt(Router.Time.GetUtcNow()));
        return SettingsExchange.Options.Alarms().Concat(SettingsExchange.Options.Inherited())
            .Concat(Settings.Alarms()).Concat(single.Concat(ofArchives).OfType<Alarm>());
    }

    private void FollowApplications(AccessDocument document)
    {
        if (document.LastApplicationId == 0) return;
        bool namesRemoved = accessKey.FeatureLevel >= FeatureGates.RemovedApplications || document.NeedsLevel11
            || ApplicationTable.IsOfLevel11(Live.Known.Cluster); // a starting node may not know its level yet
        if (ApplicationChanges.SettingOf(document, namesRemoved) is { } setting) Live.Merge(setting);
    }

    private void Use(SettingValues values)
    {
        Commands.Limits = Commands.Limits! with { LongTime = values.MaxCommandTime };
        Channels.GetsEvents = values.Events.AreOn();
        Channels.Limit(values.SubscriberBuffer);
    }
}

/// <summary>The services of a process that the simulation replaces. The clock is <see cref="ApiSettings.Time"/>.</summary>
/// <param name="Threads">Runs all work.</param>
/// <param name="Random">The source of ids, timeouts and random replies.</param>
/// <param name="AllocatedBytes">Returns the bytes that the calling thread has allocated so far.</param>
/// <param name="HasFreeMemory">Returns true if the heap has so many further bytes for a large command.</param>
/// <param name="NowMilliseconds">The clock of deadlines. It must be cheap to read, and may be coarse.</param>
/// <param name="Processors">The number of processors.</param>
internal sealed record NodeRuntime(
    INodeThreads Threads, Random Random, Func<long> AllocatedBytes, Func<long, bool> HasFreeMemory, Func<long> NowMilliseconds,
    int Processors = 1)
{
    /// <summary>The sizes of the slices of searches.</summary>
    public SearchPace Searches { get; init; } = new();
}
