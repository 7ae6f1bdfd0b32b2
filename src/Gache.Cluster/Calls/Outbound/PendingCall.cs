using Gache.Cluster.Calls.Wire;
using Gache.Primitives;

namespace Gache.Cluster.Calls.Outbound;

/// <summary>One call, from its start to its only end.</summary>
/// <remarks>
/// The state decides the outcome (P11). Until it is <c>Sent</c>, not one byte can have been written, and every failure is
/// <see cref="CallOutcome.NotSent"/>. From then on a failure is <see cref="CallOutcome.Unknown"/>. The thread that sets the state to <c>Ended</c> tells
/// the caller.
/// </remarks>
internal sealed class PendingCall(Lane lane, NodeId expectedReceiver, CallKind kind, ReadOnlyMemory<byte> body, TimeSpan timeout, Action<CallResult> done)
{
    private const int Waiting = 0;
    private const int Sent = 1;
    private const int Ended = 2;

    private int state;
    private ITimer? timer;
    private CancellationTokenRegistration givingUp;
    private DialledConnection? connection;

    public NodeId ExpectedReceiver { get; } = expectedReceiver;

    public CallKind Kind { get; } = kind;

    public int BodyLength { get; } = body.Length;

    /// <summary>The checksum of the body when the call was made. If the caller's bytes change before they are written, the receiver finds out.</summary>
    public uint BodySum { get; } = FrameHead.SumOf(body.Span);

    public TimeSpan Timeout { get; } = timeout;

    /// <summary>The request id on the connection to which the call was written.</summary>
    public ulong Id { get; private set; }

    /// <summary>The place among the calls that wait. Null once the call was taken.</summary>
    public LinkedListNode<PendingCall>? Place { get; set; }

    public ReadOnlyMemory<byte> Body { get; } = body;

    /// <summary>True while nothing of the call was written and it has not ended.</summary>
    public bool IsUnsent => Volatile.Read(ref state) == Waiting;

    public bool IsEnded => Volatile.Read(ref state) == Ended;

    /// <summary>Starts the timeout.</summary>
    public void StartTimer(TimeProvider time)
    {
        ITimer started = time.CreateTimer(static call => ((PendingCall)call!).TimeIsUp(), this, Timeout, System.Threading.Timeout.InfiniteTimeSpan);
        Volatile.Write(ref timer, started);
        if (IsEnded) started.Dispose();
    }

    /// <summary>Ends the call at once when its caller gives it up.</summary>
    public void GiveUpWhen(CancellationToken givenUp)
    {
        givingUp = givenUp.UnsafeRegister(static call => ((PendingCall)call!).End("this node stopped waiting for the answer"), this);
        if (IsEnded) givingUp.Unregister();
    }

    /// <summary>Marks the call as sent, because it may arrive from now on. Returns false if it has already ended. The caller holds the connection's lock.</summary>
    public bool TryMarkSent(DialledConnection on, ulong id)
    {
        connection = on;
        Id = id;
        return Interlocked.CompareExchange(ref state, Sent, Waiting) == Waiting;
    }

    /// <summary>Ends a call of which nothing was written. Returns false if something was written, or if the call has already ended.</summary>
    public bool TryEndUnsent(in CallResult result)
    {
        if (Interlocked.CompareExchange(ref state, Ended, Waiting) != Waiting) return false;
        Tell(result);
        return true;
    }

    /// <summary>Ends a call that was written. Returns false if it was not, or if it has already ended.</summary>
    public bool TryEndSent(CallResult result)
    {
        if (Interlocked.CompareExchange(ref state, Ended, Sent) != Sent) return false;
        Tell(result);
        return true;
    }

    private void TimeIsUp() => End(IsUnsent
        ? $"the request was not sent within {Timeout.TotalSeconds:0.###} s: {lane.WhyWaiting}"
        : $"no answer within {Timeout.TotalSeconds:0.###} s");

    private void End(string why)
    {
        if (TryEndUnsent(new CallResult(CallOutcome.NotSent, default, why)))
        {
            lane.Withdraw(this);
            return;
        }

        DialledConnection? on = connection;
        if (on is not null) lane.Cancel(this, on); // before `Forget`, which may end the connection
        on?.Forget(Id);
        TryEndSent(new CallResult(CallOutcome.Unknown, default, why));
    }

    private void Tell(in CallResult result)
    {
        Volatile.Read(ref timer)?.Dispose();
        givingUp.Unregister();
        lane.Ended(this, result.Outcome);
        try
        {
            done(result);
        }
        catch (Exception e)
        {
            lane.EndFailed(e, Kind); // the other calls of this connection continue
        }
    }
}
