using Gache.Commands;
using Gache.Node.Sessions;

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

    /// <summary>The task that a write over HTTP must await first. It may publish keyspace notifications.</summary>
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

    /// <summary>Returns a task that a session must await before it runs the commands that have just arrived.</summary>
    public Task Before(RedisSession session)
    {
        if (all.IsCompleted) return Task.CompletedTask;
        bool mayChange = false;
        for (int i = 0; i < session.Arrived.Count; i++)
        {
            if (session.RowAt(i) is not { } row) continue;
            bool runsQueue = row.Has(CommandTraits.RunsTransaction);
            if (UsesChannels(row) || (runsQueue && session.Queue?.Calls.Any(static call => UsesChannels(call.Row)) is true)) return all;
            mayChange |= row.MayChange;
        }

        return mayChange ? ofEvents : Task.CompletedTask;
    }

    /// <summary>Returns true for a command that may publish, or count subscribers.</summary>
    private static bool UsesChannels(CommandRow row) =>
        row.Script != ScriptArgument.None || row is { Group: CommandGroup.Channels, Run: not null };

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
