using Gache.Primitives;

namespace Gache.Redis.Tracking;

/// <summary>The invalidations on their way to a connection that <c>REDIRECT</c> has named. Any thread may use it.</summary>
/// <param name="id">The id of the connection.</param>
/// <param name="budget">Limits the memory of the invalidations.</param>
internal sealed class RedirectTarget(long id, ByteBudget budget)
{
    private readonly Lock gate = new();
    private readonly Invalidations waiting = new(budget);
    private readonly HashSet<RedisSession> sources = [];
    private TaskCompletionSource? arrival;
    private bool isClosed;

    /// <summary>The id of the connection.</summary>
    public long Id => id;

    /// <summary>The connection's session; null if it is at another node.</summary>
    public RedisSession? Session { get; init; }

    /// <summary>Adds a client that redirects to another node. Returns false if the target is closed.</summary>
    public bool TryEnter(RedisSession source)
    {
        lock (gate)
        {
            if (!isClosed) sources.Add(source);
            return !isClosed;
        }
    }

    /// <summary>Removes such a client.</summary>
    public void Leave(RedisSession source)
    {
        lock (gate) sources.Remove(source);
    }

    /// <summary>Adds invalidations. Returns false if the connection has gone. Do not hold a lock.</summary>
    public bool TryAdd(Invalidations more)
    {
        TaskCompletionSource? waiter;
        lock (gate)
        {
            if (isClosed || Session is { IsEnding: true }) return false;
            waiting.Add(more);
            (waiter, arrival) = (arrival, null);
        }

        waiter?.SetResult();
        Session?.Connection.Wake();
        return true;
    }

    /// <summary>Returns a task that completes when invalidations wait.</summary>
    public Task WhenAnyWaitAsync()
    {
        lock (gate) return waiting.IsEmpty ? (arrival = new TaskCompletionSource()).Task : Task.CompletedTask;
    }

    /// <inheritdoc cref="Invalidations.Take"/>
    public Invalidations? Take()
    {
        lock (gate) return waiting.Take();
    }

    /// <summary>Closes the target if no client needs it any more. Returns true if it is closed.</summary>
    public bool CloseIfUnused()
    {
        lock (gate) return isClosed |= sources.Count == 0 && waiting.IsEmpty;
    }

    /// <summary>Closes the target. Returns the clients that have entered it.</summary>
    public RedisSession[] Close()
    {
        lock (gate)
        {
            isClosed = true;
            waiting.Clear();
            return [.. sources];
        }
    }
}
