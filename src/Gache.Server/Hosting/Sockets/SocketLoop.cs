using System.Collections.Concurrent;
using Gache.Replication.Requests;

namespace Gache.Server.Hosting.Sockets;

/// <summary>A thread that serves sockets. It receives their requests, and gives the answers that the replica hands back to it.</summary>
internal sealed class SocketLoop : CallerThread, IDisposable
{
    /// <summary>After this many answers the loop polls its sockets again.</summary>
    private const int AnswersInARow = 1_024;

    /// <summary>Before deferred work the loop polls at most this often, while it finds events. Their writes share the next sync.</summary>
    private const int PollsBeforeWork = 4;

    private readonly Epoll epoll = new();
    private readonly ConcurrentDictionary<int, LoopConnection> connections = new(); // by the number of their file
    private readonly Lock gate = new(); // nobody wakes a loop that has closed its files
    private long works; // the number of deferred works that have begun
    private long running; // the number of the one that the loop's thread is in; 0 for none
    private long seenRunning;
    private bool isStopping;
    private bool hasEnded;

    /// <summary>Starts the thread.</summary>
    /// <exception cref="IOException">The process may open no more files.</exception>
    public SocketLoop() => StartThread();

    /// <summary>Reports the events of a socket to its connection, until <see cref="Remove"/>.</summary>
    /// <exception cref="IOException">The system allows no more.</exception>
    public void Add(int file, LoopConnection connection)
    {
        connections[file] = connection; // first, because an event may come at once
        epoll.Add(file, SocketEvents.Readable | SocketEvents.Writable | SocketEvents.Ended);
    }

    /// <summary>Forgets a connection. Call this before its socket is closed, because the next socket gets the same number.</summary>
    public void Remove(int file) => connections.TryRemove(file, out _);

    /// <summary>Passes an open socket on. The other loop reports its present state first, so no event is lost.</summary>
    /// <exception cref="IOException">The system allows no more.</exception>
    public void HandOver(int file, LoopConnection connection, SocketLoop to)
    {
        to.Add(file, connection);
        epoll.Remove(file);
        Remove(file);
    }

    /// <inheritdoc/>
    public override void ReplaceIfStuck()
    {
        long work = Volatile.Read(ref running);
        if (work != 0 && Interlocked.Exchange(ref seenRunning, work) == work && TryEnd(work)) StartThread();
    }

    /// <summary>Ends the thread. It does not wait for that, because the caller may be running on it.</summary>
    public void Dispose()
    {
        Volatile.Write(ref isStopping, true);
        Wake();
    }

    /// <inheritdoc/>
    protected override void Wake()
    {
        lock (gate)
        {
            if (hasEnded) ThreadPool.UnsafeQueueUserWorkItem(static loop => loop.DoTheRest(), this, preferLocal: false);
            else epoll.Wake();
        }
    }

    private void StartThread() => new Thread(Run) { Name = "gache sockets", IsBackground = true }.UnsafeStart();

    private void Run()
    {
        Current = this;
        while (!Volatile.Read(ref isStopping))
        {
            bool hasEvents = Poll(mayBlock: !HasAnswers && !HasDeferred);
            for (int polls = 1; hasEvents && HasDeferred && polls < PollsBeforeWork; polls++) hasEvents = Poll(mayBlock: false);
            GiveAnswers(AnswersInARow);
            if (TakeDeferred() is not { } work) continue;
            long number = ++works;
            Volatile.Write(ref running, number);
            work();
            if (TryEnd(number)) continue;
            Wake(); // another thread runs the loop now, and has not heard of the work that this one has deferred
            return;
        }

        Current = null;
        lock (gate) hasEnded = true;
        epoll.Dispose();
        DoTheRest();
    }

    /// <summary>Handles the events of the sockets. Returns false if there were none.</summary>
    private bool Poll(bool mayBlock)
    {
        int count = epoll.Wait(mayBlock);
        for (int i = 0; i < count; i++)
        {
            // An event of a closed socket may reach the next one with its number. That costs it one try.
            (int file, SocketEvents events) = epoll[i];
            if (connections.TryGetValue(file, out LoopConnection? connection)) connection.Handle(events);
        }

        return count > 0;
    }

    /// <summary>Returns true for only one caller, which must then see to it that the loop goes on.</summary>
    private bool TryEnd(long work) => Interlocked.CompareExchange(ref running, 0, work) == work;

    private void DoTheRest()
    {
        GiveAnswers(int.MaxValue);
        while (TakeDeferred() is { } work) work();
    }
}
