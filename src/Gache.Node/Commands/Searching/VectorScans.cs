using Gache.Node.Requests;
using Gache.Search;

namespace Gache.Node.Commands.Searching;

/// <summary>Compares the vectors of searches outside the replica's step, so that the shard's writes go on.</summary>
/// <param name="router">Has the other threads.</param>
/// <param name="threads">The most scans that run at once.</param>
internal sealed class VectorScans(Router router, int threads)
{
    /// <summary>A scan holds a distance for each vector. Further searches are told to ask again (P10).</summary>
    private const int MaxScansOfThread = 16;

    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly KeyedSemaphore<int> running = new(router, threads);
    private int scans;

    /// <summary>Finishes the scan that a search has left. Returns false if too many others run.</summary>
    public async ValueTask<bool> TryFinishAsync(VectorScan scan, CancellationToken abandoned)
    {
        try
        {
            if (Interlocked.Increment(ref scans) > MaxScansOfThread * threads) return false;
            if (!await running.EnterAsync(0, LongestWait, [abandoned]).ConfigureAwait(false)) return false;
            await RunAsync(scan).ConfigureAwait(false);
            return true;
        }
        finally
        {
            Interlocked.Decrement(ref scans);
        }
    }

    private async Task RunAsync(VectorScan scan)
    {
        try
        {
            do await router.Yield(); // other work of the thread pool does not wait for the whole scan
            while (scan.RunSlice());
        }
        finally
        {
            running.Leave(0);
        }
    }
}
