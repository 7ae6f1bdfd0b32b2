using System.Buffers;
using System.IO.Pipelines;
using Gache.Cluster.Calls.Wire;
using Gache.Primitives;
using Gache.Replication.Requests;
using Gache.Replication.Transport;

namespace Gache.Cluster.Calls.Outbound;

/// <summary>One connection that this node dialled and whose peer was accepted. Gives ids to requests, and matches the answers to them.</summary>
internal sealed class DialledConnection(IDuplexPipe transport, Action close, ClusterIdentity told, ClusterIdentity met, ByteBudget budget, CallCounters counters)
{
    private readonly Lock gate = new();
    private readonly Dictionary<ulong, PendingCall> pending = [];
    private readonly FrameAssembler assembler = new(budget);
    private ulong lastId;
    private long carriedBytes;
    private string? end;
    private int cutCalls; // under way at the end
    private bool isRetired;

    /// <summary>The identity that this node told the peer.</summary>
    public ClusterIdentity Told { get; } = told;

    /// <summary>The identity of the peer.</summary>
    public ClusterIdentity Met { get; } = met;

    /// <summary>The pair of the cluster's key that signed the peer's certificate; null in clear text.</summary>
    public string? Pair { get; set; }

    /// <summary>How many bytes of requests and answers it carried.</summary>
    public long CarriedBytes => Interlocked.Read(ref carriedBytes);

    /// <summary>When it was made, as a timestamp.</summary>
    public long Since { get; set; }

    /// <summary>True if other nodes have the same name. The connection is then closed sooner, so that the others are met as well.</summary>
    public bool IsOneOfMany { get; set; }

    /// <summary>Closes the connection if the network drops its packets; null if it has no socket.</summary>
    public DropWatch? Drops { get; set; }

    /// <summary>Called if the connection ends while it is usable, before its callers learn that.</summary>
    public Action? OnBroken { get; set; }

    /// <summary>The side to which requests are written. Only one writer may use it.</summary>
    public PipeWriter Output => transport.Output;

    /// <summary>False once no more requests may be sent on it.</summary>
    public bool IsUsable
    {
        get
        {
            lock (gate) return end is null && !isRetired;
        }
    }

    /// <summary>True while calls are under way on it.</summary>
    public bool HasCalls
    {
        get
        {
            lock (gate) return pending.Count > 0;
        }
    }

    /// <summary>True once any frame came. The peer then does more than accept and close.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>Takes a call for sending and returns its request id. Returns 0 if the connection is no longer usable, or if the call has ended.</summary>
    public ulong TryBegin(PendingCall call)
    {
        lock (gate)
        {
            if (end is not null || isRetired || !call.TryMarkSent(this, lastId + 1)) return 0;
            pending.Add(++lastId, call);
            return lastId;
        }
    }

    /// <summary>Counts the bytes of a request or an answer.</summary>
    public void Carried(int bytes) => Interlocked.Add(ref carriedBytes, bytes);

    /// <summary>Forgets a call because nobody waits for its answer any more. If the answer comes, it is ignored.</summary>
    public void Forget(ulong id)
    {
        bool isDrained;
        lock (gate) isDrained = pending.Remove(id) && isRetired && pending.Count == 0;
        if (isDrained) End("the connection is no longer needed");
        else Drops?.Sent(); // gossip is watched only from its timeout on, which is before its peer would seem dead
    }

    /// <summary>Allows no more requests. The connection closes when those under way are answered.</summary>
    public void Retire()
    {
        bool isDrained;
        lock (gate)
        {
            isRetired = true;
            isDrained = pending.Count == 0;
        }

        if (isDrained) End("the connection is no longer needed");
    }

    /// <summary>Closes the connection. Calls under way end as unknown. Only the first reason counts.</summary>
    public void End(string reason)
    {
        PendingCall[] cut;
        bool isBroken;
        lock (gate)
        {
            if (end is not null) return;
            cut = [.. pending.Values];
            (end, cutCalls, isBroken) = (reason, cut.Length, !isRetired);
            pending.Clear();
        }

        close();
        if (isBroken) OnBroken?.Invoke();
        foreach (PendingCall call in cut)
            call.TryEndSent(new CallResult(CallOutcome.Unknown, default, $"the request was sent, but no answer came: {reason}"));
    }

    /// <summary>Receives until the connection ends. Returns why it ended, and how many calls were under way then.</summary>
    public async Task<(string Reason, int Calls)> ReceiveAsync()
    {
        string reason = await ReceiveFramesAsync().ConfigureAwait(false);
        assembler.Drop();
        End(reason);
        await transport.Input.CompleteAsync().ConfigureAwait(false);
        lock (gate) return (end!, cutCalls);
    }

    private async Task<string> ReceiveFramesAsync()
    {
        while (true)
        {
            try
            {
                ReadResult result = await transport.Input.ReadAsync().ConfigureAwait(false);
                if (CallerThread.Current is not null && assembler.HasBegunLarge) await Task.Yield();
                ReadOnlySequence<byte> rest = result.Buffer;
                string? fault = TakeFrames(ref rest);
                transport.Input.AdvanceTo(rest.Start, rest.End);
                if (fault is not null)
                {
                    counters.BadFrame();
                    return fault;
                }

                if (result.IsCompleted || result.IsCanceled) return "the other end closed the connection";
            }
            catch (Exception e) when (e is IOException or ObjectDisposedException or InvalidOperationException or OperationCanceledException)
            {
                return $"the connection broke: {e.Message}";
            }
        }
    }

    private string? TakeFrames(ref ReadOnlySequence<byte> rest)
    {
        while (true)
        {
            switch (assembler.Read(ref rest, out ReceivedFrame frame, out string? fault))
            {
                case FrameRead.Incomplete: return null;
                case FrameRead.Bad: return fault;
            }

            budget.Return(frame.HeldBytes); // the memory is the caller's from here on
            counters.FrameReceived(FrameHead.Length + frame.Head.BodyLength);
            Carried(frame.Head.BodyLength);
            HasAnswered = true;
            switch (frame.Head.Type)
            {
                case FrameType.Answer or FrameType.Refusal when IsOurs(frame.Head, out PendingCall? call, out bool isDrained):
                    call?.TryEndSent(ResultOf(frame));
                    if (isDrained) End("the connection is no longer needed");
                    break;
                case FrameType.Goodbye:
                    Retire();
                    break;
                default:
                    return "the other end answered a request that was never sent";
            }
        }
    }

    // Returns false for an id that was never given, or for an answer to another kind of call. The call is null if it has ended already.
    private bool IsOurs(in FrameHead head, out PendingCall? call, out bool isDrained)
    {
        isDrained = false;
        lock (gate)
        {
            if (!pending.TryGetValue(head.RequestId, out call)) return head.RequestId > 0 && head.RequestId <= lastId;
            if (call.Kind != head.Kind) return false;
            pending.Remove(head.RequestId);
            isDrained = isRetired && pending.Count == 0;
            return true;
        }
    }

    private static CallResult ResultOf(in ReceivedFrame frame)
    {
        if (frame.Head.Type == FrameType.Refusal)
        {
            ReadOnlySpan<byte> body = frame.Body.Span;
            CallRefusal code = body.IsEmpty ? CallRefusal.Other : (CallRefusal)body[0];
            string words = body.IsEmpty ? "" : CallPreambleAnswer.ReadWords(body[1..]);
            return new CallResult(CallOutcome.Refused, default, words, frame.Head.IsForNoRoom) { Refusal = code };
        }

        return frame.IsDropped
            ? new CallResult(
                CallOutcome.Unknown, default, "the request was executed, but this node had no memory for the answer", IsOverBound: true)
            : new CallResult(CallOutcome.Answered, frame.Body, "");
    }
}
