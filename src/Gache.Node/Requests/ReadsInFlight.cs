using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;

namespace Gache.Node.Requests;

/// <summary>Gives up forwarded reads whose leader was replaced. One timer serves all of them, while there are some.</summary>
/// <param name="time">Makes the timer.</param>
/// <param name="interval">The time between two checks.</param>
/// <param name="knownLeaders">Returns the facts that name the leaders. While they stay equal, each read is checked only once.</param>
/// <param name="isReplaced">Returns true if a node that was called for a slot no longer leads its shard.</param>
internal sealed class ReadsInFlight(
    TimeProvider time, TimeSpan interval, Func<(NodeId Own, SlotMap? Others)> knownLeaders, Func<NodeId, int, bool> isReplaced)
{
    private static readonly CallResult Replaced = new(CallOutcome.Unknown, default, "the shard has a new leader");

    private readonly Lock gate = new();
    private readonly LinkedList<Read> calls = []; // the oldest first
    private (NodeId Own, SlotMap? Others) leaders;
    private ITimer? timer;
    private bool isDue;

    /// <summary>Begins to watch a read. Returns the callback and the token that its call must get in place of the given ones.</summary>
    public (Action<CallResult> End, CancellationToken GivenUp) Add(
        ClusterPeer peer, int slot, Action<CallResult> end, CancellationToken gone)
    {
        var read = new LinkedListNode<Read>(new(peer.Node, slot, end, CancellationTokenSource.CreateLinkedTokenSource(gone)));
        CancellationToken givenUp = read.Value.GivingUp.Token;
        lock (gate)
        {
            calls.AddLast(read);
            if (!isDue) Schedule();
        }

        return (result => End(read, result), givenUp);
    }

    /// <summary>Ends a read once: with the result of its call, or without one if its leader was replaced.</summary>
    private void End(LinkedListNode<Read> read, CallResult? result)
    {
        lock (gate)
        {
            if (read.List is null) return;
            calls.Remove(read);
        }

        if (result is null) read.Value.GivingUp.Cancel();
        read.Value.GivingUp.Dispose();
        read.Value.End(result ?? Replaced);
    }

    private void Schedule()
    {
        isDue = true;
        if (timer is not null)
        {
            timer.Change(interval, Timeout.InfiniteTimeSpan);
            return;
        }

        using AsyncFlowControl flow = ExecutionContext.SuppressFlow(); // the timer must not keep the first request's context alive
        timer = time.CreateTimer(static reads => ((ReadsInFlight)reads!).Check(), this, interval, Timeout.InfiniteTimeSpan);
    }

    private void Check()
    {
        (NodeId, SlotMap?) now = knownLeaders();
        bool haveChanged = now != leaders;
        leaders = now;
        List<LinkedListNode<Read>> toCheck = [];
        lock (gate)
        {
            for (LinkedListNode<Read>? at = calls.Last; at is not null && (haveChanged || !at.Value.WasChecked); at = at.Previous)
            {
                at.ValueRef.WasChecked = true;
                toCheck.Add(at);
            }
        }

        for (int i = toCheck.Count - 1; i >= 0; i--)
            if (isReplaced(toCheck[i].Value.Peer, toCheck[i].Value.Slot)) End(toCheck[i], result: null);

        lock (gate)
        {
            if (calls.Count > 0) Schedule();
            else isDue = false;
        }
    }

    private record struct Read(NodeId Peer, int Slot, Action<CallResult> End, CancellationTokenSource GivingUp, bool WasChecked = false);
}
