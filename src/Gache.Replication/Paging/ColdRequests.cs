using Gache.Replication.Reads;
using Gache.Store.Paging;

namespace Gache.Replication.Paging;

/// <summary>Holds requests while another thread reads their data from disk. Other requests go on meanwhile. Owned by the step.</summary>
/// <param name="state">The replica's state.</param>
internal sealed class ColdRequests(StepState state)
{
    /// <summary>A wait for a read that an earlier request has begun counts far less. All workers of a queue need the same job.</summary>
    private const int WeightOfOwnRead = 16;

    private const int MaxOwnReads = 32;

    private readonly List<(RoundOperation Request, PageJob Read, Action<RoundOperation> Resume)> parked = [];
    private readonly HashSet<PageJob> reads = [];
    private long countedReads;

    /// <summary>The number of requests.</summary>
    public int Count => parked.Count;

    /// <summary>Returns true if a request must not come here again. It then waits for the disk in another way.</summary>
    public static bool HasWaitedEnough(RoundOperation request) => request.DiskWaits >= MaxOwnReads * WeightOfOwnRead;

    /// <summary>Sets a request aside until a read is done.</summary>
    /// <param name="request">The request.</param>
    /// <param name="read">The read.</param>
    /// <param name="resume">Gets the request then, in the step.</param>
    public void Add(RoundOperation request, PageJob read, Action<RoundOperation> resume)
    {
        if (request.DiskWaits == 0) CountWaits(request);
        request.DiskWaits += reads.Add(read) ? WeightOfOwnRead : 1;
        parked.Add((request, read, resume));
        if (!read.Await(state.Wake)) state.Wake();
    }

    /// <summary>Resumes the requests whose reads are done, in their order.</summary>
    public void ResumeLoaded()
    {
        if (parked.Count == 0 || reads.RemoveWhere(static read => read.IsDone) == 0) return;
        int kept = 0;
        for (int i = 0; i < parked.Count; i++)
        {
            if (reads.Contains(parked[i].Read)) parked[kept++] = parked[i];
            else parked[i].Resume(parked[i].Request);
        }

        parked.RemoveRange(kept, parked.Count - kept);
    }

    /// <summary>Takes a request whose deadline is not after a tick, or returns null.</summary>
    public RoundOperation? TakeExpired(long tick)
    {
        for (int i = 0; i < parked.Count; i++)
        {
            RoundOperation request = parked[i].Request;
            if (request.DeadlineTick > tick) continue;
            parked.RemoveAt(i);
            if (parked.Count == 0) reads.Clear();
            return request;
        }

        return null;
    }

    /// <summary>Counts no more commands than reads. The rest of a pipeline may come here again after each of its commands.</summary>
    private void CountWaits(RoundOperation request)
    {
        state.Counters.DiskWaits += Math.Clamp(state.Store.Pager.ReadCount - countedReads, 1, Math.Max(1, request.Count));
        countedReads = state.Store.Pager.ReadCount;
    }
}
