using Gache.Cluster.Calls.Outbound;
using Gache.Primitives;

namespace Gache.Cluster.Calls.Inbound;

/// <summary>The unanswered requests of one connection, and the memory that they hold. Says when more may be read.</summary>
internal sealed class ServedRequests(ByteBudget budget)
{
    private readonly Lock gate = new();
    private readonly Dictionary<ulong, ServedRequest> requests = [];
    private long bytes;
    private int blocked; // the requests that are waits of blocking commands
    private bool isClosed;
    private TaskCompletionSource? waiting;

    public int Count
    {
        get
        {
            lock (gate) return requests.Count;
        }
    }

    /// <summary>Adds a request that arrived. Returns false if the limits are reached with it. Then nothing more may be read until <see cref="RoomAsync"/> completes.</summary>
    public bool Add(ServedRequest request)
    {
        lock (gate)
        {
            if (isClosed)
            {
                budget.Return(request.HeldBytes);
                return false;
            }

            requests.Add(request.Id, request);
            CountBytes(request, request.HeldBytes);
            if (request.Kind == CallKind.AwaitItems) blocked++;
            return HasRoom;
        }
    }

    /// <summary>Replaces the body of a request by its answer. Returns false if nobody waits for the answer any more.</summary>
    public bool TryAnswer(ServedRequest request, int answerBytes)
    {
        lock (gate)
        {
            if (!requests.ContainsKey(request.Id)) return false;
            budget.Return(request.HeldBytes);
            budget.Take(answerBytes); // a request that was carried out cannot be refused any more; a handler with large answers reserves memory before
            CountBytes(request, answerBytes - request.HeldBytes);
            request.HeldBytes = answerBytes;
            request.HasAnswer = true;
            WakeIfRoom();
            return true;
        }
    }

    /// <summary>Removes a request whose answer is written.</summary>
    public void Remove(ulong id)
    {
        lock (gate) Release(id);
    }

    /// <summary>Removes expired requests. An answer that waits to be sent holds memory, so its request still counts.</summary>
    public void Expire(long now)
    {
        lock (gate)
        {
            foreach ((ulong id, ServedRequest request) in requests)
            {
                if (!request.HasAnswer && request.Deadline <= now) Release(id);
            }
        }
    }

    /// <summary>Removes a request that its caller gave up.</summary>
    public void Abandon(ulong id)
    {
        lock (gate)
        {
            if (requests.TryGetValue(id, out ServedRequest? request) && !request.HasAnswer) Release(id);
        }
    }

    /// <summary>Completes when more may be read, or when the connection has ended.</summary>
    public Task RoomAsync()
    {
        lock (gate)
        {
            if (HasRoom || isClosed) return Task.CompletedTask;
            waiting = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return waiting.Task;
        }
    }

    /// <summary>Releases everything. Later answers are dropped.</summary>
    public void Close()
    {
        lock (gate)
        {
            isClosed = true;
            foreach (ulong id in requests.Keys) Release(id);
            waiting?.TrySetResult();
        }
    }

    private bool HasRoom => requests.Count - blocked < CallLimits.MaxServedRequests && blocked < 2 * CallLimits.MaxBlockedCalls
        && bytes < CallLimits.MaxServedBytes;

    /// <summary>Only the budget limits long requests. One of them would stop the reading, and its caller could not give it up.</summary>
    private void CountBytes(ServedRequest request, int more) => bytes += request.Kind.Lane() == LaneKind.Long ? 0 : more;

    private void Release(ulong id)
    {
        if (!requests.Remove(id, out ServedRequest? request)) return;
        if (!request.HasAnswer) request.Abandon();
        budget.Return(request.HeldBytes);
        CountBytes(request, -request.HeldBytes);
        if (request.Kind == CallKind.AwaitItems) blocked--;
        WakeIfRoom();
    }

    private void WakeIfRoom()
    {
        if (!HasRoom || waiting is null) return;
        waiting.TrySetResult();
        waiting = null;
    }
}
