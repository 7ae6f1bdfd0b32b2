using System.Collections.Concurrent;
using Gache.Log;
using Gache.Primitives;
using Gache.Replication.Requests;
using Gache.Replication.Transport;

namespace Gache.Replication;

/// <summary>The work that other threads queue for the step, and the hints that it publishes for them. Any thread may use it.</summary>
/// <param name="guard">Starts the step.</param>
internal sealed class StepInputs(StepGuard guard)
{
    private int ticks;
    private volatile bool holdsWrites;
    private volatile bool holdsReads;
    private long quickFromTick;
    private bool isSignalDeferred; // a socket loop starts a step for the queued reads and waits when it has polled its sockets

    /// <summary>Starts the step.</summary>
    public StepGuard Guard => guard;

    /// <summary>The reads and writes of clients.</summary>
    public OperationQueue Operations { get; } = new();

    /// <summary>The messages of peers.</summary>
    public ConcurrentQueue<(PeerMessage Message, NodeId From, ulong Order)> Arrivals { get; } = new();

    /// <summary>The writes to the log that have completed.</summary>
    public ConcurrentQueue<Durable> Durables { get; } = new();

    /// <summary>The actions that <see cref="Post"/> has queued.</summary>
    public ConcurrentQueue<Action> Events { get; } = new();

    /// <summary>Actions that run at the end of a step. They get false if they must not read the store.</summary>
    public ConcurrentQueue<Action<bool>> Inspections { get; } = new();

    /// <summary>True while a sync runs, or writes gather. Its end takes the queued writes, so a new one need not signal.</summary>
    public bool HoldsWrites
    {
        get => holdsWrites;
        set => holdsWrites = value;
    }

    /// <summary>True while a read round runs, or gathers. Its end or a tick takes the queued reads, so a new one need not signal.</summary>
    public bool HoldsReads
    {
        get => holdsReads;
        set => holdsReads = value;
    }

    /// <summary>Steps had slices of searches, indexes or reads to do until shortly before this tick.</summary>
    public long QuickFromTick
    {
        get => Volatile.Read(ref quickFromTick);
        set => Volatile.Write(ref quickFromTick, value);
    }

    /// <summary>Records that ticks have passed. The caller must signal.</summary>
    public void AddTicks(int passed) => Interlocked.Add(ref ticks, passed);

    /// <summary>Returns the ticks that have passed since the last call.</summary>
    public int TakeTicks() => Interlocked.Exchange(ref ticks, 0);

    /// <summary>Runs an action in the step.</summary>
    public void Post(Action action)
    {
        Events.Enqueue(action);
        guard.Signal();
    }

    /// <summary>Runs an action in the step. A socket loop starts one step for all such actions of a poll.</summary>
    public void PostAfterPoll(Action action)
    {
        Events.Enqueue(action);
        SignalAfterPoll();
    }

    /// <summary>Starts a step. A socket loop does so when it has polled its sockets.</summary>
    public void SignalAfterPoll()
    {
        if (CallerThread.Current is not { } caller) guard.Signal();
        else if (!Interlocked.Exchange(ref isSignalDeferred, true)) caller.Defer(SignalDeferred);
    }

    private void SignalDeferred()
    {
        Interlocked.Exchange(ref isSignalDeferred, false);
        guard.Signal();
    }
}
