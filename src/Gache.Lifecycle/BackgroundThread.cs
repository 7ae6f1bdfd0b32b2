using Gache.Replication;

namespace Gache.Lifecycle;

/// <summary>One thread for work that waits for a disk: snapshots, and old entries for slow followers.</summary>
internal sealed class BackgroundThread : IBackground, IDisposable
{
    // A monitor, because the framework's blocking collection spins before it sleeps; that was 5 % of a busy follower's CPU time.
    private readonly object gate = new();
    private readonly Queue<Action> work = new();
    private readonly Thread thread;
    private bool isEnding;

    public BackgroundThread()
    {
        thread = new Thread(Loop) { Name = "gache background", IsBackground = true };
        thread.Start();
    }

    public void Run(Action item)
    {
        lock (gate)
        {
            if (isEnding) return; // no code waits for this work any more
            work.Enqueue(item);
            Monitor.Pulse(gate);
        }
    }

    public void Dispose()
    {
        lock (gate)
        {
            isEnding = true;
            Monitor.Pulse(gate);
        }

        thread.Join();
    }

    private void Loop()
    {
        while (Take() is { } item) item();
    }

    /// <summary>Returns the next piece of work, or null when the thread is ending and all work is done.</summary>
    private Action? Take()
    {
        lock (gate)
        {
            while (work.Count == 0 && !isEnding) Monitor.Wait(gate);
            return work.TryDequeue(out Action? item) ? item : null;
        }
    }
}
