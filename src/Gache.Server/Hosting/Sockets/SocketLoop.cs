using System.Collections.Concurrent;
using Gache.Replication.Requests;

namespace Gache.Server.Hosting.Sockets;

/// <summary>A thread that serves sockets. It receives their requests, and gives the answers that the replica hands back to it.</summary>
internal sealed class SocketLoop : CallerThread, IDisposable
{
    /// <summary>After this many answers the loop polls its sockets again.</summary>
    private const int AnswersInARow = 1_024;

    private readonly Epoll epoll = new();
    private readonly ConcurrentDictionary<int, LoopConnection> connections = new(); // by the number of their file
    private readonly Lock gate = new(); // nobody wakes a loop that has closed its files
    private bool isStopping;
    private bool hasEnded;

    /// <summary>Starts the thread.</summary>
    /// <exception cref="IOException">The process may open no more files.</exception>
    public SocketLoop() => new Thread(Run) { Name = "gache sockets", IsBackground = true }.UnsafeStart();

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
            if (hasEnded) ThreadPool.UnsafeQueueUserWorkItem(static loop => loop.GiveAnswers(int.MaxValue), this, preferLocal: false);
            else epoll.Wake();
        }
    }

    private void Run()
    {
        Current = this;
        while (!Volatile.Read(ref isStopping))
        {
            int count = epoll.Wait(mayBlock: !HasAnswers);
            for (int i = 0; i < count; i++)
            {
                // An event of a closed socket may reach the next one with its number. That costs it one try.
                (int file, SocketEvents events) = epoll[i];
                if (connections.TryGetValue(file, out LoopConnection? connection)) connection.Handle(events);
            }

            GiveAnswers(AnswersInARow);
        }

        Current = null;
        lock (gate) hasEnded = true;
        epoll.Dispose();
        GiveAnswers(int.MaxValue);
    }
}
