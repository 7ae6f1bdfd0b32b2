namespace Gache.Bench.Bare.Limit;

/// <summary>One queue of jobs. As in gache, a worker hears of a job only after its push is committed, and then commits its pop.</summary>
internal sealed class LimitJobs
{
    private readonly Lock gate = new();
    private readonly Queue<byte[]> jobs = new();
    private readonly Queue<(TaskCompletionSource<byte[]> Woken, CancellationToken Gone)> workers = new();

    /// <summary>Gives a committed job to the oldest worker, or keeps it.</summary>
    public void Add(byte[] job)
    {
        TaskCompletionSource<byte[]>? woken = null;
        lock (gate)
        {
            while (woken is null && workers.TryDequeue(out var worker))
                if (!worker.Gone.IsCancellationRequested) woken = worker.Woken;

            if (woken is null) jobs.Enqueue(job);
        }

        woken?.SetResult(job);
    }

    /// <summary>Waits for a job. The task never completes once the worker has gone.</summary>
    public Task<byte[]> TakeAsync(CancellationToken gone)
    {
        lock (gate)
        {
            if (jobs.TryDequeue(out byte[]? job)) return Task.FromResult(job);
            var woken = new TaskCompletionSource<byte[]>();
            workers.Enqueue((woken, gone));
            return woken.Task;
        }
    }
}
