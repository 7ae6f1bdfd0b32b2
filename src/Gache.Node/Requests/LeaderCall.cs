using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Node.Requests;

/// <summary>One call to a leader. It ends once: with the call's result, or earlier if it is a read and its leader was replaced.</summary>
#pragma warning disable CA1001 // The call disposes its token source when it ends.
internal sealed class LeaderCall : TaskCompletionSource<CallResult>
#pragma warning restore CA1001
{
    private static readonly CallResult Replaced = new(CallOutcome.Unknown, default, "another node leads its shard by now");

    private readonly Action<Action> handOver;
    private readonly ReadsInFlight? reads;
    private readonly LinkedListNode<LeaderCall>? place;
    private readonly CancellationTokenSource? givingUp;
    private CallResult result;
    private int hasEnded;

    /// <summary>Begins the call.</summary>
    /// <param name="peer">The node that is called.</param>
    /// <param name="slot">The slot of the call.</param>
    /// <param name="handOver">Runs the caller's continuation.</param>
    /// <param name="reads">Watches for a new leader; null if the call must not be given up.</param>
    /// <param name="gone">Cancelled when the caller no longer needs the answer.</param>
    public LeaderCall(NodeId peer, int slot, Action<Action> handOver, ReadsInFlight? reads, CancellationToken gone)
    {
        (Peer, Slot, this.handOver, this.reads, GivenUp) = (peer, slot, handOver, reads, gone);
        if (reads is null) return;
        givingUp = CancellationTokenSource.CreateLinkedTokenSource(gone);
        GivenUp = givingUp.Token;
        place = new LinkedListNode<LeaderCall>(this);
        reads.Add(place);
    }

    /// <summary>The node that is called.</summary>
    public NodeId Peer { get; }

    /// <summary>The slot of the call.</summary>
    public int Slot { get; }

    /// <summary>Cancelled when nobody waits for the answer any more.</summary>
    public CancellationToken GivenUp { get; }

    /// <summary>True if <see cref="ReadsInFlight"/> has compared the peer with the leaders that it knows.</summary>
    public bool WasChecked { get; set; }

    /// <summary>Returns the refusal of a request whose call has no answer that can be read.</summary>
    /// <remarks>A write counts as not applied only if it surely did not arrive. Otherwise its outcome is unknown (P11).</remarks>
    public static Refusal RefusalOf(ClusterPeer peer, CallResult result, bool isRead) => result switch
    {
        { Outcome: CallOutcome.Unknown or CallOutcome.Answered } when !isRead => new(
            RefusalCode.Timeout,
            $"the command was forwarded to {peer.ApiAddress}, which did not answer ({result.Detail}). {Refusal.AdviceIfUnknown}"),
        { IsOfUnknownKind: true } => new(
            RefusalCode.MemberTooOld,
            $"{peer.ApiAddress}, the leader of a shard, runs an earlier version. Upgrade all nodes, then type gache cluster upgrade"),
        _ => new(
            result.IsOverBound ? RefusalCode.Overloaded : RefusalCode.NotLeader,
            $"could not ask {peer.ApiAddress}, the leader of the shard: {result.Detail}"),
    };

    /// <summary>Ends the call with its result.</summary>
    public void End(CallResult how)
    {
        if (Interlocked.Exchange(ref hasEnded, 1) == 0) Complete(how);
    }

    /// <summary>Ends a read whose leader was replaced.</summary>
    public void GiveUp()
    {
        if (Interlocked.Exchange(ref hasEnded, 1) != 0) return;
        givingUp!.Cancel();
        Complete(Replaced);
    }

    private void Complete(CallResult how)
    {
        reads?.Remove(place!);
        givingUp?.Dispose();
        result = how;
        handOver(Resume);
    }

    private void Resume() => SetResult(result);
}
