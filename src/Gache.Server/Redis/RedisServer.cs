using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Server.Access;
using Gache.Server.Http;
using Gache.Server.Http.Bodies;
using Gache.Server.Http.Many;
using Gache.Server.Http.Requests;
using Gache.Server.Http.Routing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.ObjectPool;

namespace Gache.Server.Redis;

/// <summary>Answers clients that speak the Redis protocol on the API port, with the same parts of the node that answer HTTP.</summary>
internal sealed class RedisServer : IDisposable
{
    /// <summary>How long a client may read nothing while replies wait for it.</summary>
    private static readonly TimeSpan LongestStandstill = TimeSpan.FromMinutes(1);

    private const int MostPlans = 256;

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(250);

    private readonly Dispatcher dispatcher;
    private readonly Timer timer;
    private readonly long lateMilliseconds;
    private long lastId;
    private int isWatching;

    /// <summary>Creates the server.</summary>
    /// <param name="settings">The limits.</param>
    /// <param name="dispatcher">Answers HTTP, and knows the node's parts.</param>
    /// <param name="meter">Shows the counters.</param>
    public RedisServer(ApiSettings settings, Dispatcher dispatcher, Meter meter)
    {
        (Settings, this.dispatcher) = (settings, dispatcher);
        (Arriving, Queued, Unread, Running, Answers) = (Budget(), Budget(), Budget(), Budget(), Budget());
        Places = new SlotLeaders(Router);
        Work = new ManyWork(settings with { ForwardTimeout = settings.RedisPatience * 15 / 16 }, Router); // a silent leader must not hold a connection for longer than its client waits
        int keptPlans = (int)Math.Clamp(settings.Memory.LimitBytes >> 20, 1, MostPlans); // an unused plan may keep 32 KiB
        Plans = new DefaultObjectPool<StepPlan>(new PlanPolicy(settings.MaxValueBytes), keptPlans);
        Batch = new BatchRun(Work, Places, Router, followsLeader: true);
        lateMilliseconds = (long)settings.RedisPatience.TotalMilliseconds;
        timer = new Timer(static server => ((RedisServer)server!).Look(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        meter.CreateObservableCounter("gache.redis.commands", Counters.Read, null, "commands of the Redis protocol by name and result");
        meter.CreateObservableGauge("gache.redis.connections", () => Sessions.Count, null, "open connections that speak the Redis protocol");

        ByteBudget Budget() => settings.Memory.Part(BodyLimits.MaxBytesOfAll);
    }

    /// <summary>The limits.</summary>
    public ApiSettings Settings { get; }

    /// <summary>The number of bytes that replies may have before they are sent to the client.</summary>
    public int FlushAt => Settings.BufferBytes;

    /// <summary>This node's part of a shard; null while it starts.</summary>
    public IShard? Shard => dispatcher.Shard;

    /// <summary>True if this node belongs to no shard, and only forwards commands.</summary>
    public bool OnlyForwards => Router.Cluster is { RoutesOnly: true };

    /// <summary>Returns the shard whose keys this node can list and count; null if there is none, with the error.</summary>
    public IShard? FindShard(out string error)
    {
        error = OnlyForwards ? RedisErrors.OnlyForwards : RedisErrors.Starting;
        return OnlyForwards ? null : Shard;
    }

    /// <summary>Finds the node that carries out a command.</summary>
    public RequestRouter Router => dispatcher.Router;

    /// <summary>Finds the leaders of slots.</summary>
    public SlotLeaders Places { get; }

    /// <summary>Asks leaders for pages of keys.</summary>
    public ManyWork Work { get; }

    /// <summary>Plans for the commands that run at the same time. A connection without commands needs none.</summary>
    public ObjectPool<StepPlan> Plans { get; }

    /// <summary>Carries out steps at the leaders of their slots.</summary>
    public BatchRun Batch { get; }

    /// <summary>Lets commands that change the same key take turns.</summary>
    public KeyTurns Turns { get; } = new();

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

    /// <summary>Writes log lines about commands.</summary>
    public RequestLog Requests => dispatcher.Requests;

    /// <summary>This node's copy of the rights; null if everybody may do everything.</summary>
    public AccessKeeper? Access => dispatcher.Access;

    /// <summary>Counts and logs refusals; null if everybody may do everything.</summary>
    public AccessLog? AccessLog => dispatcher.AccessLog;

    /// <summary>True if clients beyond this machine may use clear text.</summary>
    public bool AllowsClearText => Settings.Access is { AllowsClearText: true };

    /// <summary>The positions at which scans continue.</summary>
    public ScanCursors Cursors { get; } = new();

    /// <summary>The open connections.</summary>
    public ConcurrentDictionary<long, RedisSession> Sessions { get; } = new();

    /// <summary>Refuses a connection, because the node has too many.</summary>
    public static async Task RefuseAsync(ConnectionContext connection) =>
        await connection.Transport.Output.WriteAsync("-ERR max number of clients reached\r\n"u8.ToArray()).ConfigureAwait(false);

    /// <summary>Serves a connection until it ends.</summary>
    public async Task ServeAsync(ConnectionContext connection)
    {
        ConnectionTrust trust = connection.Features.Get<ConnectionTrust>() ?? new ConnectionTrust(IsEncrypted: false, Pair: null);
        using var session = new RedisSession(this, Interlocked.Increment(ref lastId), connection.RemoteEndPoint, connection.LocalEndPoint, trust);
        using var client = new RedisConnection(connection, session);
        session.Connection = client;
        Sessions[session.Id] = session;
        try
        {
            await client.RunAsync().ConfigureAwait(false);
        }
        finally
        {
            Sessions.TryRemove(session.Id, out _);
        }
    }

    /// <summary>
    /// Returns the error that sends a client to the node that serves a slot; null if this node carries the command out or forwards it.
    /// </summary>
    public string? MovedTo(int slot) =>
        Settings.MovesRedisClients && Shard is { } own && Places.Find(own, slot).Peer is { } peer ? $"MOVED {slot} {peer.ApiAddress}" : null;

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

    private sealed class PlanPolicy(int maxValueBytes) : PooledObjectPolicy<StepPlan>
    {
        public override StepPlan Create() => new(maxValueBytes);

        public override bool Return(StepPlan plan)
        {
            plan.Clear();
            return true;
        }
    }
}
