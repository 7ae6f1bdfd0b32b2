using System.Collections.Concurrent;

namespace Gache.Store.Memory;

/// <summary>Takes huge pages from the system on another thread, a few before they are needed.</summary>
/// <remarks>The system clears a page when it is first used. For a store that is restored, that takes as long as all else together.</remarks>
internal sealed unsafe class PagesAhead : IDisposable
{
    private const int Most = 16;
    private const int SmallBytes = 4_096;

    private readonly BlockingCollection<nint> ready = new(Most);
    private readonly CancellationTokenSource stopping = new();
    private readonly Task taking;

    /// <summary>Begins to take pages.</summary>
    public PagesAhead() => // the thread waits while enough pages are ready, and a restore may fill many stores at once
        taking = Task.Factory.StartNew(TakeAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Returns a page. It belongs to the caller. Returns null where the system has no huge pages.</summary>
    /// <remarks>It never waits for the other thread: if no page is ready, the caller gets one that the system clears when it is used.</remarks>
    public byte* Take() => ready.TryTake(out nint page) ? (byte*)page : Pages.TakeHuge();

    /// <inheritdoc/>
    public void Dispose()
    {
        stopping.Cancel();
        taking.GetAwaiter().GetResult();
        while (ready.TryTake(out nint page)) Pages.Free((byte*)page, Pages.HugeBytes);
        ready.Dispose();
        stopping.Dispose();
    }

    private void TakeAll()
    {
        byte* page = null;
        try
        {
            while ((page = Pages.TakeHuge()) != null)
            {
                for (int at = 0; at < Pages.HugeBytes; at += SmallBytes) page[at] = 0; // the first write gets it all, unless the pages are small ones
                ready.Add((nint)page, stopping.Token);
            }
        }
        catch (OperationCanceledException)
        {
            Pages.Free(page, Pages.HugeBytes);
        }
        finally
        {
            ready.CompleteAdding();
        }
    }
}
