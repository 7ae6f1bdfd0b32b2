using System.Diagnostics.CodeAnalysis;
using Gache.Cluster.Calls.Wire;
using Gache.Primitives;
using Gache.Replication.Requests;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Calls.Outbound;

/// <summary>The calls to one address that share a connection, in order. Dials when there are calls, and closes the connection after a long time without any.</summary>
internal sealed class Lane(
    string address, LaneKind kind, CallClientOptions options, CallDialler dialler, Action onBroken, CancellationToken stopped)
{
    private const int GatherCount = 256;
    private const string Stopping = "this node is stopping";

    private readonly Lock gate = new();
    private readonly LinkedList<PendingCall> waiting = [];
    private readonly Queue<(DialledConnection On, ulong Id)> cancelled = new();
    private readonly List<(DialledConnection Connection, FrameWriter Writer)> retired = []; // their calls may still be given up; only the runner uses this list
    private readonly DialPace pace = new(options.Time);
    private int pendingCalls;
    private long pendingBytes;
    private Task running = Task.CompletedTask;
    private TaskCompletionSource? bell;
    private int dials;
    private bool isRung;
    private bool isClosed;
    private volatile bool isSuspect;
    private volatile string why = "earlier calls are still being sent";

    /// <summary>Why calls cannot be sent now. A call that times out reports it.</summary>
    public string WhyWaiting => why;

    /// <summary>Completes when nothing runs any more.</summary>
    public Task Running
    {
        get
        {
            lock (gate) return running;
        }
    }

    /// <summary>Takes a call, or ends it as not sent. Returns false if the lane has been closed. The caller must then find another lane.</summary>
    public bool TryAdd(PendingCall call)
    {
        string? refusal;
        TaskCompletionSource? runner = null;
        lock (gate)
        {
            if (isClosed) return false;
            refusal = OverBound(call.BodyLength);
            pendingCalls++;
            pendingBytes += call.BodyLength;
            if (refusal is null)
            {
                call.Place = waiting.AddLast(call);
                if (call.Kind.IsGossip()) runner = TakeBell();
                else if (call.Kind.StaysOnLoop() && CallerThread.Current is { } caller) RingAfterPoll(caller);
                else Ring();
                if (running.IsCompleted) running = Task.Run(RunAsync, CancellationToken.None);
            }
        }

        if (refusal is null) call.StartTimer(options.Time);
        else EndUnsent([call], new CallResult(CallOutcome.NotSent, default, refusal, IsOverBound: true));
        runner?.TrySetResult(); // the runner sends on this thread: an idle node's gossip need not wake others
        return true;
    }

    /// <summary>Lets the next call dial a new connection. The calls under way keep the present one.</summary>
    public void Renew() => isSuspect = true;

    /// <summary>Removes a call that timed out before it was sent.</summary>
    public void Withdraw(PendingCall call)
    {
        lock (gate)
        {
            if (call.Place is not { } place) return;
            waiting.Remove(place);
            call.Place = null;
        }
    }

    /// <summary>Tells the receiver that nobody waits for the answer to a sent call any more. Does so only for calls that end with their caller, because
    /// others are answered soon anyway.</summary>
    public void Cancel(PendingCall call, DialledConnection on)
    {
        if (!call.Kind.EndsWithCaller()) return;
        bool isBehind;
        lock (gate)
        {
            isBehind = cancelled.Count >= (kind == LaneKind.Blocked ? CallLimits.MaxBlockedCalls : CallLimits.MaxPendingCalls);
            if (!isBehind) cancelled.Enqueue((on, call.Id));
            Ring();
            if (running.IsCompleted && !isClosed) running = Task.Run(RunAsync, CancellationToken.None); // the call may be on a retired connection, for which no runner waits
        }

        if (isBehind) on.End("the peer stopped reading, and many calls were cancelled meanwhile");
    }

    /// <summary>Notes that a call ended. Called once for each call that was added.</summary>
    public void Ended(PendingCall call, CallOutcome outcome)
    {
        options.Counters.CallEnded(call.Kind, outcome);
        lock (gate)
        {
            pendingCalls--;
            pendingBytes -= call.BodyLength;
        }
    }

    /// <summary>Logs that the caller's code at the end of a call threw an exception.</summary>
    public void EndFailed(Exception failure, CallKind kind) => options.Logger.EndFailed(failure, kind);

    /// <summary>Closes the lane if it has neither calls nor a connection.</summary>
    public bool TryCloseIdle()
    {
        lock (gate)
        {
            if (!running.IsCompleted || pendingCalls > 0) return false;
            return isClosed = true;
        }
    }

    /// <summary>Closes the lane. Calls that wait end as not sent.</summary>
    public void Close()
    {
        lock (gate) isClosed = true;
        EndUnsent(TakeWaiting(_ => true), new CallResult(CallOutcome.NotSent, default, Stopping));
        Wake();
    }

    private string? OverBound(int bodyLength)
    {
        (int maxCalls, long maxBytes) = kind switch
        {
            LaneKind.Bulk or LaneKind.Commands => (CallLimits.MaxPendingCalls, CallLimits.MaxPendingBulkBytes),
            LaneKind.Waiting => (CallLimits.MaxWaitingCalls, CallLimits.MaxPendingControlBytes),
            LaneKind.Blocked => (CallLimits.MaxBlockedCalls, CallLimits.MaxPendingBlockedBytes),
            LaneKind.Long => (CallLimits.MaxWaitingCalls, CallLimits.MaxBytesOfAllConnections),
            _ => (CallLimits.MaxPendingCalls, CallLimits.MaxPendingControlBytes),
        };
        if (pendingCalls >= maxCalls) return $"{pendingCalls} calls to {address} are already pending";
        return pendingCalls > 0 && pendingBytes + bodyLength > maxBytes
            ? $"{pendingBytes} bytes of calls to {address} are already pending"
            : null;
    }

    private async Task RunAsync()
    {
        DialledConnection? connection = null;
        FrameWriter? writer = null;
        while (true)
        {
            if (connection is { IsUsable: true } && connection.Told != options.Identity()) connection.Retire(); // this node belongs to a cluster now
            if (options.Keys is { } keys && connection is { IsUsable: true } && keys.IsOutdated(connection.Pair, connection.Since, connection.CarriedBytes)) connection.Retire(); // another takes its place
            if (isSuspect) connection?.Retire();
            if (connection is not { IsUsable: true })
            {
                if (connection?.HasAnswered == true) pace.Succeeded();
                if (connection is not null && kind != LaneKind.Control) retired.Add((connection, writer!));
                connection = null;
                await WriteCancelledAsync(null, null).ConfigureAwait(false);
                if (TryRest(out bool hasCalls)) return;
                if (!hasCalls) continue; // another call was given up meanwhile
                connection = await DialAsync().ConfigureAwait(false);
                if (connection is null) continue;
                writer = new FrameWriter(connection.Output, options.Time);
            }

            if (await SendWaitingAsync(connection, writer!).ConfigureAwait(false))
            {
                if (CallerThread.Current is not null && waiting.Count > 0) await Task.Yield(); // others' calls must not hold a socket loop
                continue;
            }

            bool isIdle = !await RungAsync(connection.IsOneOfMany ? CallTimes.IdleOfMany : CallTimes.Idle).ConfigureAwait(false);
            // A connection with waiting calls may still have to say that one was given up.
            if (isIdle && !(kind >= LaneKind.Waiting && connection.HasCalls)) connection.Retire();
        }
    }

    private async Task<DialledConnection?> DialAsync()
    {
        await pace.WaitAsync(stopped).ConfigureAwait(false);
        isSuspect = false;
        NodeId expected = FirstExpected();
        why = "the peer is not connected yet";
        CallDialled dialled = await dialler.DialAsync(address, options.Identity(), expected, dials++, stopped).ConfigureAwait(false);
        if (dialled.Connection is { } connection)
        {
            why = "the receiver is not reading the earlier calls";
            connection.OnBroken = onBroken;
            _ = ReceiveAsync(connection);
            return connection;
        }

        why = dialled.Fault;
        if (!stopped.IsCancellationRequested && pace.LevelOf(dialled.Fault) is var level and not LogLevel.None) options.Logger.DialFailed(level, address, dialled.Fault);
        CallOutcome outcome = dialled.IsRefused ? CallOutcome.Refused : CallOutcome.NotSent;

        // Another node than expected is at the address. Only calls that expected the same node end here. The others are tried again.
        bool isOtherNode = dialled.IsRefused && !expected.IsNone && !dialled.Met.Node.IsNone && dialled.Met.Node != expected;
        EndUnsent(TakeWaiting(call => !isOtherNode || call.ExpectedReceiver == expected), new CallResult(outcome, default, dialled.Fault) { Cluster = dialled.Met.Cluster });
        return null;
    }

    // Owns the receiving side of the connection. When that side ends, the runner must look again.
    private async Task ReceiveAsync(DialledConnection connection)
    {
        options.Counters.DialledCountChanged(1);
        using CancellationTokenRegistration stopping = stopped.UnsafeRegister(static c => ((DialledConnection)c!).End("this node stopped"), connection);
        (string reason, int calls) = await connection.ReceiveAsync().ConfigureAwait(false);
        options.Counters.DialledCountChanged(-1);
        if (calls > 0 && pace.IsNews(reason) && !stopped.IsCancellationRequested) options.Logger.ConnectionLost(connection.Met.Node, address, calls, reason);
        Wake();
    }

    // Returns false if there is nothing to send.
    private async Task<bool> SendWaitingAsync(DialledConnection connection, FrameWriter writer)
    {
        bool hasCancelled = await WriteCancelledAsync(connection, writer).ConfigureAwait(false); // first, because they free places at the receiver
        List<PendingCall> taken = Gather();
        if (CallerThread.Current is not null && taken is [.., { BodyLength: > CallLimits.SmallBodyBytes }]) await Task.Yield();
        for (int i = 0; i < taken.Count; i++)
        {
            PendingCall call = taken[i];
            if (!call.ExpectedReceiver.IsNone && call.ExpectedReceiver != connection.Met.Node)
            {
                EndUnsent([call], new CallResult(CallOutcome.Refused, default, $"{address} belongs to node {connection.Met.Node}, not to node {call.ExpectedReceiver}"));
                continue;
            }

            ulong id = connection.TryBegin(call);
            if (id == 0)
            {
                if (connection.IsUsable) continue; // the call timed out
                PutBack(taken[i..]);
                return true;
            }

            options.Counters.CallSent(call.Kind);
            if (!call.Kind.IsGossip()) connection.Drops?.Sent(); // an idle node must not wake up for the watch
            var head = new FrameHead(FrameType.Request, call.Kind, id, (uint)call.Timeout.TotalMilliseconds, call.BodyLength, 0);
            if (!await writer.WriteAsync(head, call.Body, call.BodySum).ConfigureAwait(false)) break;
            options.Counters.FrameWritten(FrameHead.Length + call.BodyLength);
            connection.Carried(call.BodyLength);
        }

        if (taken.Count > 0 || hasCancelled) await writer.FlushAsync().ConfigureAwait(false);
        if (writer.Fault is { } fault)
        {
            // Not on this thread: it may be gossip's, and the end of a connection runs code of other callers.
            await Task.Run(() => connection.End(fault), CancellationToken.None).ConfigureAwait(false);
            PutBack(taken);
        }

        return taken.Count > 0 || hasCancelled;
    }

    private async Task<bool> WriteCancelledAsync(DialledConnection? connection, FrameWriter? writer)
    {
        bool hasWritten = false;
        retired.RemoveAll(one => !one.Connection.HasCalls);
        while (TakeCancelled(out DialledConnection? on, out ulong id))
        {
            FrameWriter? to = on == connection ? writer : retired.Find(one => one.Connection == on).Writer;
            if (to is null) continue; // the connection has ended, which tells the receiver too
            var head = new FrameHead(FrameType.Cancel, CallKind.ForwardWait, id, 0, 0, 0);
            bool isWritten = await to.WriteAsync(head, default, FrameHead.SumOf([])).ConfigureAwait(false);
            if (isWritten) options.Counters.FrameWritten(FrameHead.Length);
            if (on == connection)
            {
                if (!isWritten) break;
                hasWritten = true;
            }
            else if (!isWritten || !await to.FlushAsync().ConfigureAwait(false))
            {
                on.End(to.Fault!); // this tells the receiver too
            }
        }

        return hasWritten;
    }

    private bool TakeCancelled([NotNullWhen(true)] out DialledConnection? on, out ulong id)
    {
        lock (gate)
        {
            bool isThere = cancelled.TryDequeue(out (DialledConnection On, ulong Id) next);
            (on, id) = next;
            return isThere;
        }
    }

    private List<PendingCall> Gather()
    {
        var taken = new List<PendingCall>();
        long bytes = 0;
        lock (gate)
        {
            while (waiting.First is { } first && taken.Count < GatherCount && bytes < CallLimits.SmallBodyBytes)
            {
                waiting.RemoveFirst();
                first.Value.Place = null;
                taken.Add(first.Value);
                bytes += first.Value.BodyLength;
            }
        }

        return taken;
    }

    // Puts back only calls that are unsent and have not ended. The state of a call says which.
    private void PutBack(List<PendingCall> calls)
    {
        lock (gate)
        {
            for (int i = calls.Count - 1; i >= 0 && !isClosed; i--)
            {
                if (calls[i].IsUnsent) calls[i].Place = waiting.AddFirst(calls[i]);
            }

            if (!isClosed) return;
        }

        EndUnsent(calls, new CallResult(CallOutcome.NotSent, default, Stopping));
    }

    private NodeId FirstExpected()
    {
        lock (gate) return waiting.First?.Value.ExpectedReceiver ?? default;
    }

    private List<PendingCall> TakeWaiting(Predicate<PendingCall> which)
    {
        var taken = new List<PendingCall>();
        lock (gate)
        {
            for (LinkedListNode<PendingCall>? node = waiting.First; node is not null;)
            {
                LinkedListNode<PendingCall>? next = node.Next;
                if (which(node.Value))
                {
                    waiting.Remove(node);
                    node.Value.Place = null;
                    taken.Add(node.Value);
                }

                node = next;
            }
        }

        return taken;
    }

    // Not on the caller's thread: the code that follows may call again.
    private static void EndUnsent(List<PendingCall> calls, CallResult result)
    {
        foreach (PendingCall call in calls) ThreadPool.UnsafeQueueUserWorkItem(static end => end.call.TryEndUnsent(end.result), (call, result), preferLocal: false);
    }

    // Returns true if there is nothing to do and no connection. The next call then starts a new runner.
    private bool TryRest(out bool hasCalls)
    {
        lock (gate)
        {
            hasCalls = waiting.Count > 0;
            if (hasCalls || cancelled.Count > 0) return false;
            running = Task.CompletedTask;
            return true;
        }
    }

    private void Wake()
    {
        lock (gate) Ring();
    }

    private void Ring()
    {
        if (TakeBell() is { } runner) ThreadPool.UnsafeQueueUserWorkItem(static waiting => waiting.TrySetResult(), runner, preferLocal: false);
    }

    /// <summary>Lets a socket loop send when it has read all its sockets. The calls then share a packet, and wake no thread.</summary>
    private void RingAfterPoll(CallerThread caller)
    {
        if (waiting.Count > 1) return; // the first waiting call has seen to that
        caller.Defer(() =>
        {
            TaskCompletionSource? runner;
            lock (gate) runner = TakeBell();
            runner?.TrySetResult();
        });
    }

    // Returns the runner if it waits. The thread that completes it continues the runner's work.
    private TaskCompletionSource? TakeBell()
    {
        isRung = true;
        (TaskCompletionSource? runner, bell) = (bell, null);
        return runner;
    }

    // Returns false if nothing happened for so long that the connection is not worth keeping.
    private async ValueTask<bool> RungAsync(TimeSpan patience)
    {
        Task rung;
        lock (gate)
        {
            if (isRung)
            {
                isRung = false;
                return true;
            }

            bell = new TaskCompletionSource();
            rung = bell.Task;
        }

        long began = options.Time.GetTimestamp();
        try
        {
            await rung.WaitAsync(patience, options.Time).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return false;
        }

        // After a pause of this process, the other end may have closed the connection that would be used next.
        return options.Time.GetElapsedTime(began) < patience;
    }
}
