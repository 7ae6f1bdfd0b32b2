namespace Gache.Lifecycle;

/// <summary>Runs reads and writes that block, many at once. A thread begins when it is needed, and ends when it is idle.</summary>
/// <remarks>The thread pool would add such threads only slowly, and the node's clients would wait for them.</remarks>
internal sealed class DiskThreads
{
    /// <summary>A solid-state disk needs about so many reads at once for its full rate.</summary>
    private const int MaxThreads = 32;

    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromSeconds(10);

    private readonly Queue<Action> queue = new();
    private int threads;
    private int idle;

    /// <summary>Queues work. It must not throw.</summary>
    public void Run(Action work)
    {
        lock (queue)
        {
            queue.Enqueue(work);
            if (idle > 0) Monitor.Pulse(queue);
            if (queue.Count <= idle || threads == MaxThreads) return;
            threads++;
        }

        // A start waits until its thread runs. The caller is the replica's step, and may need all threads at once.
        ThreadPool.UnsafeQueueUserWorkItem(static disk => disk.Start(), this, preferLocal: false);
    }

    private void Start() => new Thread(Work) { IsBackground = true, Name = "gache disk" }.Start();

    private void Work()
    {
        while (Take() is { } work) work();
    }

    private Action? Take()
    {
        lock (queue)
        {
            idle++;
            for (bool isWoken = true; isWoken && queue.Count == 0;) isWoken = Monitor.Wait(queue, MaxIdleTime);
            idle--;
            if (queue.TryDequeue(out Action? work)) return work;
            threads--;
            return null;
        }
    }
}
