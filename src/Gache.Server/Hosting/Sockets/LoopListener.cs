using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Accepts connections on the thread of a loop. A busy loop so takes several at once, and no thread is woken for each.</summary>
internal sealed class LoopListener : IConnectionListener, ILoopSocket
{
    /// <summary>After this many connections, continue on the thread pool, so that new clients cannot hold the loop.</summary>
    private const int AcceptsInARow = 64;

    private readonly SocketSignal readable = new();
    private readonly Socket listening;
    private readonly SocketLoop loop;
    private readonly Func<Socket, ConnectionContext> serve;
    private int accepts; // since the last wait
    private bool isClosed;

    /// <summary>Begins to watch a socket.</summary>
    /// <param name="listening">The socket. The listener closes it.</param>
    /// <param name="loop">Reports its events.</param>
    /// <param name="serve">Makes the connection of an accepted socket, which does not block.</param>
    /// <exception cref="IOException">The system allows no more.</exception>
    public LoopListener(Socket listening, SocketLoop loop, Func<Socket, ConnectionContext> serve)
    {
        (this.listening, this.loop, this.serve, EndPoint) = (listening, loop, serve, listening.LocalEndPoint!);
        listening.Blocking = false; // .NET passes this on to accepted sockets
        loop.Add((int)listening.Handle, this);
    }

    /// <inheritdoc/>
    public EndPoint EndPoint { get; }

    /// <inheritdoc/>
    public void Handle(SocketEvents events) => readable.Signal();

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        using CancellationTokenRegistration cancelling = cancellationToken.Register(readable.Signal);
        while (!Volatile.Read(ref isClosed))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (++accepts % AcceptsInARow == 0) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            Socket? socket = null;
            try
            {
                // Accept throws if no client waits, and that costs far more than a poll.
                if (listening.Poll(0, SelectMode.SelectRead)) return serve(socket = listening.Accept());
                accepts = 0;
                await readable;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                socket?.Dispose(); // the client has left already, or the port was closed
            }
        }

        return null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref isClosed, true)) return default;
        loop.Remove((int)listening.Handle);
        listening.Dispose();
        readable.Signal();
        return default;
    }
}
