using System.Threading.Tasks.Sources;
using Gache.Replication.Paging;
using Gache.Replication.Reads;
using Gache.Store.Effects;

namespace Gache.Replication.Requests;

/// <summary>A <see cref="StoreRequest"/> on its way through the replica.</summary>
internal sealed class RequestOperation(StoreRequest request) : RoundOperation, IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> source;
    private int count;
    private int bytes;

    public StoreRequest Request => request;

    /// <summary>True if the last rehearsal of the request changed keys.</summary>
    public bool HasChanged { get; set; }

    public override bool IsWrite => !request.IsReadOnly;

    public override bool IsRetried => request.IsRetried;

    public override int Count => count;

    public override int QueuedBytes => bytes;

    /// <summary>Begins the request. The task completes when it is answered.</summary>
    /// <param name="maxBytes">The most that it counts in the queue's limit.</param>
    public ValueTask Begin(long maxBytes)
    {
        (Level, Round, HasChanged) = (request.IsReadOnly ? request.Level : ReadLevel.Linearizable, 0, false);
        (count, bytes, request.Refusal) = (request.Count, (int)Math.Min(request.Bytes, maxBytes), null);
        source.Reset();
        return new ValueTask(this, source.Version);
    }

    /// <summary>Runs the request. If that throws, the replica ends, and the request <see cref="StoreRequest.IsFatal"/>.</summary>
    public bool Run(AppliedKeys keys, Refusal? noSpace)
    {
        (request.IsFatal, keys.HasWaitedEnough) = (true, ColdRequests.HasWaitedEnough(this));
        bool hasRun = request.Run(keys, noSpace);
        request.IsFatal = false;
        return hasRun;
    }

    public override void Refuse(Refusal refusal) => request.Refusal = refusal;

    public override void Complete() => source.SetResult(true);

    public void GetResult(short token) => source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        source.OnCompleted(continuation, state, token, flags);
}
