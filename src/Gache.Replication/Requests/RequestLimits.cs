using Gache.Replication.Proposals;

namespace Gache.Replication.Requests;

/// <summary>Counts the requests on their way through a replica, and refuses more than the limit (P10). Any thread may call it.</summary>
internal sealed class RequestLimits(ReplicaOptions options)
{
    /// <summary>Large requests must not keep out those up to this size, such as the renewal of a lock. Their number limits them.</summary>
    private readonly long smallBytes = 2 * options.MaxBatchBytes / options.LeastQueuedRequests;

    private int requests;
    private int writes; // a part of the requests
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
        bool isSmall = operation.QueuedBytes <= smallBytes;
        long maxBytes = isSmall ? options.MaxQueuedBytes : options.MaxQueuedBytes / 16 * 15;
        bool fits = count - operation.Count < options.MaxQueuedRequests && total <= maxBytes;
        if (operation.IsWrite) // reads do not wait for the disk, so they have wider limits
        {
            int before = Interlocked.Add(ref writes, operation.Count) - operation.Count;
            fits &= before < OfWrites.Requests && (isSmall || total - operation.QueuedBytes < OfWrites.Bytes);
        }

        if (!fits) Leave(operation);
        return fits;
    }

    /// <summary>Counts a request again that was not counted while it waited elsewhere.</summary>
    public void Enter(Operation operation)
    {
        Interlocked.Add(ref requests, operation.Count);
        Interlocked.Add(ref bytes, operation.QueuedBytes);
        if (operation.IsWrite) Interlocked.Add(ref writes, operation.Count);
    }

    /// <summary>Stops counting a request.</summary>
    public void Leave(Operation operation) => Leave(default(RequestLoad).With(operation));

    /// <summary>Stops counting requests that were answered together. One call for all of them is cheaper, because threads that queue requests use the same cache line.</summary>
    public void Leave(in RequestLoad gone)
    {
        if (gone.Writes != 0) Interlocked.Add(ref writes, -gone.Writes); // first, so that the number of reads is never too low
        if (gone.Bytes != 0) Interlocked.Add(ref bytes, -gone.Bytes);
        Interlocked.Add(ref requests, -gone.Requests);
    }
}

/// <summary>The amount that some requests count in the limits.</summary>
internal readonly record struct RequestLoad(int Requests, int Writes, long Bytes)
{
    public int Reads => Requests - Writes;

    public RequestLoad With(Operation operation) =>
        new(Requests + operation.Count, operation.IsWrite ? Writes + operation.Count : Writes, Bytes + operation.QueuedBytes);
}
