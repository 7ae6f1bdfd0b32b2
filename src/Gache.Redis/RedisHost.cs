using System.Collections.Concurrent;
using System.Net;
using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Alarms;
using Gache.Node.Batches;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Operate;
using Gache.Node.Requests;
using Gache.Node.Top;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.Admin;
using Gache.Redis.Connections;
using Gache.Redis.Dumps;
using Gache.Redis.Keyspace;
using Gache.Redis.Metrics;
using Gache.Redis.Scripts;
using Gache.Redis.Search;
using Gache.Redis.Sentinel;
using Gache.Redis.Sessions;
using Gache.Redis.Tracking;
using Gache.Redis.Transactions;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Redis;

/// <summary>Holds what all sessions of one port share. The server and the simulation use this one host. See DESIGN.md.</summary>
internal sealed class RedisHost : IDisposable
{
    /// <summary>Ids have at most 14 digits, which Lua and PHP print exactly.</summary>
    private const long MaxSessionIdBase = 90_000_000_000_000;

    private const int MaxIdleRuns = 256;

    /// <summary>How long a client may read nothing after <c>QUIT</c>, while replies wait for it.</summary>
    private const long MaxStandstillMilliseconds = 60_000;

    /// <summary>The time between two polls of the sessions.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly RunPool shortRuns;
    private readonly RunPool longRuns;
    private readonly ITimer timer;
    private readonly NodeParts node;
    private readonly Func<long> clock;
    private readonly CommandLog log;
    private readonly long began;
    private readonly long sessionIdBase;
    private long lastId;
    private int isPolling;

    /// <summary>Creates the host of the API port.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="node">The parts of the node.</param>
    /// <param name="random">Chooses the ids of sessions, and the replies of RANDOMKEY.</param>
    public RedisHost(ApiSettings settings, NodeParts node, Random random)
        : this(
            settings, node, random, StandInCommands.CommandsOf(settings), node.AllNodes,
            new Outage(node, settings, node.Router.Time))
    {
        node.Commands.OnCaughtError = error => Refusals.Count(CommandOutcome.OfError(error), "a script's command");
        node.Commands.OnForwardedStop = CountForwardedStop;
        node.Commands.DescribeNode = (args, application) => InfoText.WriteForScript(this, args, application);
        ClientMonitor.Serve(this);
        ScriptCommand.Serve(this);
        AllNodes.ReplyTo(NodeQuestion.OldPasswords, _ => OldPasswordUse.Encode(Access?.Rules, ClientsOfOldPasswords, Settings.Time));
        CursorKeepers = new CursorKeepers(Cursors, AllNodes);
        EvictionCount.ReplyAt(this);
        RedisSampling.Attach(node.Top, this);
    }

    /// <summary>Creates the host of the Sentinel port. It speaks only for itself, so other nodes cannot ask it.</summary>
    public RedisHost(RedisHost api, NodeSentinel sentinel)
        : this(api.Settings, api.node, api.Random, SentinelCommands.ByName, new(api.Router, api.Settings.AdvertisedApi), api.Outage)
    {
        (Sentinel, Channels, Monitor) = (sentinel, sentinel.Channels, new MonitorFeed(Settings.Memory)); // nobody reads this feed
        Tracking = new TrackingHub(Router, shard: null, Settings.Memory);
        (MaxClients, DisconnectSlowClients) = (api.MaxClients, api.DisconnectSlowClients);
    }

    private RedisHost(ApiSettings settings, NodeParts node, Random random, CommandIndex<RedisCommand> rows, AllNodes nodes, Outage outage)
    {
        (this.node, clock, log) = (node, node.Runtime.NowMilliseconds, new CommandLog(node));
        (Settings, Random, Rows, AllNodes, Outage) = (settings, random, rows, nodes, outage);
        (Router, Timer, Channels, Monitor) = (node.Router, node.Timer, node.Channels, node.Commands.Monitor);
        began = NowMilliseconds;
        if (settings.IsJoinable) sessionIdBase = random.NextInt64(MaxSessionIdBase); // no other process has these ids
        Queued = settings.Memory.Part(MemoryBudgets.QueuedCommands);
        Running = settings.Memory.Part(MemoryBudgets.RunningCommands);
        Answers = settings.Memory.Part(MemoryBudgets.Replies);
        HeldScripts = new HeldScripts(Queued);
        AclFileUse = new(Router, maxRunning: 1);
        Work = new ManyWork(Router, CommandDeadline.CallTimeoutOf(settings.RedisTimeout));
        Runner = new CommandRunner(Router, CommandDeadline.CallTimeoutOf(settings.RedisTimeout), Answers, node.Commands);
        int idleRuns = (int)Math.Clamp(settings.Memory.LimitBytes >> 20, 1, MaxIdleRuns);
        shortRuns = new RunPool(this, keptCommands: 64, idleRuns); // each may keep about 60 KiB
        longRuns = new RunPool(this, ManyLimits.LinesAtOnce, Math.Max(1, idleRuns / 8));
        timer = Router.Time.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Tracking = new TrackingHub(Router, () => Shard, settings.Memory);
        Redirects = new Redirects(this, AllNodes);
        Refusals = new RefusalLog(node.Log, () => Timer.Now);
        SlowLog = new SlowLog(AllNodes, Router.Time, hasPeers: settings.IsJoinable);
        Statistics = InfoStatistics.OfNode(this);
        ApplicationStatistics = new ApplicationStatistics(this);
        Shards = new ShardProbe(Router, AllNodes, () => node.Shard?.Status, settings);
        Live.Follow(SlowLog.Use);
        Live.Follow(values => _ = Tracking.LimitKeysAsync(values.MaxTrackedKeys));
        Logins.Keeper.Changed += () => RevokedClients.Disconnect(this);
        SearchCursors = new OpenCursors(this);
        FlushCommands.Serve(this);
        ConnectedClients.Serve(this);
        AclLog.Serve(this);
    }

    /// <summary>The parts of the node, which also answer HTTP.</summary>
    public NodeParts Node => node;

    /// <summary>Returns the most connections of both protocols together.</summary>
    public Func<int> MaxClients { get; init; } = static () => int.MaxValue;

    /// <summary>Disconnects slow clients that hold a part of a budget; null if no client is ever disconnected for that.</summary>
    public Action<ByteBudget>? DisconnectSlowClients { get; init; }

    /// <summary>Chooses random replies.</summary>
    public Random Random { get; }

    /// <summary>The limits.</summary>
    public ApiSettings Settings { get; }

    /// <summary>The number of bytes that replies may have before they are sent to the client.</summary>
    public int FlushAt => Settings.BufferBytes;

    /// <summary>The commands that clients may send.</summary>
    public CommandIndex<RedisCommand> Rows { get; }

    /// <summary>Finds the node that executes a command.</summary>
    public Router Router { get; }

    /// <summary>Takes commands to the leaders of their shards.</summary>
    public CommandRunner Runner { get; }

    /// <summary>The scripts that this node has compiled.</summary>
    public ScriptCache Scripts => node.Commands.Scripts;

    /// <summary>The cursors of aggregations that ran at this node.</summary>
    public OpenCursors SearchCursors { get; }

    /// <summary>The catalog that a session has read last, for each scope with indexes. It may be out of date.</summary>
    public ConcurrentDictionary<Store.Scope, StoredCatalog> LastCatalogs { get; } = [];

    /// <summary>The last commands, for MONITOR.</summary>
    public MonitorFeed Monitor { get; }

    /// <summary>Measures how long commands take.</summary>
    public RequestTimer Timer { get; }

    /// <summary>Limits the memory of commands that wait for their EXEC, and of watched keys.</summary>
    public ByteBudget Queued { get; }

    /// <summary>Takes the memory of the scripts of transactions from <see cref="Queued"/>.</summary>
    public HeldScripts HeldScripts { get; }

    /// <summary>Limits the memory that long pipelines, and commands with many arguments, need while they run.</summary>
    public ByteBudget Running { get; }

    /// <summary>Limits the memory of replies.</summary>
    public ByteBudget Answers { get; }

    /// <summary>The open sessions by their ids.</summary>
    public ConcurrentDictionary<long, RedisSession> Sessions { get; } = new();

    /// <summary>The number of connections that were served, including the open ones.</summary>
    public long ServedConnections => Interlocked.Read(ref lastId);

    /// <summary>True if this node belongs to no shard, and only forwards commands.</summary>
    public bool OnlyForwards => Router.Cluster is { RoutesOnly: true };

    /// <inheritdoc cref="NodeParts.HasJson"/>
    public bool HasJson => node.HasJson;

    /// <summary>Asks leaders for pages of keys.</summary>
    public ManyWork Work { get; }

    /// <summary>Stops the long script that runs at this node.</summary>
    public ScriptKill LongScript => node.Commands.LongScript;

    /// <summary>Asks all living nodes.</summary>
    public AllNodes AllNodes { get; }

    /// <summary>This node's part of a shard; null while it starts.</summary>
    public IShard? Shard => node.Shard;

    /// <summary>The subscriptions of all sessions.</summary>
    public ChannelHub Channels { get; }

    /// <summary>The keys that the clients have in their caches.</summary>
    public TrackingHub Tracking { get; }

    /// <summary>Finds the connections that get the invalidations of others.</summary>
    public Redirects Redirects { get; }

    /// <summary>The clock of deadlines. It must be cheap to read, and may be coarse.</summary>
    public long NowMilliseconds => clock();

    /// <summary>The Sentinel that this host speaks for; null at the API port.</summary>
    public NodeSentinel? Sentinel { get; }

    /// <summary>Tells whether the node sends its clients away.</summary>
    public Outage Outage { get; }

    /// <summary>The machines to whose clients a node that stops calls itself a replica, so that they go to another one.</summary>
    public IReadOnlySet<IPAddress?> MovingHosts { get; set; } = new HashSet<IPAddress?>();

    /// <summary>True until the node has caught up with its shard, or knows another one if it only forwards.</summary>
    /// <remarks>A later election does not count. Clients wait for it in their commands.</remarks>
    public bool IsLoading =>
        OnlyForwards ? Router.Cluster!.Map.Shards.Count == 0 : Shard?.Status is not { MayServe: true, HasCaughtUp: true };

    /// <summary>Counts commands.</summary>
    public RedisCounters Counters { get; } = new();

    /// <summary>Counts and logs the errors that Redis would not give.</summary>
    public RefusalLog Refusals { get; }

    /// <summary>The counters as INFO shows them.</summary>
    public InfoStatistics Statistics { get; }

    /// <summary>The same for each application.</summary>
    public ApplicationStatistics ApplicationStatistics { get; }

    /// <summary>Counts hits and misses.</summary>
    public KeyLookups Lookups { get; } = new();

    /// <summary>The last slow commands.</summary>
    public SlowLog SlowLog { get; }

    /// <inheritdoc cref="NodeParts.Live"/>
    public LiveSettings Live => node.Live;

    /// <summary>Finds the present leaders and members of all shards.</summary>
    public ShardProbe Shards { get; }

    /// <summary>The time since the node began to listen.</summary>
    public long UptimeMilliseconds => NowMilliseconds - began;

    /// <summary>The port of the advertised address.</summary>
    public string AdvertisedPort => Settings.AdvertisedApi[(Settings.AdvertisedApi.LastIndexOf(':') + 1)..];

    /// <summary>This node's copy of the rights; null if everybody may do everything.</summary>
    public AccessKeeper? Access => node.Access;

    /// <inheritdoc cref="NodeParts.Logins"/>
    public Authenticator Logins => node.Logins;

    /// <summary>Counts and logs refusals; null if everybody may do everything.</summary>
    public AccessLog? AccessLog => node.AccessLog;

    /// <summary>The positions at which scans continue.</summary>
    public ScanCursors Cursors { get; } = new();

    /// <summary>Finds the cursors that other nodes gave. The host of the Sentinel port has none.</summary>
    public CursorKeepers? CursorKeepers { get; }

    /// <summary>Lets one ACL SAVE or ACL LOAD use the file at a time.</summary>
    public KeyedSemaphore<int> AclFileUse { get; }

    /// <summary>Limits the dumps that are made or sent at once (P10).</summary>
    public SemaphoreSlim Dumps { get; } = new(SyncCommands.MostAtOnce);

    /// <summary>The applications that have one of <see cref="Dumps"/>. None may take a second.</summary>
    public ConcurrentDictionary<Scope, bool> DumpingApplications { get; } = [];

    /// <summary>Takes one of <see cref="Dumps"/> by the given function. It may first disconnect a stalled client.</summary>
    public Func<Func<bool>, ValueTask<bool>> TakeDumpPlace { get; init; } = static tryTake => new(tryTake());

    /// <summary>Takes a part of a budget by the given function. It may first disconnect stalled clients.</summary>
    public Func<ByteBudget, Func<bool>, ValueTask<bool>> TakeMemory { get; init; } = static (_, tryTake) => new(tryTake());

    /// <summary>The number of connections whose command waits for items.</summary>
    public int BlockedClients => Sessions.Count(static one => one.Value.Blocked is not null);

    /// <summary>The connections that have logged in with the older of an application's two passwords.</summary>
    public IEnumerable<(int Application, System.Net.IPAddress? Address)> ClientsOfOldPasswords => Sessions
        .Where(static one => one.Value.Login.Password == PasswordLine.OldOfApplication)
        .Select(static one => (one.Value.Login.Scope.Application, one.Value.Details.Host));

    /// <summary>Says that an application is at its <see cref="MaxConnectionsOf"/>.</summary>
    public static string TooManyConnections => "the application has too many connections to this node (gache app set --connections)";

    /// <summary>Returns an application from this node's copy; null if there is none with this id.</summary>
    public Application? FindApplication(int id) => Access?.Rules?.Document.FindApplication(id);

    /// <summary>Returns the most connections that an application may have at this node. For 0, it is the node's own limit.</summary>
    public int MaxConnectionsOf(int application) =>
        application == 0 ? MaxClients()
        : FindApplication(application) is { MaxConnections: > 0 and var most } ? most
        : Math.Max(1, MaxClients() / 2);

    /// <summary>Returns a client's rights to channels. Every client that may ask a Sentinel may also get its events.</summary>
    public Grant ChannelGrantOf(Grant grant) => Sentinel is not null && RedisLogin.IsKnown(grant) ? Grant.Open : grant;

    /// <summary>Called once for each command, after its reply was written. The row is null for an unknown command.</summary>
    public void Ended(RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds)
    {
        if (command is not null) session.Details.LastCommand = command.NameWith(args);
        Counters.Count(command, outcome.Error, microseconds, isProbe: outcome.Error is { } error && Probes.Expect(args, error));
        session.OwnCounters?.Count(command, outcome.Error, microseconds);
        if (Sentinel is null) CountOutcome(session, command, args, outcome);
        if (node.Top.Sample is { } sample && Sentinel is null)
            RedisSampling.Count(sample, session, command, args, outcome, microseconds);

        if (session.Scope.IsApplication && node.Top.SampleOf(session.Scope) is { } own && Sentinel is null)
            RedisSampling.Count(own, session, command, args, outcome, microseconds);

        // Searches and long reads run beside the shard, and hold no other client (P18, P20).
        bool hasHeldShard = session is { RunMicroseconds: >= SlowClientAlarm.LeastMicroseconds, HasRunAtFollower: false };
        if (hasHeldShard && command is { Group: not CommandGroup.Search })
        {
            node.SlowClients.Count(
                session.Id, session.Details.Host, session.Login.User, session.Details.Name, command.Name, session.RunMicroseconds);
        }

        bool isSlow = Timer.IsSlow(microseconds);
        if (SlowLog.Takes(session.RunMicroseconds) && command is not null) SlowLog.Add(session, command, args, session.RunMicroseconds);
        if (isSlow || Timer.LogsAll || AccessLog is not null) log.Ended(session, command, args, outcome.Error, microseconds);
    }

    /// <summary>Called for each command that an EXEC has executed. The command itself has ended when it was queued.</summary>
    public void EndedInTransaction(RedisSession session, in Invocation command, RespError? error, ReadOnlyMemory<byte> reply)
    {
        CommandOutcome outcome = error is null ? new(CommandOutcomeKind.Done, Reply: reply) : CommandOutcome.OfError(error);
        CountOutcome(session, command.Row, command.Args, outcome);
        Scope scope = command.Scope;
        node.Top.SampleOf(scope)?.CountKeys(command.Database, command.Row, command.Args);
        if (error is null) return;
        node.Top.Sample?.CountError(ErrorLabel.Of(command.Row.Name, error), scope);
        if (scope.IsApplication) node.Top.SampleOf(scope)?.CountError(ErrorLabel.Of(command.Row.Name, error), scope);
    }

    /// <summary>Disconnects slow clients that hold a part of <see cref="Answers"/>.</summary>
    public void FreeReplyMemory() => DisconnectSlowClients?.Invoke(Answers);

    /// <summary>Returns the shard whose keys this node can list and count; null if there is none, with the error.</summary>
    public IShard? FindShard(out RespError error)
    {
        error = OnlyForwards ? RedisErrors.OnlyForwards : RedisErrors.Starting;
        return OnlyForwards ? null : Shard;
    }

    /// <summary>Returns the id of a new session.</summary>
    public long NextSessionId() => sessionIdBase + Interlocked.Increment(ref lastId);

    /// <summary>Returns an empty run for up to so many commands.</summary>
    public CommandRun RentRun(int commands) => (commands <= shortRuns.KeptCommands ? shortRuns : longRuns).Rent();

    /// <summary>Starts the one timer that finds late commands and clients that have quit. It stops when nothing waits.</summary>
    public void StartPolling()
    {
        if (Volatile.Read(ref isPolling) == 0 && Interlocked.Exchange(ref isPolling, 1) == 0)
            timer.Change(PollInterval, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        timer.Dispose();
        SearchCursors.Dispose();
    }

    /// <summary>Counts a long call of another node for the alarm. That node may see only a part of its client's calls.</summary>
    private void CountForwardedStop(CommandCall call)
    {
        if (call is not { RunMicroseconds: >= SlowClientAlarm.LeastMicroseconds, Client: { } client, Commands: [var first, ..] }) return;
        IPAddress? host = IPEndPoint.TryParse(client, out IPEndPoint? address) ? address.Address : null;
        string user = FindApplication(first.Scope.Application)?.Name ?? "";
        node.SlowClients.Count(clientId: null, host, user, name: "", call.IsTransaction ? "EXEC" : first.Row.Name, call.RunMicroseconds);
    }

    private void CountOutcome(RedisSession session, CommandRow? command, in RespArgs args, in CommandOutcome outcome)
    {
        if (outcome.Error is not null) Refusals.Count(outcome, command?.Name);
        else if (outcome.Kind != CommandOutcomeKind.Done) Lookups.Count(session.Usage, areFound: outcome.Kind == CommandOutcomeKind.Found);
        else if (!outcome.Reply.IsEmpty) Lookups.Count(session.Usage, command!, args, outcome.Reply.Span);
    }

    private void Poll()
    {
        Volatile.Write(ref isPolling, 0); // a command that begins after this line starts the timer again
        long now = NowMilliseconds;
        bool isAnyWaiting = false;
        node.Gates.ObserveOwnShard();
        foreach (RedisSession session in Sessions.Values)
            isAnyWaiting |= session.Connection.Poll(now - (long)Settings.RedisTimeout.TotalMilliseconds, now - MaxStandstillMilliseconds);

        if (isAnyWaiting) StartPolling();
    }
}
