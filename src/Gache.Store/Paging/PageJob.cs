namespace Gache.Store.Paging;

/// <summary>Work of a <see cref="Pager"/> that waits for the disk. Another thread does it, unless the store's owner comes first.</summary>
public abstract class PageJob
{
    private readonly object gate = new();
    private int isClaimed;
    private volatile bool isDone;
    private Action? waiters;

    private protected PageJob()
    {
    }

    /// <summary>True if the job has ended, in whatever way.</summary>
    public bool IsDone => isDone;

    /// <summary>Why the job has failed; null if it has not.</summary>
    internal Exception? Failure { get; private set; }

    /// <summary>Returns false if the job is done. Otherwise any thread calls an action once when it is.</summary>
    public bool Await(Action wake)
    {
        if (isDone) return false;
        lock (gate)
        {
            if (!isDone) waiters = waiters - wake + wake;
            return !isDone;
        }
    }

    /// <summary>Does the work, unless another thread has begun it.</summary>
    internal void Run()
    {
        if (Interlocked.Exchange(ref isClaimed, 1) != 0) return;
        try
        {
            Work();
        }
#pragma warning disable CA1031 // the store's owner reports it, and would otherwise wait for this job for ever
        catch (Exception failure)
#pragma warning restore CA1031
        {
            Failure = failure;
        }

        End();
    }

    /// <summary>Does the work, or waits for the thread that has begun it.</summary>
    internal void Finish()
    {
        Run();
        lock (gate)
        {
            while (!isDone) Monitor.Wait(gate);
        }
    }

    /// <summary>Ends the job without its work, unless a thread has begun it.</summary>
    internal void Skip()
    {
        if (Interlocked.Exchange(ref isClaimed, 1) == 0) End();
    }

    private protected abstract void Work();

    /// <summary>Is called once, after the work or in its place.</summary>
    private protected virtual void Ending()
    {
    }

    private void End()
    {
        Ending();
        lock (gate)
        {
            isDone = true;
            Monitor.PulseAll(gate);
        }

        waiters?.Invoke();
    }
}
