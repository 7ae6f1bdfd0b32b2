using Gache.Replication.Proposals;

namespace Gache.Replication.Requests;

/// <summary>Counts the requests on their way through a replica, and refuses more than the limit (P10). Any thread may call it.</summary>
internal sealed class RequestLimits(ReplicaOptions options)
{
    /// <summary>So many commands of one request each count as small. A longer pipeline is bulk.</summary>
    private const int SmallPipeline = 4;

    /// <summary>A retried request with up to this many commands may use a part of the queue that longer ones leave free.</summary>
    private const int FewCommands = 4;

    /// <summary>Large requests must not keep out those up to this size, such as the renewal of a lock. Their number limits them.</summary>
    private readonly long smallBytes = 2 * options.MaxBatchBytes / options.LeastQueuedRequests;

    private int requests;
    private int writes; // a part of the requests
    private int retried; // a part of the requests
    private int retriedWrites; // a part of those
    private long bytes;

    /// <summary>The limit on writes, which follows the pace of the disks.</summary>
    public QueueBound OfWrites { get; } = new(
        (options.LeastQueuedRequests, options.MaxQueuedRequests), (2 * options.MaxBatchBytes, options.MaxQueuedBytes), options.LongestQueueWait);

    /// <summary>The number of requests.</summary>
    public int Count => Volatile.Read(ref requests);

    /// <summary>The number of reads. For a moment it may be too high, but never too low.</summary>
    public int Reads => Volatile.Read(ref requests) - Volatile.Read(ref writes);

    /// <summary>Returns true if one more write of this size would be refused.</summary>
    public bool AreFullFor(long writeBytes) => Volatile.Read(ref writes) >= OfWrites.Requests
        || Volatile.Read(ref requests) >= options.MaxQueuedRequests
        || (writeBytes > smallBytes && Volatile.Read(ref bytes) >= OfWrites.Bytes);

    /// <summary>Counts a new request. Returns false if it is one too many, and does not count it then.</summary>
    public bool TryEnter(Operation operation)
    {
        int count = Interlocked.Add(ref requests, operation.Count);
        long total = Interlocked.Add(ref bytes, operation.QueuedBytes);
        bool isSmall = operation.QueuedBytes <= smallBytes * (long)Math.Clamp(operation.Count, 1, SmallPipeline);
        long maxBytes = options.MaxQueuedBytes / 32 * (!isSmall ? 30 : operation.IsRetried ? 31 : 32);
        bool fits = count - operation.Count < options.MaxQueuedRequests && total <= maxBytes;
        if (operation.IsWrite) // reads do not wait for the disk, so they have wider limits
        {
            int before = Interlocked.Add(ref writes, operation.Count) - operation.Count;
            fits &= before < OfWrites.Requests && (isSmall || total - operation.QueuedBytes < OfWrites.Bytes);
        }

        if (operation.IsRetried) fits &= EnterRetried(operation);
        if (!fits) Leave(operation);
        return fits;
    }

    /// <summary>Counts a request again that was not counted while it waited elsewhere.</summary>
    public void Enter(Operation operation)
    {
        Interlocked.Add(ref requests, operation.Count);
        Interlocked.Add(ref bytes, operation.QueuedBytes);
        if (operation.IsWrite) Interlocked.Add(ref writes, operation.Count);
        if (operation.IsRetried) EnterRetried(operation);
    }

    /// <summary>Stops counting a request.</summary>
    public void Leave(Operation operation) => Leave(default(RequestLoad).With(operation));

    /// <summary>Stops counting requests that were answered together. One call for all of them is cheaper, because threads that queue requests use the same cache line.</summary>
    public void Leave(in RequestLoad gone)
    {
        if (gone.Writes != 0) Interlocked.Add(ref writes, -gone.Writes); // first, so that the number of reads is never too low
        if (gone.Bytes != 0) Interlocked.Add(ref bytes, -gone.Bytes);
        if (gone.Retried != 0) Interlocked.Add(ref retried, -gone.Retried);
        if (gone.RetriedWrites != 0) Interlocked.Add(ref retriedWrites, -gone.RetriedWrites);
        Interlocked.Add(ref requests, -gone.Requests);
    }

    /// <summary>Counts a request whose caller retries. Returns false if such requests would leave too little space for others.</summary>
    /// <remarks>Callers that retry would take every free place, and the clients of HTTP would get 429 instead.</remarks>
    private bool EnterRetried(Operation operation)
    {
        int sixteenths = operation.Count <= FewCommands ? 15 : 12;
        bool fits = Fits(Interlocked.Add(ref retried, operation.Count), options.MaxQueuedRequests);
        return operation.IsWrite ? Fits(Interlocked.Add(ref retriedWrites, operation.Count), OfWrites.Requests) && fits : fits;

        bool Fits(int count, int limit) => count == operation.Count || count * 16L <= (long)limit * sixteenths;
    }
}

/// <summary>The amount that some requests count in the limits.</summary>
internal readonly record struct RequestLoad(int Requests, int Writes, long Bytes, int Retried, int RetriedWrites)
{
    public int Reads => Requests - Writes;

    public RequestLoad With(Operation operation)
    {
        (int count, int writes) = (operation.Count, operation.IsWrite ? operation.Count : 0);
        (int retried, int retriedWrites) = operation.IsRetried ? (count, writes) : default;
        return new(Requests + count, Writes + writes, Bytes + operation.QueuedBytes, Retried + retried, RetriedWrites + retriedWrites);
    }
}
