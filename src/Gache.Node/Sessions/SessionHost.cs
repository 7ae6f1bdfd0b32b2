using System.Collections.Concurrent;
using System.IO.Pipelines;
using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Commands.Scripts;
using Gache.Node.Batches;
using Gache.Node.Channels;
using Gache.Node.Clients;
using Gache.Node.Commands;
using Gache.Node.Indexes;
using Gache.Node.Requests;
using Gache.Node.Tracking;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Replication.Node;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Sessions;

/// <summary>The parts that all sessions of a node share. The server and the simulation each derive from it.</summary>
internal abstract class SessionHost : IDisposable
{
    private const int MaxIdleRuns = 256;

    /// <summary>How long a client may read nothing while replies wait for it.</summary>
    private const long MaxStandstillMilliseconds = 60_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly ConcurrentQueue<CommandRun> idleRuns = new();
    private readonly ITimer timer;
    private readonly Func<bool> hasJson;
    private CommandRun? warmRun; // commands that never wait all use this one
    private int freePlaces; // in idleRuns
    private long lastId;
    private int isPolling;

    /// <summary>Creates the host. Its timers come from the router's clock.</summary>
    protected SessionHost(ApiSettings settings, NodeParts node, CommandIndex<RedisCommand> rows, AllNodes nodes)
    {
        (Router router, CommandParts parts) = (node.Router, node.Commands);
        (Settings, Router, Scripts, Timer, Rows) = (settings, router, parts.Scripts, node.Timer, rows);
        (Monitor, LongScript, Log, AllNodes) = (parts.Monitor, parts.LongScript, node.Log, nodes);
        hasJson = parts.HasJson;
        Work = new ManyWork(router, CommandDeadline.CallTimeoutOf(settings.RedisTimeout));
        (Queued, Running, Answers) = (NewBudget(), NewBudget(), NewBudget());
        Runner = new CommandRunner(router, CommandDeadline.CallTimeoutOf(settings.RedisTimeout), Answers, parts);
        Tracking = new TrackingHub(router, () => Shard, settings.Memory);
        freePlaces = (int)Math.Clamp(settings.Memory.LimitBytes >> 20, 1, MaxIdleRuns) - 1; // an idle run may keep 32 KiB
        timer = router.Time.CreateTimer(_ => Poll(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        CatalogCopies = node.CatalogCopies;
        FlushCommands.Serve(this);
    }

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
    public ScriptCache Scripts { get; }

    /// <inheritdoc cref="NodeParts.CatalogCopies"/>
    public CatalogCopies CatalogCopies { get; }

    /// <summary>The catalog of indexes that a session has read last. It may be out of date.</summary>
    public StoredCatalog LastCatalog { get; set; } = StoredCatalog.Empty;

    /// <summary>The last commands, for MONITOR.</summary>
    public MonitorFeed Monitor { get; protected init; }

    /// <summary>Measures how long commands take.</summary>
    public RequestTimer Timer { get; }

    /// <summary>Limits the memory of commands that wait for their EXEC, and of watched keys.</summary>
    public ByteBudget Queued { get; }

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
    public bool HasJson => hasJson();

    /// <summary>Asks leaders for pages of keys.</summary>
    public ManyWork Work { get; }

    /// <summary>Stops the long script that runs at this node.</summary>
    public ScriptKill LongScript { get; }

    /// <summary>Asks all living nodes.</summary>
    public AllNodes AllNodes { get; }

    /// <summary>Limits the flushes that run at once (P10).</summary>
    public SemaphoreSlim Flushes { get; } = new(ManyLimits.MaxDeletions);

    /// <inheritdoc cref="NodeParts.Log"/>
    public ILogger Log { get; }

    /// <summary>This node's part of a shard; null while it starts.</summary>
    public abstract IShard? Shard { get; }

    /// <summary>The subscriptions of all sessions.</summary>
    public abstract ChannelHub Channels { get; }

    /// <summary>The keys that the clients have in their caches.</summary>
    public TrackingHub Tracking { get; protected init; }

    /// <summary>Finds the connections that get the invalidations of others.</summary>
    public abstract Redirects Redirects { get; }

    /// <summary>Waits for the followers of any shard.</summary>
    public abstract ReplicaWaits ReplicaWaits { get; }

    /// <summary>The clock of deadlines. It must be cheap to read, and may be coarse.</summary>
    public abstract long NowMilliseconds { get; }

    /// <summary>The number before the id of the first session.</summary>
    protected long SessionIdBase { get; init; }

    /// <summary>Called once for each command, after its reply was written. The row is null for an unknown command.</summary>
    public abstract void Ended(RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds);

    /// <summary>Called for each command that an EXEC has executed. The command itself has ended when it was queued.</summary>
    public abstract void EndedInTransaction(in Invocation command, in CommandOutcome outcome);

    /// <summary>Disconnects slow clients that hold a part of <see cref="Answers"/>.</summary>
    public abstract void FreeReplyMemory();

    /// <summary>Returns the shard whose keys this node can list and count; null if there is none, with the error.</summary>
    public IShard? FindShard(out RespError error)
    {
        error = OnlyForwards ? RedisErrors.OnlyForwards : RedisErrors.Starting;
        return OnlyForwards ? null : Shard;
    }

    /// <summary>Returns the id of a new session.</summary>
    public long NextSessionId() => SessionIdBase + Interlocked.Increment(ref lastId);

    /// <summary>Returns an empty run. Sessions share them, so that an idle one needs none.</summary>
    public CommandRun RentRun()
    {
        if (warmRun is not null && Interlocked.Exchange(ref warmRun, null) is { } warm) return warm;
        if (!idleRuns.TryDequeue(out CommandRun? run)) return new CommandRun(this);
        Interlocked.Increment(ref freePlaces);
        return run;
    }

    /// <summary>Takes a run back. Nothing may still be at work for its commands.</summary>
    public void Return(CommandRun run)
    {
        run.Clear();
        if (warmRun is null && Interlocked.CompareExchange(ref warmRun, run, null) is null) return;
        if (Interlocked.Decrement(ref freePlaces) >= 0) idleRuns.Enqueue(run);
        else Interlocked.Increment(ref freePlaces);
    }

    /// <summary>Starts the one timer that finds late commands and clients that read nothing. It stops when nothing waits.</summary>
    public void StartPolling()
    {
        if (Volatile.Read(ref isPolling) == 0 && Interlocked.Exchange(ref isPolling, 1) == 0)
            timer.Change(PollInterval, Timeout.InfiniteTimeSpan);
    }

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    /// <summary>Returns a new part of the node's memory.</summary>
    protected ByteBudget NewBudget() => Settings.Memory.Part(Settings.RedisBudgetBytes);

    private void Poll()
    {
        Volatile.Write(ref isPolling, 0); // a command that begins after this line starts the timer again
        long now = NowMilliseconds;
        bool isAnyWaiting = false;
        foreach (RedisSession session in Sessions.Values)
            isAnyWaiting |= session.Connection.Poll(now - (long)Settings.RedisTimeout.TotalMilliseconds, now - MaxStandstillMilliseconds);

        if (isAnyWaiting) StartPolling();
    }
}

/// <summary>The connection of a session to its client.</summary>
internal interface IClientConnection
{
    /// <summary>The address of the client.</summary>
    string Address { get; }

    /// <summary>How often the connection has waited for the client to read replies.</summary>
    int Waits { get; }

    /// <summary>True if no reply can reach the client any more. The commands that have arrived still run.</summary>
    bool IsGone { get; }

    /// <summary>True once a flush has found that the client is gone.</summary>
    bool DropsReplies { get; }

    /// <summary>Cancelled when the client has stopped sending.</summary>
    CancellationToken RequestAborted { get; }

    /// <summary>Cancelled when the node stops, or sends its clients away.</summary>
    CancellationToken Stopping { get; }

    /// <summary>Returns true while the client's machine does not answer.</summary>
    bool IsAway();

    /// <summary>Lets the connection call <see cref="ClientTracking.SendAsync()"/> when no command runs. Any thread may call it.</summary>
    void Wake();

    /// <summary>Sends the written replies, and waits while the client reads slowly.</summary>
    ValueTask FlushAsync();

    /// <summary>Begins to send the written replies. A timer may call it.</summary>
    ValueTask<FlushResult> BeginFlushAsync();

    /// <summary>Waits until the client has read what was sent, and disconnects a client that reads nothing.</summary>
    ValueTask EndFlushAsync(ValueTask<FlushResult> flush);

    /// <summary>Waits for a blocking command, and goes on receiving. Unread commands would hide that the client has gone.</summary>
    Task ReceiveUntilAsync(Task blocked);

    /// <summary>Polls the session's deadline, and disconnects a client that reads nothing. Returns true if something still waits.</summary>
    bool Poll(long lateIfStartedBy, long stalledIfWaitingSince);
}
