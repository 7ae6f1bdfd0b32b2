using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Gache.Cluster.Calls.Wire;
using Gache.Primitives;
using Gache.Replication.Requests;
using Gache.Replication.Transport.Wire;
using Gache.Store.Commands;

namespace Gache.Cluster.Calls.Inbound;

/// <summary>One accepted connection. Learns who dialled, passes the requests to the handler, and sends the answers in the order in which they come.</summary>
internal sealed class ServedConnection(IDuplexPipe transport, bool mayCall, string remote, Action abort, CallServerOptions options, ByteBudget budget, Complaints complaints)
{
    private const string ClosedByPeer = "the peer closed the connection";
    private const string Stopping = "this node is stopping";
    private const string Overloaded = "this node is overloaded: unanswered requests have reached their memory limit";
    private const string NeedsKey =
        "this cluster requires its cluster key: start the connecting node with --cluster-key and the same key file";
    private static readonly OutgoingFrame Goodbye = new(FrameType.Goodbye, default, 0, default);

    private readonly FrameAssembler assembler = new(budget);
    private readonly ServedRequests requests = new(budget);
    private AnswerSender? answers;
    private Caller caller;
    private ClusterIdentity told;
    private string peer = "";
    private ulong lastId;
    private long lastRequest = options.Time.GetTimestamp();
    private long begunAt; // when the first byte of the incomplete frame came, or 0
    private int begunLength;
    private ulong begunAfter; // the last request id before it
    private string? end;
    private bool carriesCommands;
    private volatile bool isStopping;

    /// <summary>Called once, when the first Redis command or wait arrives.</summary>
    public Action? CommandsBegan { get; init; }

    /// <summary>Serves the connection until it ends.</summary>
    public async Task RunAsync(CancellationToken closed)
    {
        Task<string?>? sending = null;

        // A read would notice that the connection closed. But nothing is read while too many requests wait for answers.
        using CancellationTokenRegistration closing = closed.UnsafeRegister(static c => ((ServedConnection)c!).CutOff("the connection was closed", isFault: false), this);
        try
        {
            if (!await WelcomeAsync().ConfigureAwait(false)) return;
            answers = new AnswerSender(transport.Output, options.Time, requests, options.Counters);
            options.Counters.AcceptedCountChanged(1);
            if (isStopping) BeginStop();
            sending = SendAsync(answers);
            End(await ReceiveAsync().ConfigureAwait(false));
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            End("the connection ended during the handshake");
        }
        finally
        {
            assembler.Drop();
            requests.Close();
            if (end is not null) abort(); // nobody takes the rest, or it must not be waited for
            if (sending is not null)
            {
                answers!.End();
                transport.Output.CancelPendingFlush();
                await sending.ConfigureAwait(false);
                options.Counters.AcceptedCountChanged(-1);
            }

            await CompleteAsync().ConfigureAwait(false);
        }
    }

    private async Task CompleteAsync()
    {
        await transport.Input.CompleteAsync().ConfigureAwait(false);
        try
        {
            await transport.Output.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection was aborted. The remaining answers cannot be sent.
        }
    }

    /// <summary>Takes no more requests. Asks the caller to close the connection once the others are answered.</summary>
    public void BeginStop()
    {
        isStopping = true;
        answers?.Add(Goodbye);
    }

    /// <summary>Drops expired requests, and ends the connection if it is slow or idle. Called every few seconds.</summary>
    public void Watch()
    {
        long now = options.Time.GetTimestamp();
        requests.Expire(now);
        long begun = Volatile.Read(ref begunAt);
        TimeSpan allowed = CallTimes.FrameGrace + TimeSpan.FromSeconds((double)Volatile.Read(ref begunLength) / CallTimes.MinBytesPerSecond);
        if (begun != 0 && options.Time.GetElapsedTime(begun, now) > allowed) CutOff("the peer sends a frame too slowly", isFault: true);
        else if (options.Time.GetElapsedTime(Volatile.Read(ref lastRequest), now) > CallTimes.IdleAtReceiver && requests.Count == 0)
            CutOff("the connection is idle", isFault: false);
    }

    /// <summary>Sends the handler's answer. Any thread may call this.</summary>
    public void Answer(ServedRequest request, ReadOnlyMemory<byte> body)
    {
        Invariant.Holds(body.Length <= request.Kind.MaxBodyBytes(), $"an answer to {request.Kind} of {body.Length} bytes is too large");
        if (!requests.TryAnswer(request, body.Length)) return;
        options.Counters.RequestServed(request.Kind);
        answers!.Add(new OutgoingFrame(FrameType.Answer, request.Kind, request.Id, body));
    }

    // Returns false if the connection is not served. The caller has then been told why, if it can be told.
    private async Task<bool> WelcomeAsync()
    {
        using var deadline = new CancellationTokenSource(CallTimes.Preamble, options.Time);
        (byte[]? body, string fault) = await EnvelopeReader.ReadAsync(transport.Input, CallPreamble.DiallerMagic, deadline.Token).ConfigureAwait(false);
        CallPreamble? preamble = body is null ? null : CallPreamble.TryDecode(body, out fault);
        told = options.Identity();
        if (told.Node.IsNone) return false;
        string host = remote[..Math.Max(remote.LastIndexOf(':'), 0)];
        peer = preamble is null ? host : $"node {preamble.Sender.Node} ({host})";
        string? refusal = preamble is null ? fault : !mayCall ? NeedsKey : isStopping ? Stopping : told.MismatchWith(preamble.Sender, preamble.ExpectedReceiver);
        if (refusal is not null)
        {
            options.Counters.ConnectionRefused();
            bool mayBeOfOurs = preamble is not null && mayCall && told.SeeksCluster; // the handler reports the caller if this lasts
            bool needsAction = !mayBeOfOurs && refusal is not (Stopping or PreambleEnvelope.ClosedEarly);
            if (needsAction && complaints.IsNews(peer, refusal)) options.Logger.RefusedDialler(peer, refusal);
            if (body is null)
            {
                if (fault == HttpStranger.Fault) await transport.Output.WriteAsync(HttpStranger.Answer("cluster port"), deadline.Token).ConfigureAwait(false);
                return false; // the caller speaks another protocol, in which it cannot be told
            }
        }

        if (preamble is not null && mayCall)
        {
            caller = new Caller(preamble.Sender.Node, preamble.Sender.Cluster, preamble.Sender.ProcessNonce)
            {
                Host = host,
                Expected = preamble.ExpectedReceiver,
                ReadsCausesAsText = preamble.Version < FeatureGates.LimitCauses,
                KnowsLeaderOnly = preamble.Version >= FeatureGates.LeaderOnlyScripts,
            };
            options.Handler.Met(caller);
        }

        await transport.Output.WriteAsync(new CallPreambleAnswer(mayCall ? told : default, refusal).Encode(), deadline.Token).ConfigureAwait(false);
        return refusal is null;
    }

    // Returns why the connection ended.
    private async Task<string> ReceiveAsync()
    {
        PipeReader input = transport.Input;
        while (true)
        {
            ReadResult result;
            try
            {
                result = await input.ReadAsync().ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or SocketException or OperationCanceledException or InvalidOperationException)
            {
                // Kestrel wraps only a reset. A timeout of the keep-alive, as after a pulled plug, comes as a bare SocketException.
                return $"the connection broke: {e.Message}";
            }

            // Only small commands run on the loop of their socket. Other calls may be slow, and their loop receives gossip.
            if (CallerThread.Current is not null && (!carriesCommands || assembler.HasBegunLarge)) await Task.Yield();
            if (Volatile.Read(ref end) is { } reason) return reason;
            ReadOnlySequence<byte> rest = result.Buffer;
            string? fault = TakeRequests(ref rest, out bool isFull);
            NoteProgress(isFull, rest.Length);
            input.AdvanceTo(rest.Start, isFull ? rest.Start : rest.End);
            if (fault is not null)
            {
                options.Counters.BadFrame();
                if (complaints.IsNews(peer, fault)) options.Logger.CutOff(peer, fault);
                return fault;
            }

            if (isFull) await requests.RoomAsync().ConfigureAwait(false);
            else if (result.IsCompleted) return ClosedByPeer;
        }
    }

    private string? TakeRequests(ref ReadOnlySequence<byte> rest, out bool isFull)
    {
        isFull = false;
        while (!isFull)
        {
            switch (assembler.Read(ref rest, out ReceivedFrame frame, out string? fault))
            {
                case FrameRead.Incomplete: return null;
                case FrameRead.Bad: return fault;
            }

            FrameHead head = frame.Head;
            if (head.Type == FrameType.Cancel)
            {
                budget.Return(frame.HeldBytes);
                requests.Abandon(head.RequestId);
                continue;
            }

            bool isRequest = head.Type == FrameType.Request && head.RequestId > lastId;
            if (!isRequest)
            {
                budget.Return(frame.HeldBytes);
                return head.Type == FrameType.Request
                    ? "the peer sent a request twice or out of order"
                    : "the peer sent a frame of a type that a caller must not send";
            }

            if (!carriesCommands && head.Kind.StaysOnLoop())
            {
                carriesCommands = true;
                CommandsBegan?.Invoke();
            }

            lastId = head.RequestId;
            options.Counters.FrameReceived(FrameHead.Length + head.BodyLength);
            if (!Take(frame, out isFull)) return $"a {head.Kind} request failed on this node";
        }

        return null;
    }

    private bool Take(in ReceivedFrame frame, out bool isFull)
    {
        long now = options.Time.GetTimestamp();
        FrameHead head = frame.Head;
        TimeSpan patience = TimeSpan.FromMilliseconds(Math.Min(head.TimeoutMilliseconds, CallLimits.MaxTimeout.TotalMilliseconds));
        var request = new ServedRequest(this, head.RequestId, head.Kind, now + (long)(patience.TotalSeconds * options.Time.TimestampFrequency), frame.HeldBytes);
        Volatile.Write(ref lastRequest, now);
        isFull = !requests.Add(request);
        if (WhyNot(frame) is var (code, refusal))
        {
            options.Counters.RequestRefused();
            if (refusal != Stopping && complaints.IsNews(peer, refusal)) options.Logger.RefusedRequest(peer, refusal);
            byte[] words = [(byte)code, .. CallPreambleAnswer.Words(refusal)];
            if (requests.TryAnswer(request, words.Length)) answers!.Add(new OutgoingFrame(FrameType.Refusal, head.Kind, head.RequestId, words, IsForNoRoom: frame.IsDropped));
            return true;
        }

        options.Counters.RequestReceived(head.Kind);
        try
        {
            options.Handler.Handle(caller, head.Kind, frame.Body, request.Answer, request.Abandoned);
            return true;
        }
        catch (Exception e)
        {
            // The handler must not throw. If it does, the other connections and the port continue.
            options.Logger.HandlerFailed(e, head.Kind, peer);
            return false;
        }
    }

    // Checked for each request, because the identity of this node may have changed since the preamble.
    private (CallRefusal Code, string Words)? WhyNot(in ReceivedFrame frame)
    {
        ClusterIdentity own = options.Identity();
        if (own != told && own.MismatchWith(new ClusterIdentity(caller.Node, caller.Cluster, caller.ProcessNonce), told.Node) is { } mismatch)
        {
            answers!.Add(Goodbye); // the caller dials again and learns the new identity
            return (CallRefusal.Other, mismatch);
        }

        if (isStopping) return (CallRefusal.Other, Stopping);
        if (!frame.Head.Kind.IsGossip() && options.Handler.IsTooOld(caller)) return (CallRefusal.Other, FeatureLevels.TooOldPeer);
        long mostBytes = budget.LimitBytes - CallLimits.ReservedForSmallBytes(budget.LimitBytes);
        if (frame.IsDropped && frame.Head.BodyLength > mostBytes)
            return (CallRefusal.TooLarge, $"its memory allows calls of at most {mostBytes} bytes");

        if (frame.IsDropped) return (CallRefusal.Other, Overloaded);
        byte kind = (byte)frame.Head.Kind;
        return frame.Head.Kind.IsKnown() ? null : (CallRefusal.UnknownKind, $"this node does not know calls of kind {kind}");
    }

    private void NoteProgress(bool isFull, long rest)
    {
        bool hasBegun = !isFull && (assembler.BegunLength > 0 || rest > 0);
        Volatile.Write(ref begunLength, assembler.BegunLength);
        if (!hasBegun) Volatile.Write(ref begunAt, 0);
        else if (begunAt == 0 || begunAfter != lastId) Volatile.Write(ref begunAt, options.Time.GetTimestamp());
        begunAfter = lastId;
    }

    private async Task<string?> SendAsync(AnswerSender sender)
    {
        string? fault = await sender.RunAsync().ConfigureAwait(false);
        if (fault is not null) CutOff(fault, isFault: false);
        return fault;
    }

    private void CutOff(string reason, bool isFault)
    {
        if (!End(reason)) return;
        if (isFault && complaints.IsNews(peer, reason)) options.Logger.CutOff(peer, reason);
        transport.Input.CancelPendingRead();
        requests.Close(); // wakes the receiver if it waits for capacity
    }

    private bool End(string reason) => Interlocked.CompareExchange(ref end, reason, null) is null;
}
