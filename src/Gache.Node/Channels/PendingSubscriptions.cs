namespace Gache.Node.Channels;

/// <summary>The subscriptions that this node has read, and that the leaders do not count yet. Any thread may use it.</summary>
/// <remarks>
/// Some clients, such as redis-py, do not wait for the reply to SUBSCRIBE, and publish on another connection at once. Redis runs the two
/// commands in the order in which it reads them. Here a subscription needs the leaders, so later commands must wait for it.
/// </remarks>
internal sealed class PendingSubscriptions(TimeProvider time)
{
    /// <summary>How long a subscription holds other commands up at most, from its start. It may need a shard that has no leader.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(20);

    private readonly Lock gate = new();
    private volatile Task all = Task.CompletedTask;
    private volatile Task ofEvents = Task.CompletedTask;

    /// <summary>The task that a command must await before it publishes, or counts subscribers.</summary>
    public Task BeforePublish => all;

    /// <summary>The task that a write must await first. It may publish keyspace notifications.</summary>
    public Task BeforeWrite => ofEvents;

    /// <summary>Holds later commands up until the caller disposes the result, or for <see cref="LongestWait"/>.</summary>
    /// <param name="getsEvents">True if the subscription may get keyspace notifications, which any write may publish.</param>
    public IDisposable Begin(bool getsEvents)
    {
        var pending = new Pending(time);
        lock (gate)
        {
            all = Task.WhenAll(all, pending.Task);
            if (getsEvents) ofEvents = Task.WhenAll(ofEvents, pending.Task);
        }

        return pending;
    }

    private sealed class Pending : TaskCompletionSource, IDisposable
    {
        private readonly ITimer timer;

        public Pending(TimeProvider time)
            : base(TaskCreationOptions.RunContinuationsAsynchronously) =>
            timer = time.CreateTimer(static own => ((Pending)own!).TrySetResult(), this, LongestWait, Timeout.InfiniteTimeSpan);

        public void Dispose()
        {
            timer.Dispose();
            TrySetResult();
        }
    }
}
