using Gache.Primitives;

namespace Gache.Cluster.Calls;

/// <summary>Calls to other nodes' cluster ports: one request, one answer. There is a real and a simulated implementation.</summary>
public interface ICalls
{
    /// <summary>Sends a request. Never blocks.</summary>
    /// <param name="address">The receiver's cluster address, host:port.</param>
    /// <param name="expectedReceiver">The node that the caller expects there. None if any node may answer.</param>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="body">The request, at most <see cref="CallLimits.MaxBodyBytes"/>. Do not change it until the call has ended.</param>
    /// <param name="timeout">After this time the outcome is <see cref="CallOutcome.Unknown"/> (or <see cref="CallOutcome.NotSent"/>).</param>
    /// <param name="done">Called exactly once, on any thread. Must not block.</param>
    void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done);

    /// <summary>Sends a request that may wait long for its answer (<see cref="CallKind.ForwardWait"/>). Otherwise this is like the other method.</summary>
    /// <param name="address">The receiver's cluster address, host:port.</param>
    /// <param name="expectedReceiver">The node that the caller expects there. None if any node may answer.</param>
    /// <param name="kind">The kind of the call.</param>
    /// <param name="body">The request. Do not change it until the call has ended.</param>
    /// <param name="timeout">At most <see cref="CallLimits.MaxTimeout"/>.</param>
    /// <param name="done">Called exactly once, on any thread. Must not block.</param>
    /// <param name="givenUp">Ends the call at once when it is cancelled. The receiver is told, if that is possible.</param>
    void Call(string address, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done, CancellationToken givenUp) =>
        Call(address, expectedReceiver, kind, body, timeout, done);
}

/// <summary>How a call ended.</summary>
public enum CallOutcome
{
    /// <summary>The receiver answered.</summary>
    Answered,

    /// <summary>The request surely did not arrive, because it was never sent.</summary>
    NotSent,

    /// <summary>The request was sent, and nothing more is known. It may have been carried out, or may still be.</summary>
    Unknown,

    /// <summary>The receiver refused the caller or the request, or another node than expected was there. The request was surely not carried out.</summary>
    Refused,
}

/// <summary>The result of a call.</summary>
/// <param name="Outcome">How the call ended.</param>
/// <param name="Body">The answer, if there is one.</param>
/// <param name="Detail">Why there is no answer, in words. Empty if there is one.</param>
/// <param name="IsOverBound">True if there is no answer because one of the two ends had no space for the call or its answer (P10). A later call may succeed.</param>
public readonly record struct CallResult(CallOutcome Outcome, ReadOnlyMemory<byte> Body, string Detail, bool IsOverBound = false)
{
    /// <summary>The cluster of a node that refused the caller, or that must not be called. None if that node has no cluster, or if it is not known.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>The code of the receiver's refusal.</summary>
    public CallRefusal Refusal { get; init; }

    /// <summary>True if the request would not fit into the receiver's memory even without any other.</summary>
    public bool IsTooLarge => Refusal == CallRefusal.TooLarge;
}

/// <summary>The node that answered a probe of a cluster address.</summary>
/// <param name="Node">Its id.</param>
/// <param name="IsOlder">True if its handshake is older than that of this version.</param>
public readonly record struct ProbedNode(NodeId Node, bool IsOlder);

/// <summary>The node that calls.</summary>
/// <param name="Node">Its id.</param>
/// <param name="Cluster">Its cluster; none while it seeks one.</param>
/// <param name="ProcessNonce">Differs between two processes of one node.</param>
public readonly record struct Caller(NodeId Node, ClusterId Cluster, ulong ProcessNonce)
{
    /// <summary>The host from which it calls, for people. Null if it is not known.</summary>
    public string? Host { get; init; }

    /// <summary>The node that it expected when it dialled. None if any node will do.</summary>
    public NodeId Expected { get; init; }

    /// <summary>True for version 0.8.0. It cannot read the cause of a refusal, and finds it by the text.</summary>
    public bool ReadsCausesAsText { get; init; }

    /// <summary>False for version 0.8.0. It cannot read that only the leader can run a script.</summary>
    public bool KnowsLeaderOnly { get; init; }
}

/// <summary>Handles the calls that arrive at this node's cluster port.</summary>
public interface ICallHandler
{
    /// <summary>Called when a node dialled, even if it was refused. A node that looks for another one at this address also shows that there is a cluster.</summary>
    /// <param name="who">The node that dialled.</param>
    void Met(Caller who)
    {
    }

    /// <summary>Returns true if a node is too old to be served, although it has passed the handshake. It may still gossip.</summary>
    bool IsTooOld(Caller who) => false;

    /// <summary>Handles one call. Never blocks, and never throws for bad bytes.</summary>
    /// <param name="from">The node that calls.</param>
    /// <param name="kind">The kind of the call. <see cref="CallServer"/> refuses kinds that this version does not know.</param>
    /// <param name="body">The request. Valid until the answer is given.</param>
    /// <param name="answer">Called at most once, from any thread, now or later. If it is never called, the caller's call times out.</param>
    /// <param name="abandoned">Cancelled when the caller gave the call up or has gone, if its kind ends with its caller.</param>
    void Handle(Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned);
}
