using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Hosting.Clients;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.ObjectPool;

namespace Gache.Server.Resp;

/// <summary>Answers clients that speak the Redis protocol on the API port, with the same parts of the node that answer HTTP.</summary>
internal sealed class RedisServer : IDisposable
{
    /// <summary>How long a client may read nothing while replies wait for it.</summary>
    private static readonly TimeSpan LongestStandstill = TimeSpan.FromMinutes(1);

    private const int MostPlans = 256;

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(250);

    private readonly NodeParts node;
    private readonly Timer timer;
    private readonly long lateMilliseconds;
    private readonly long began = Environment.TickCount64;
    private long lastId;
    private int isWatching;

    /// <summary>Creates the server.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="node">The parts of the node.</param>
    /// <param name="meter">Shows the counters.</param>
    public RedisServer(ApiSettings settings, NodeParts node, Meter meter)
    {
        (Settings, this.node, Requests) = (settings, node, new CommandLog(node));
        (Arriving, Queued, Unread, Running, Answers) = (Budget(), Budget(), Budget(), Budget(), Budget());
        Work = new ManyWork(Router, settings.RedisPatience * 15 / 16); // a silent leader must not outlast the patience of clients
        int keptPlans = (int)Math.Clamp(settings.Memory.LimitBytes >> 20, 1, MostPlans); // an unused plan may keep 32 KiB
        Runner = new CommandRunner(Router, settings.RedisPatience * 15 / 16, Answers, node.Commands);
        Plans = new DefaultObjectPool<PipelinePlan>(new PlanPolicy(this), keptPlans);
        lateMilliseconds = (long)settings.RedisPatience.TotalMilliseconds;
        timer = new Timer(static server => ((RedisServer)server!).Look(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        meter.CreateObservableCounter("gache.redis.commands", Counters.Read, null, "commands of the Redis protocol by name and result");
        Refusals = new RefusalLog(node.Log, Requests.Begin);
        node.Commands.OnCaughtError = error => Refusals.Count(error, "a script's command");
        meter.CreateObservableCounter("gache.redis.refusals", Refusals.Read, null, "errors that Redis would not give, by kind");
        meter.CreateObservableGauge("gache.redis.connections", () => Sessions.Count, null, "open connections that speak the Redis protocol");
        meter.CreateObservableGauge("gache.redis.blocked_clients", () => BlockedClients, null, "connections whose command waits for items");

        ByteBudget Budget() => settings.Memory.Part(BodyLimits.MaxBytesOfAll);
    }

    /// <summary>The limits.</summary>
    public ApiSettings Settings { get; }

    /// <summary>The number of bytes that replies may have before they are sent to the client.</summary>
    public int FlushAt => Settings.BufferBytes;

    /// <summary>This node's part of a shard; null while it starts.</summary>
    public IShard? Shard => node.Shard;

    /// <summary>True if this node belongs to no shard, and only forwards commands.</summary>
    public bool OnlyForwards => Router.Cluster is { RoutesOnly: true };

    /// <summary>True until the node has caught up with its shard, or knows another one if it only forwards.</summary>
    /// <remarks>A later election does not count. Clients wait for it in their commands.</remarks>
    public bool IsLoading =>
        OnlyForwards ? Router.Cluster!.Map.Shards.Count == 0 : Shard?.Status is not { MayServe: true, HasCaughtUp: true };

    /// <summary>Returns the shard whose keys this node can list and count; null if there is none, with the error.</summary>
    public IShard? FindShard(out string error)
    {
        error = OnlyForwards ? RedisErrors.OnlyForwards : RedisErrors.Starting;
        return OnlyForwards ? null : Shard;
    }

    /// <summary>Finds the node that carries out a command.</summary>
    public Router Router => node.Router;

    /// <summary>The slow clients that hold a part of a budget.</summary>
    public SlowClients Clients => node.Clients;

    /// <summary>Asks leaders for pages of keys.</summary>
    public ManyWork Work { get; }

    /// <summary>Plans for the commands that run at the same time. A connection without commands needs none.</summary>
    public ObjectPool<PipelinePlan> Plans { get; }

    /// <summary>The scripts that this node has compiled.</summary>
    public ScriptCache Scripts => node.Commands.Scripts;

    /// <summary>Stops the long script that runs at this node.</summary>
    public ScriptKill LongScript => node.Commands.LongScript;

    /// <summary>The subscriptions of all connections.</summary>
    public ChannelHub Channels => node.Channels;

    /// <summary>Takes commands to the leaders of their shards.</summary>
    public CommandRunner Runner { get; }

    /// <summary>Limits the memory of commands that are still arriving.</summary>
    public ByteBudget Arriving { get; }

    /// <summary>Limits the memory of commands that wait for their EXEC, and of watched keys.</summary>
    public ByteBudget Queued { get; }

    /// <summary>Limits the memory of commands that wait until their client reads earlier replies.</summary>
    public ByteBudget Unread { get; }

    /// <summary>Limits the memory that long pipelines, and commands with many words, need while they run.</summary>
    public ByteBudget Running { get; }

    /// <summary>Limits the memory of values that other nodes sent.</summary>
    public ByteBudget Answers { get; }

    /// <summary>Counts commands.</summary>
    public RedisCounters Counters { get; } = new();

    /// <summary>Counts and logs the errors that Redis would not give.</summary>
    public RefusalLog Refusals { get; }

    /// <summary>Counts hits and misses.</summary>
    public KeyLookups Lookups { get; } = new();

    /// <summary>The last slow commands.</summary>
    public SlowLog SlowLog { get; } = new(TimeProvider.System);

    /// <summary>The time since the node began to listen.</summary>
    public long UptimeMilliseconds => Environment.TickCount64 - began;

    /// <summary>The number of connections that were served, including the open ones.</summary>
    public long ServedConnections => Interlocked.Read(ref lastId);

    /// <summary>The most connections of both protocols together.</summary>
    public int MaxClients { get; init; }

    /// <summary>The port of the advertised address.</summary>
    public string AdvertisedPort => Settings.AdvertisedApi[(Settings.AdvertisedApi.LastIndexOf(':') + 1)..];

    /// <summary>Writes log lines about commands.</summary>
    public CommandLog Requests { get; }

    /// <summary>This node's copy of the rights; null if everybody may do everything.</summary>
    public AccessKeeper? Access => node.Access;

    /// <summary>Counts and logs refusals; null if everybody may do everything.</summary>
    public AccessLog? AccessLog => node.AccessLog;

    /// <summary>True if clients beyond this machine may use clear text.</summary>
    public bool AllowsClearText => Settings.Access is { AllowsClearText: true };

    /// <summary>The positions at which scans continue.</summary>
    public ScanCursors Cursors { get; } = new();

    /// <summary>Limits the flushes that run at once (P10).</summary>
    public SemaphoreSlim Flushes { get; } = new(ManyLimits.MaxDeletions);

    /// <summary>The open connections.</summary>
    public ConcurrentDictionary<long, RedisSession> Sessions { get; } = new();

    /// <summary>The number of connections whose command waits for items.</summary>
    public int BlockedClients => Sessions.Count(static one => one.Value.Blocked is not null);

    /// <summary>Refuses a connection, because the node has too many.</summary>
    public async Task RefuseAsync(ConnectionContext connection)
    {
        Counters.CountRefusedConnection();
        await connection.Transport.Output.WriteAsync("-ERR max number of clients reached\r\n"u8.ToArray()).ConfigureAwait(false);
    }

    /// <summary>Serves a connection until it ends.</summary>
    public async Task ServeAsync(ConnectionContext connection)
    {
        ConnectionTrust trust = connection.Features.Get<ConnectionTrust>() ?? new ConnectionTrust(IsEncrypted: false, Pair: null);
        var session = new RedisSession(this, Interlocked.Increment(ref lastId), connection.RemoteEndPoint, connection.LocalEndPoint, trust);
        var client = new RedisConnection(connection, session);
        session.Connection = client;
        Sessions[session.Id] = session;
        try
        {
            using (session)
            using (client)
                await client.RunAsync().ConfigureAwait(false);

            await client.FinishSendingAsync().ConfigureAwait(false);
        }
        finally
        {
            Sessions.TryRemove(session.Id, out _);
        }
    }

    /// <summary>
    /// Returns the error that sends a client to the node that serves a command's first key; null if this node executes or forwards it.
    /// </summary>
    /// <remarks>A client cannot compute the slots of the databases 1 to 15, so their commands are always forwarded.</remarks>
    public string? MovedTo(in Invocation command)
    {
        if (!Settings.MovesRedisClients || command.Database != 0) return null;
        if (command.Row.Keys.In(command.Args) is not { Count: > 0 } keys) return null;
        int slot = Store.Slots.Slot.Of(command.Args.Span(keys.First));
        return Shard is { } own && Router.Find(own, slot).Peer is { } peer ? $"MOVED {slot} {peer.ApiAddress}" : null;
    }

    /// <summary>Returns the options of a connection's commands.</summary>
    public CallOptions OptionsFor(RespWriter reply) => new(reply.IsVersion3, Settings.MaxValueBytes, Settings.MaxReplyBytes);

    /// <summary>Executes one call. It ends shortly before its client would be told that the outcome is unknown.</summary>
    public async Task<CommandStep> RunAsync(Permit permit, CommandCall call)
    {
        CommandStep step = new CommandStep().Begin(permit, call);
        long latest = Environment.TickCount64 + (lateMilliseconds * 3 / 4);
        using var gone = new CancellationTokenSource(Settings.RedisPatience * 7 / 8);
        if (Shard is not { } own) step.End(StepEnd.Error(RedisErrors.Starting));
        else await Runner.RunAsync(own, [step], () => Environment.TickCount64 <= latest, gone.Token).ConfigureAwait(false);
        if (!step.IsDone) step.End(StepEnd.Error(step.WaitsBecause is { } why ? RedisErrors.Of(why) : RedisErrors.Late));
        return step;
    }

    /// <summary>Starts to check for commands that take too long. The check ends when no command is running.</summary>
    public void Watch()
    {
        if (Volatile.Read(ref isWatching) == 0 && Interlocked.Exchange(ref isWatching, 1) == 0) timer.Change(BetweenLooks, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    private void Look()
    {
        Volatile.Write(ref isWatching, 0); // a command that begins after this line starts the check again
        long now = Environment.TickCount64;
        bool isAnyWaiting = false;
        foreach (RedisSession session in Sessions.Values)
            isAnyWaiting |= session.Connection!.Look(now - lateMilliseconds, now - (long)LongestStandstill.TotalMilliseconds);

        if (isAnyWaiting) Watch();
    }

    private sealed class PlanPolicy(RedisServer server) : PooledObjectPolicy<PipelinePlan>
    {
        public override PipelinePlan Create() => new(new LocalRun(server.Router, server.Runner));

        public override bool Return(PipelinePlan plan)
        {
            plan.Clear();
            return true;
        }
    }
}
