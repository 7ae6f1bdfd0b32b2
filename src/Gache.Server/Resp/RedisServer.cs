using System.Diagnostics.Metrics;
using System.Net;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Operate;
using Gache.Node.Requests;
using Gache.Node.Sessions;
using Gache.Node.Settings;
using Gache.Node.Top;
using Gache.Node.Tracking;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Gache.Server.Resp.Acl;
using Gache.Server.Resp.Dumps;
using Gache.Server.Resp.Sentinel;
using Microsoft.AspNetCore.Connections;

namespace Gache.Server.Resp;

/// <summary>Answers clients that speak the Redis protocol on one port, with the same parts of the node that answer HTTP.</summary>
internal sealed class RedisServer : SessionHost
{
    /// <summary>Ids have at most 14 digits, which Lua and PHP print exactly.</summary>
    private const long MaxSessionIdBase = 90_000_000_000_000;

    private readonly ServerParts node;
    private readonly CommandLog log;
    private readonly long began = Environment.TickCount64;

    /// <summary>Creates the server of the API port.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="node">The parts of the node.</param>
    /// <param name="meter">Shows the counters.</param>
    public RedisServer(ApiSettings settings, ServerParts node, Meter meter)
        : this(
            settings, node, StandInCommands.CommandsOf(settings), node.AllNodes,
            new Outage(node, settings.CloseClientsAfter, node.Router.Time))
    {
        meter.CreateObservableCounter("gache.redis.commands", Counters.Read, null, "Redis commands by name and result");
        meter.CreateObservableCounter("gache.redis.command_time", Counters.ReadSeconds, "s",
            "total time spent on Redis commands, by command name");
        node.Commands.OnCaughtError = error => Refusals.Count(CommandOutcome.OfError(error), "a script's command");
        meter.CreateObservableCounter("gache.redis.refusals", Refusals.Read, null,
            "Redis commands that failed with an error specific to gache, by kind");
        node.Commands.DescribeNode = args => InfoText.WriteForScript(this, args);
        AllNodes.ReplyTo(NodeQuestion.ReadMonitor, position => Monitor.Read(position.Span, Router.Time));
        RedisSampling.Attach(node.Top, this);
        ShardStops stops = node.Commands.Stops;
        meter.CreateObservableCounter("gache.redis.stops", () => stops.Count, null, "commands that blocked the shard for over a second");
        meter.CreateObservableCounter("gache.redis.stopped", () => stops.Time.TotalSeconds, "s",
            "total time for which long commands blocked the shard");
        meter.CreateObservableGauge("gache.redis.connections", () => Sessions.Count, null, "number of open Redis connections");
        meter.CreateObservableGauge("gache.redis.blocked_clients", () => BlockedClients, null,
            "connections that wait in a blocking command, such as BLPOP");
        meter.CreateObservableGauge(
            "gache.redis.second_password_clients", () => Sessions.Count(static one => one.Value.Login.Password == PasswordLine.Second),
            null, "connections that logged in with the second password in --requirepass-file");
    }

    /// <summary>Creates the server of the Sentinel port. It speaks only for itself, so other nodes cannot ask it.</summary>
    public RedisServer(ApiSettings settings, ServerParts node, NodeSentinel sentinel)
        : this(settings, node, SentinelCommands.ByName, new AllNodes(node.Router, settings.AdvertisedApi), sentinel.Outage)
    {
        (Sentinel, Monitor) = (sentinel, new MonitorFeed(settings.Memory)); // nobody reads this feed
        Tracking = new TrackingHub(Router, shard: null, settings.Memory);
    }

    private RedisServer(ApiSettings settings, ServerParts node, CommandIndex<RedisCommand> rows, AllNodes nodes, Outage outage)
        : base(settings, node, rows, nodes)
    {
        (this.node, log, Arriving, Unread, Outage) = (node, new CommandLog(node), NewBudget(), NewBudget(), outage);
        Refusals = new RefusalLog(node.Log, () => Timer.Now);
        SlowLog = new SlowLog(AllNodes, Router.Time, hasPeers: settings.IsJoinable);
        node.Live.Follow(SlowLog.Use);
        node.Live.Follow(values => _ = Tracking.LimitKeysAsync(values.MaxTrackedKeys));
        ConnectedClients.Serve(this);
        Statistics = new InfoStatistics(this);
        Redirects = new Redirects(this, AllNodes);
        Shards = new ShardProbe(Router, AllNodes, () => node.Shard?.Status, settings);
        AclLog.Serve(this);
        Logins.Keeper.Changed += () => RevokedClients.Disconnect(this);
        if (settings.IsJoinable) SessionIdBase = node.Commands.Random.NextInt64(MaxSessionIdBase); // no other process has these ids
    }

    /// <summary>The Sentinel that this server speaks for; null at the API port.</summary>
    public NodeSentinel? Sentinel { get; }

    /// <summary>The client that holds <see cref="UserChanges"/>; null if there is none.</summary>
    public RedisSession? UserChanger { get; set; }

    /// <summary>Tells whether the node sends its clients away.</summary>
    public Outage Outage { get; }

    /// <summary>The machines to whose clients a node that stops calls itself a replica, so that they go to another one.</summary>
    public IReadOnlySet<IPAddress?> MovingHosts { get; set; } = new HashSet<IPAddress?>();

    /// <inheritdoc/>
    public override IShard? Shard => node.Shard;

    /// <inheritdoc/>
    public override ChannelHub Channels => Sentinel?.Channels ?? node.Channels;

    /// <inheritdoc/>
    public override Redirects Redirects { get; }

    /// <inheritdoc/>
    public override long NowMilliseconds => Environment.TickCount64;

    /// <summary>True until the node has caught up with its shard, or knows another one if it only forwards.</summary>
    /// <remarks>A later election does not count. Clients wait for it in their commands.</remarks>
    public bool IsLoading =>
        OnlyForwards ? Router.Cluster!.Map.Shards.Count == 0 : Shard?.Status is not { MayServe: true, HasCaughtUp: true };

    /// <summary>The slow clients that hold a part of a budget.</summary>
    public SlowClients Clients => node.Clients;

    /// <summary>Limits the memory of commands that are still arriving.</summary>
    public ByteBudget Arriving { get; }

    /// <summary>Limits the memory of commands that wait until their client reads earlier replies.</summary>
    public ByteBudget Unread { get; }

    /// <summary>Counts commands.</summary>
    public RedisCounters Counters { get; } = new();

    /// <summary>Counts and logs the errors that Redis would not give.</summary>
    public RefusalLog Refusals { get; }

    /// <summary>The counters as INFO shows them.</summary>
    public InfoStatistics Statistics { get; }

    /// <summary>Counts hits and misses.</summary>
    public KeyLookups Lookups { get; } = new();

    /// <summary>The last slow commands.</summary>
    public SlowLog SlowLog { get; }

    /// <inheritdoc cref="Gache.Node.Wiring.NodeParts.Live"/>
    public LiveSettings Live => node.Live;

    /// <inheritdoc cref="Gache.Node.Wiring.NodeParts.SettingsExchange"/>
    public SettingsExchange SettingsExchange => node.SettingsExchange;

    /// <summary>Finds the present leaders and members of all shards.</summary>
    public ShardProbe Shards { get; }

    /// <inheritdoc/>
    public override ReplicaWaits ReplicaWaits => node.ReplicaWaits;

    /// <summary>The time since the node began to listen.</summary>
    public long UptimeMilliseconds => Environment.TickCount64 - began;

    /// <summary>The most connections of both protocols together.</summary>
    public int MaxClients => node.Connections.Limit;

    /// <summary>The port of the advertised address.</summary>
    public string AdvertisedPort => Settings.AdvertisedApi[(Settings.AdvertisedApi.LastIndexOf(':') + 1)..];

    /// <summary>This node's copy of the rights; null if everybody may do everything.</summary>
    public AccessKeeper? Access => node.Access;

    /// <inheritdoc cref="Gache.Node.Wiring.NodeParts.Logins"/>
    public Authenticator Logins => node.Logins;

    /// <summary>Counts and logs refusals; null if everybody may do everything.</summary>
    public AccessLog? AccessLog => node.AccessLog;

    /// <summary>The positions at which scans continue.</summary>
    public ScanCursors Cursors { get; } = new();

    /// <summary>Lets one ACL command change the users at a time. Several would make each other start again.</summary>
    public SemaphoreSlim UserChanges { get; } = new(1);

    /// <summary>Limits the dumps that are made or sent at once (P10).</summary>
    public SemaphoreSlim Dumps { get; } = new(SyncCommands.MostAtOnce);

    /// <summary>The number of connections whose command waits for items.</summary>
    public int BlockedClients => Sessions.Count(static one => one.Value.Blocked is not null);

    /// <summary>Returns a client's rights to channels. Every client that may ask a Sentinel may also get its events.</summary>
    public Grant ChannelGrantOf(Grant grant) => Sentinel is not null && RedisLogin.IsKnown(grant) ? Grant.Open : grant;

    /// <summary>Refuses a connection, because the node has too many.</summary>
    public async Task RefuseAsync(ConnectionContext connection)
    {
        Counters.CountRefusedConnection();
        await connection.Transport.Output.WriteAsync("-ERR max number of clients reached\r\n"u8.ToArray()).ConfigureAwait(false);
    }

    /// <summary>Serves a connection until it ends.</summary>
    public Task ServeAsync(ConnectionContext connection) => ServeAsync(connection, prepare: null);

    /// <summary>Serves a connection whose session the caller prepares before the first command.</summary>
    public async Task ServeAsync(ConnectionContext connection, Action<RedisSession>? prepare)
    {
        var client = new RedisConnection(connection, this);
        prepare?.Invoke(client.Session);
        Sessions[client.Session.Id] = client.Session;
        try
        {
            using (client) await client.RunAsync().ConfigureAwait(false);
            await client.FinishSendingAsync().ConfigureAwait(false);
        }
        finally
        {
            Sessions.TryRemove(client.Session.Id, out _);
        }
    }

    /// <inheritdoc/>
    public override void Ended(RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds)
    {
        if (command is not null) session.Details.LastCommand = command.NameWith(args);
        Counters.Count(command, outcome.Error, microseconds);
        if (Sentinel is null) CountOutcome(command, args, outcome);
        if (node.Top.Sample is { } sample && Sentinel is null)
            RedisSampling.Count(sample, session, command, args, outcome.Error, microseconds);

        bool isSlow = Timer.IsSlow(microseconds);
        if (SlowLog.Takes(session.RunMicroseconds) && command is not null) SlowLog.Add(session, command, args, session.RunMicroseconds);
        if (isSlow || Timer.LogsAll || AccessLog is not null) log.Ended(session, command, args, outcome.Error, microseconds);
    }

    /// <inheritdoc/>
    public override void EndedInTransaction(in Invocation command, in CommandOutcome outcome)
    {
        CountOutcome(command.Row, command.Args, outcome);
        node.Top.Sample?.CountKeys(command.Database, command.Row, command.Args);
        if (outcome.Error is { } error) node.Top.Sample?.CountError(ErrorLabel.Of(command.Row.Name, error));
    }

    /// <inheritdoc/>
    public override void FreeReplyMemory() => Clients.MakeRoom(Answers);

    private void CountOutcome(CommandRow? command, in RespArgs args, in CommandOutcome outcome)
    {
        if (outcome.Error is not null) Refusals.Count(outcome, command?.Name);
        else if (outcome.Kind != CommandOutcomeKind.Done) Lookups.Count(isFound: outcome.Kind == CommandOutcomeKind.Found);
        else if (!outcome.Reply.IsEmpty) Lookups.Count(command!, args, outcome.Reply.Span);
    }
}
