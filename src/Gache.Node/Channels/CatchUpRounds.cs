using Gache.Node.Requests;
using Gache.Replication.History;

namespace Gache.Node.Channels;

/// <summary>Lets clients wait until the feed has all acknowledged messages. Any thread may use it.</summary>
/// <remarks>One round runs at a time. It serves all clients that came before it began.</remarks>
/// <param name="router">Has the clock.</param>
/// <param name="findPlaces">Asks the leaders for their places. Returns null if some shard does not answer.</param>
/// <param name="reach">Waits until the feed has read up to these places. Returns false if the feed has ended.</param>
internal sealed class CatchUpRounds(Router router, Func<Task<SlotPlace[]?>> findPlaces, Func<SlotPlace[], Task<bool>> reach)
{
    /// <summary>A client waits for so many timeouts if the leaders answer, and the feed still has to read.</summary>
    private const int MaxTimeouts = 6;

    /// <summary>How long a client waits for the leaders. PING is a health check, and must not time out in a failover.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(500);

    /// <summary>The wait while a round is overdue. The messages of healthy shards arrive by themselves in this time.</summary>
    private static readonly TimeSpan OutageTimeout = TimeSpan.FromMilliseconds(100);

    private readonly Lock gate = new();
    private HashSet<TaskCompletionSource> next = []; // one each: a shared task would resume them on the runtime's threads
    private long? askedAt; // null unless a round waits for the leaders
    private bool isRunning;

    private bool IsOverdue
    {
        get
        {
            lock (gate) return askedAt is { } at && router.Time.GetElapsedTime(at) >= Timeout / 2;
        }
    }

    /// <summary>Completes after a round that began after this call, or after a timeout.</summary>
    public async Task JoinAsync()
    {
        var done = new TaskCompletionSource();
        TimeSpan timeout = IsOverdue ? OutageTimeout : Timeout;
        bool starts;
        lock (gate)
        {
            next.Add(done);
            (starts, isRunning) = (!isRunning, true);
        }

        if (starts) _ = RunAsync();
        for (int i = 0; i < MaxTimeouts && !done.Task.IsCompleted && (i == 0 || (Volatile.Read(ref isRunning) && !IsOverdue)); i++)
            await done.Task.WaitAsync(timeout, router.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        lock (gate) next.Remove(done);
        await router.Yield();
    }

    private async Task RunAsync()
    {
        while (true)
        {
            HashSet<TaskCompletionSource> served;
            lock (gate)
            {
                isRunning = next.Count > 0;
                if (!isRunning) return;
                (served, next, askedAt) = (next, [], router.Time.GetTimestamp());
            }

            SlotPlace[]? places = await findPlaces().ConfigureAwait(false);
            lock (gate) askedAt = null;
            if (places is null || !await reach(places).ConfigureAwait(false)) continue; // these clients wait for their timeouts
            foreach (TaskCompletionSource one in served) one.SetResult();
        }
    }
}
