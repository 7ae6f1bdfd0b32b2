using Gache.Primitives;

namespace Gache.Node.Commands.Admission;

/// <summary>Orders the clients that wait for a limited resource, so that each gets the same amount. Any thread may use it.</summary>
/// <remarks>
/// This is weighted fair queuing. A virtual clock shows the amount that each waiting client would have got by now, if all were served at
/// once. A claim is due when that clock has advanced by its size. So a small claim passes large ones, and a large one cannot starve.
/// A client has only one claim in a queue, so the limit of connections bounds the queue (P10).
/// </remarks>
internal sealed class FairQueue
{
    private const long Urgent = -2;
    private const long Preferred = -1;

    private readonly Lock gate = new();
    private readonly PriorityQueue<Claim, (long Due, long Arrival)> waiting = new();
    private long virtualTime;
    private long arrivals;
    private volatile bool isEmpty = true;

    /// <summary>True if nobody waits. A caller may then take the resource without a claim.</summary>
    public bool IsEmpty => isEmpty;

    /// <summary>Queues a claim, and grants it at once if it is first and fits.</summary>
    /// <param name="claim">The claim.</param>
    /// <param name="isUrgent">True if it goes before all claims that are not urgent.</param>
    public void Add(Claim claim, bool isUrgent = false)
    {
        lock (gate)
        {
            long due = isUrgent || Planted.Is(PlantedFault.TurnsInOrderOfArrival) ? Urgent : virtualTime + claim.Size;
            waiting.Enqueue(claim, (due, arrivals++));
            isEmpty = false;
        }

        Grant();
    }

    /// <summary>Grants the first claims while they fit. Call it whenever some of the resource has become free.</summary>
    public void Grant()
    {
        while (!isEmpty && TakeFirst() is { } granted) granted.Resume(isGranted: true);
    }

    /// <summary>Moves the claim that came last to the front, but behind urgent ones. A further call moves the claim before it.</summary>
    public void PreferNewest()
    {
        lock (gate)
        {
            Claim? newest = waiting.UnorderedItems.Where(static one => one.Priority.Due > Preferred && !one.Element.IsDecided)
                .DefaultIfEmpty().MaxBy(static one => one.Priority.Arrival).Element;
            if (newest is not null && waiting.Remove(newest, out _, out _)) waiting.Enqueue(newest, (Preferred, arrivals++));
        }
    }

    /// <summary>Ends a claim without the resource, unless it was granted.</summary>
    public void Cancel(Claim claim)
    {
        lock (gate)
        {
            if (claim.IsDecided) return;
            claim.IsDecided = true; // it stays in the heap until it is first, because a search would take long
        }

        claim.Resume(isGranted: false);
        Grant();
    }

    private Claim? TakeFirst()
    {
        lock (gate)
        {
            while (waiting.TryPeek(out Claim? first, out _) && first.IsDecided) waiting.Dequeue();
            Claim? granted = waiting.Count > 0 && waiting.Peek().TryTake() ? waiting.Peek() : null;
            if (granted is not null)
            {
                granted.IsDecided = true;
                virtualTime += Math.Max(1, granted.Size / waiting.Count);
                waiting.Dequeue();
            }

            isEmpty = waiting.Count == 0;
            return granted;
        }
    }
}

/// <summary>One client's wait in a <see cref="FairQueue"/>. Its task tells whether the client has got the resource.</summary>
/// <param name="size">The amount that the client asks for.</param>
/// <param name="handOver">Continues the client. The thread that frees a resource has a client of its own to serve.</param>
internal abstract class Claim(long size, Action<Action> handOver) : TaskCompletionSource<bool>
{
    /// <summary>The amount that the client asks for.</summary>
    public long Size => size;

    /// <summary>True once the claim is granted or cancelled. The queue's lock guards it.</summary>
    public bool IsDecided { get; set; }

    /// <summary>Takes the resource if enough of it is free. The queue calls this under its lock.</summary>
    public abstract bool TryTake();

    /// <summary>Lets the client continue.</summary>
    public void Resume(bool isGranted) => handOver(() => SetResult(isGranted));
}
