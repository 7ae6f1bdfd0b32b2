using System.Collections.Concurrent;

namespace Gache.Transfer;

/// <summary>Reads a source on a thread of its own, so that both sides of a transfer work at the same time.</summary>
internal static class ReadAhead
{
    private const int MaxBatchItems = 1_000;
    private const long MaxBatchBytes = 1 << 20;

    /// <summary>Returns the items in batches. At most three batches exist at a time: one is read, one waits, and one is used.</summary>
    /// <param name="source">The items. If it throws, the items before that are still returned.</param>
    /// <param name="bytesOf">Returns the size of an item.</param>
    /// <param name="onIdle">Called on the caller's thread after a batch if no other is ready, and so always after the last one.</param>
    public static IEnumerable<List<T>> InBatches<T>(IEnumerable<T> source, Func<T, long> bytesOf, Action? onIdle = null)
    {
        using var batches = new BlockingCollection<List<T>>(boundedCapacity: 1);
        using var stop = new CancellationTokenSource();
        CancellationToken stopped = stop.Token;
        Task reading = Task.Factory.StartNew(Read, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            foreach (List<T> batch in batches.GetConsumingEnumerable(CancellationToken.None))
            {
                yield return batch;
                if (batches.Count == 0) onIdle?.Invoke();
            }

            reading.GetAwaiter().GetResult();
        }
        finally
        {
            stop.Cancel(); // nobody waits for the thread, because it may be blocked on a pipe
        }

        void Read()
        {
            (List<T> batch, long bytes) = ([], 0);
            try
            {
                foreach (T item in source)
                {
                    batch.Add(item);
                    bytes += bytesOf(item);
                    if (batch.Count < MaxBatchItems && bytes < MaxBatchBytes) continue;
                    batches.Add(batch, stopped);
                    (batch, bytes) = ([], 0);
                }
            }
            finally
            {
                if (batch.Count > 0) batches.Add(batch, stopped);
                batches.CompleteAdding();
            }
        }
    }
}
