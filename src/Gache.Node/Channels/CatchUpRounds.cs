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
    private (long Since, TimeSpan Patience)? waiting; // of the running round: for the leaders, and then for the feed
    private bool isRunning;

    private bool IsOverdue
    {
        get
        {
            lock (gate) return waiting is var (since, patience) && router.Time.GetElapsedTime(since) >= patience;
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
                (isRunning, waiting) = (next.Count > 0, null);
                if (!isRunning) return;
                (served, next, waiting) = (next, [], (router.Time.GetTimestamp(), Timeout / 2));
            }

            SlotPlace[]? places = await findPlaces().ConfigureAwait(false);
            lock (gate) waiting = (router.Time.GetTimestamp(), MaxTimeouts * Timeout); // a shard may fall silent after its answer
            if (places is null || !await reach(places).ConfigureAwait(false)) continue; // these clients wait for their timeouts
            foreach (TaskCompletionSource one in served) one.SetResult();
        }
    }
}
