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
    private readonly Lock gate = new();
    private readonly LinkedList<LeaderCall> calls = []; // the oldest first
    private (NodeId Own, SlotMap? Others) leaders;
    private ITimer? timer;
    private bool isDue;

    /// <summary>Begins to watch a read.</summary>
    public void Add(LinkedListNode<LeaderCall> call)
    {
        lock (gate)
        {
            calls.AddLast(call);
            if (!isDue) Schedule();
        }
    }

    /// <summary>Forgets a read that has ended.</summary>
    public void Remove(LinkedListNode<LeaderCall> call)
    {
        lock (gate) calls.Remove(call);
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
        List<LeaderCall> toCheck = [];
        lock (gate)
        {
            for (LinkedListNode<LeaderCall>? at = calls.Last; at is not null && (haveChanged || !at.Value.WasChecked); at = at.Previous)
            {
                at.Value.WasChecked = true;
                toCheck.Add(at.Value);
            }
        }

        for (int i = toCheck.Count - 1; i >= 0; i--)
            if (isReplaced(toCheck[i].Peer, toCheck[i].Slot)) toCheck[i].GiveUp();

        lock (gate)
        {
            if (calls.Count > 0) Schedule();
            else isDue = false;
        }
    }
}
