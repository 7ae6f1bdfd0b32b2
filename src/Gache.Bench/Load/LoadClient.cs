using System.Net.Sockets;
using Gache.Bench.Keys;
using Gache.Bench.Wire;

namespace Gache.Bench.Load;

/// <summary>A client that sends one request at a time. It has its own connection to each server that it was sent to.</summary>
/// <remarks>
/// A loop over steps, not a task. The thread that completes a step (a socket's, or the run's when a request is due) runs the next steps until one is pending.
/// So a request needs no state machine, no thread change and no garbage. The load shares the server's processors, so no general HTTP client is used:
/// a request costs about 10 us of CPU with every byte verified, as much as with wrk, which verifies nothing. An answer that a general client would forgive
/// counts as wrong.
/// </remarks>
internal sealed class LoadClient : IDisposable
{
    /// <summary>The maximum number of redirects of one request. A cluster whose nodes disagree may send it back and forth.</summary>
    public const int MaxRedirects = 5;

    private const int LeastReceive = 4 << 10;
    private const int MostReceive = 64 << 10;

    private readonly LoadRun run;
    private readonly IKeySource keys;
    private readonly Random dice;
    private readonly byte[] request;
    private readonly int receiveBytes;
    private readonly EventHandler<SocketAsyncEventArgs> whenCompleted;
    private Connection?[] connections = new Connection?[1];
    private Connection? current;
    private Step step = Step.Open;
    private Endpoint to;
    private int home;
    private Ask ask;
    private long due;
    private long waitingSince;
    private int sent;
    private int requestLength;
    private int redirects;
    private bool hasRequest;

    /// <param name="run">The run that the client belongs to.</param>
    /// <param name="number">The number of the client, from 0. It spreads the clients over the addresses.</param>
    /// <param name="keys">The source of its keys.</param>
    /// <param name="seed">The seed of its random numbers.</param>
    public LoadClient(LoadRun run, int number, IKeySource keys, int seed)
    {
        this.run = run;
        this.keys = keys;
        dice = new Random(seed);
        home = number % run.Owners.Given;
        to = run.Owners[home];
        int bytes = run.Plan.Wire.MaxRequestBytes;
        request = GC.AllocateUninitializedArray<byte>(bytes, pinned: true);
        receiveBytes = Math.Clamp(bytes, LeastReceive, MostReceive);
        whenCompleted = (_, _) => Drive();
    }

    private enum Step
    {
        Open,
        Opened,
        Next,
        Send,
        Sent,
        Receive,
        Received,
    }

    /// <summary>When the client began to wait for a server, in ticks of the stopwatch, or 0 if it is not waiting.</summary>
    public long WaitingSince => Volatile.Read(ref waitingSince);

    /// <summary>Runs steps until one is pending or there is nothing to do.</summary>
    /// <param name="dueAt">When the next request became due. Only for a client that waited for one.</param>
    public void Drive(long? dueAt = null)
    {
        try
        {
            if (dueAt is { } when && !Prepare(when)) return;
            while (Advance())
            {
            }
        }
        catch (Exception fault)
        {
            run.Break(fault); // on a thread of the runtime, the exception would end the process, and all measurements would be lost
        }
    }

    /// <summary>Aborts the pending step with an error, because the server has taken too long.</summary>
    public void Abort() => Volatile.Read(ref current)?.Abort();

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (Connection? connection in connections) connection?.Dispose();
    }

    /// <summary>Runs one step.</summary>
    /// <returns>True to continue at once.</returns>
    private bool Advance()
    {
        switch (step)
        {
            case Step.Open: return Open();
            case Step.Opened: return Opened();
            case Step.Next: return run.TryBegin(this, out long when) && Prepare(when);
            case Step.Send:
                step = Step.Sent; // set before the send: another thread may continue at once
                return !current!.Send(request, sent, requestLength - sent);
            case Step.Sent: return Sent();
            case Step.Receive:
                step = Step.Received;
                return !current!.Receive();
            default: return Received();
        }
    }

    private bool Prepare(long when)
    {
        if (!keys.TryNext(out int key))
        {
            run.Finished();
            return false;
        }

        double ratio = run.Plan.Part.ReadRatio;
        bool isRead = ratio >= 1 || (ratio > 0 && dice.NextDouble() < ratio);
        ask = new Ask(isRead, key, run.Plan.Acknowledged.Has(key));
        due = when;
        redirects = 0;
        hasRequest = true;
        to = (run.Owners.KnowsAny ? run.Owners.Of(run.Plan.Wire.SlotOf(key)) : null) ?? run.Owners[home];
        return Encode();
    }

    private bool Encode()
    {
        requestLength = run.Plan.Wire.Encode(request, ask, to);
        step = Step.Open;
        return true;
    }

    private bool Open()
    {
        if (to.Number >= connections.Length) Array.Resize(ref connections, to.Number + 1);
        Connection connection = connections[to.Number] ??= new Connection(to, run.Plan.Wire.CreateReader(), receiveBytes, whenCompleted);
        Volatile.Write(ref current, connection);
        Volatile.Write(ref waitingSince, run.Now());
        step = Step.Opened;
        return connection.IsOpen || !connection.Connect();
    }

    private bool Opened()
    {
        if (!current!.IsOpen)
        {
            if (current.SendError != SocketError.Success) return Unanswered(current.SendError);
            current.IsOpen = true;
        }

        if (!hasRequest)
        {
            // This is the first connection, opened before anything is measured.
            Volatile.Write(ref waitingSince, 0);
            step = Step.Next;
            return true;
        }

        current.Reader.Begin(ask);
        sent = 0;
        step = Step.Send;
        return true;
    }

    private bool Sent()
    {
        if (current!.SendError != SocketError.Success) return Unanswered(current.SendError);
        sent += current.Sent;
        step = sent < requestLength ? Step.Send : Step.Receive;
        return true;
    }

    private bool Received()
    {
        if (current!.ReceiveError != SocketError.Success) return Unanswered(current.ReceiveError);
        if (!current.Reader.Take(current.Received))
        {
            step = Step.Receive;
            return true;
        }

        return Answered();
    }

    private bool Answered()
    {
        long began = waitingSince;
        Volatile.Write(ref waitingSince, 0);
        IAnswerReader answer = current!.Reader;
        Verdict verdict = answer.Verdict;
        if (verdict == Verdict.Redirected)
        {
            Endpoint? owner = ++redirects <= MaxRedirects ? run.Owners.Learn(run.Plan.Wire.SlotOf(ask.Key), answer.Owner!) : null;
            if (owner is not null)
            {
                run.CountRedirect(due);
                to = owner;
                if (answer.IsLast) Close();
                return Encode();
            }

            verdict = Verdict.Wrong;
        }

        if (verdict == Verdict.Right && !ask.IsRead) run.Plan.Acknowledged.Add(ask.Key);
        else if (verdict is not (Verdict.Right or Verdict.Missing) && !ask.IsRead) keys.Failed(ask.Key);
        run.Count(verdict, ask, due, began, redirects > MaxRedirects ? "too many redirects" : null, answer);
        hasRequest = false;
        if (answer.IsLast) Close();
        step = Step.Next;
        if (verdict != Verdict.Refused) return true;
        run.Rest(this, answer.RetryAfter);
        return false;
    }

    private bool Unanswered(SocketError error)
    {
        Volatile.Write(ref waitingSince, 0);
        run.Owners.Forget(current!.Endpoint);
        Close();
        if (hasRequest)
        {
            if (!ask.IsRead) keys.Failed(ask.Key);
            run.CountUnanswered(due, ask, to, error);
            hasRequest = false;
        }

        home = (home + 1) % run.Owners.Given; // another server may still be alive
        step = Step.Next;
        run.Rest(this);
        return false;
    }

    private void Close()
    {
        connections[current!.Endpoint.Number] = null;
        current.Dispose();
        Volatile.Write(ref current, null);
    }
}
