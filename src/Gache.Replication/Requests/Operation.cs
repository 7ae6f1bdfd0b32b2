using Gache.Replication.Waiting;

namespace Gache.Replication.Requests;

/// <summary>A request on its way through the replica. Any thread queues it, and the step's owner handles and answers it.</summary>
internal abstract class Operation : IAnswered
{
    /// <summary>The next operation in the same queue. Read it before completing this operation, which is then reused at once.</summary>
    public Operation? Next { get; set; }

    /// <inheritdoc/>
    public CallerThread? Caller { get; set; }

    /// <summary>The tick after which the request is answered without a result.</summary>
    public long DeadlineTick { get; set; }

    /// <summary>Rises with each wait for data on disk.</summary>
    public int DiskWaits { get; set; }

    /// <summary>The condition that the request waits for. Nearly always null.</summary>
    public WaitingRequest? Waiting { get; set; }

    /// <summary>True if the request may need a log entry.</summary>
    public virtual bool IsWrite => false;

    /// <summary>True if the caller tries again when the queue is full, as a Redis session does. It gets only a part of the queue.</summary>
    public virtual bool IsRetried => false;

    /// <summary>The number of requests that this stands for, in limits and counters.</summary>
    public virtual int Count => 1;

    /// <summary>The bytes that the request counts in the queue's limit.</summary>
    public abstract int QueuedBytes { get; }

    /// <summary>Makes a refusal the answer. It is given after the step.</summary>
    public abstract void Refuse(Refusal refusal);

    /// <inheritdoc/>
    public abstract void Complete();
}
