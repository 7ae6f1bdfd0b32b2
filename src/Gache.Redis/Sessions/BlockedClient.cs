using Gache.Commands;
using Gache.Node.Commands;
using Gache.Node.Commands.Blocked;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Redis.Tracking;
using Gache.Replication;

namespace Gache.Redis.Sessions;

/// <summary>A connection while its command waits for items or replicas.</summary>
internal sealed class BlockedClient(Router router) : IDisposable
{
    /// <summary>The reply after <c>CLIENT UNBLOCK id ERROR</c>.</summary>
    public const string Unblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

    private readonly CancellationTokenSource unblocked = new();
    private readonly Lock gate = new();
    private bool hasEnded;
    private bool wantsError;
    private volatile bool isUnblocked;

    /// <summary>True as soon as <see cref="TryUnblock"/> has succeeded.</summary>
    public bool IsUnblocked => isUnblocked;

    /// <summary>Cancelled a moment after that.</summary>
    public CancellationToken Unblocking => unblocked.Token;

    /// <summary>The command that waits for items; null if the client waits for replicas.</summary>
    public BlockedCommand? Command { get; private set; }

    /// <summary>Returns true if a command takes items, and may wait for them.</summary>
    public static bool IsBlockingPop(RedisCommand? row, in RespArgs args) =>
        row is { IsWrite: true, Blocking: { } blocking } && row.Takes(args.Count) && blocking.TimeoutOf(args) is not null;

    /// <summary>Returns true if the first tries of a client's blocking pops may take the shortcut. See DESIGN.md.</summary>
    public static bool MayTakeShortcut(RedisSession session) =>
        session is { Tracking: null, Watch.Count: 0, Host: { Shard.Status.Role: ReplicaRole.Leader, Monitor.IsOn: false } }
        && session.Connection is { IsGone: false, RequestAborted.IsCancellationRequested: false, Stopping.IsCancellationRequested: false };

    /// <summary>Runs a blocking command. Its operation is done afterwards.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="operation">The operation of the command. It may have had a first try that has taken nothing.</param>
    /// <param name="start">The command's timeout and its place in line.</param>
    public static async Task RunAsync(RedisSession session, CommandOperation operation, BlockingStart start)
    {
        IClientConnection connection = session.Connection;
        if (session.Reply.Unflushed > 0) await connection.FlushAsync().ConfigureAwait(false);
        if (connection.IsGone) session.IsEnding = true; // nobody would get the item
        if (connection.Stopping.IsCancellationRequested) session.IsEnding = true; // the worker's other connections are closing
        if (session.IsEnding) return;
        using var client = new BlockedClient(session.Host.Router);
        CancellationToken gone = Planted.Is(PlantedFault.LeftWorkerTakesJob) ? default : connection.RequestAborted;
        ClientTracking? tracking = session.IsTracking ? session.Tracking : null;
        using CancellationTokenRegistration stopping = connection.Stopping.Register(() => client.TryUnblock(withError: false));
        if (session.Host.Shard is { } own)
        {
            client.Command = new BlockedCommand(session.Host.Runner.Blocking, own, operation, start)
            {
                Gone = gone, IsAway = connection.IsAway, Entered = Enter,
                IsUnblocked = () => client.IsUnblocked, Unblocking = client.Unblocking,
            };
            tracking?.HoldKeys(true);
            await connection.ReceiveUntilAsync(client.Command.RunAsync()).ConfigureAwait(false);
            tracking?.HoldKeys(false);
        }

        session.Blocked = null;
        if (client.Command is null) operation.Reopen(); // the result of a first try may be no reply
        if (!operation.IsDone) operation.Fail(new(ProblemTable.NotServing, "the node is starting"));
        bool isEmpty = operation.Error is null && Replies.IsNull(operation.Result.Value.Span);
        if (client.End() && isEmpty) operation.End(ShardResult.Error(Unblocked));

        // An item that was taken is always sent. Without one, a node that stops closes the connection, so that the client goes elsewhere.
        session.IsEnding |= gone.IsCancellationRequested && (isEmpty || operation.Error is not null);
        session.IsEnding |= isEmpty && connection.Stopping.IsCancellationRequested;

        void Enter(BlockedState state)
        {
            if (state is BlockedState.InLine or BlockedState.Waiting) session.Blocked = client;
            if (state is BlockedState.Waiting or BlockedState.NextTry) tracking?.HoldKeys(state == BlockedState.NextTry);
        }
    }

    /// <summary>Blocks a client for a wait that changes nothing. Returns null if it was unblocked with an error.</summary>
    /// <param name="session">The connection.</param>
    /// <param name="timeout">How long it may wait, in milliseconds; 0 for ever.</param>
    /// <param name="wait">Waits, and returns its result as soon as the token is cancelled.</param>
    public static async Task<T?> WaitAsync<T>(RedisSession session, long timeout, Func<CancellationToken, Task<T>> wait)
        where T : class
    {
        IClientConnection connection = session.Connection;
        TimeSpan limit = timeout is 0 or > int.MaxValue ? Timeout.InfiniteTimeSpan : TimeSpan.FromMilliseconds(timeout);
        using var client = new BlockedClient(session.Host.Router);
        using var timer = new CancellationTokenSource(limit, session.Host.Router.Time);
        using var until = CancellationTokenSource.CreateLinkedTokenSource(
            timer.Token, client.Unblocking, connection.RequestAborted, connection.Stopping);
        Task<T> waiting = wait(until.Token);
        if (waiting.IsCompleted) return await waiting.ConfigureAwait(false);
        session.Blocked = client;
        try
        {
            if (session.Reply.Unflushed > 0) await connection.FlushAsync().ConfigureAwait(false);
            if (!connection.IsGone) await connection.ReceiveUntilAsync(waiting).ConfigureAwait(false);
        }
        finally
        {
            session.Blocked = null;
            until.Cancel(); // the wait must not outlive a broken connection
        }

        // The later commands of a client that has left have waited, and it may have written newer values.
        session.IsEnding |= connection.IsGone || connection.RequestAborted.IsCancellationRequested;
        return client.End() ? null : await waiting.ConfigureAwait(false);
    }

    /// <summary>Ends the waiting, as <c>CLIENT UNBLOCK</c> does. A try that is under way may still find an item.</summary>
    /// <returns>False if it has ended already.</returns>
    public bool TryUnblock(bool withError)
    {
        lock (gate)
        {
            if (hasEnded) return false;
            (hasEnded, wantsError, isUnblocked) = (true, withError, true);
        }

        _ = WakeAsync();
        return true;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        End();
        if (!isUnblocked) unblocked.Dispose(); // otherwise its callbacks may still be running
    }

    /// <summary>The command continues in the token's callbacks, so they must not run on the thread of another client.</summary>
    private async Task WakeAsync()
    {
        await router.Yield();
#pragma warning disable CA1849 // The simulation cannot repeat a cancellation on the thread pool.
        unblocked.Cancel();
#pragma warning restore CA1849
    }

    /// <summary>Returns true if the client was unblocked with an error.</summary>
    private bool End()
    {
        lock (gate) hasEnded = true;
        return wantsError;
    }
}
