using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Gives Kestrel the connections of a port on Linux, and shares them among the loops. See DESIGN.md, "Threads".</summary>
internal sealed class LoopTransport : IConnectionListenerFactory, IDisposable
{
    private const int Backlog = 512;

    /// <summary>More loops would only wait for the replica's step.</summary>
    private const int MaxLoops = 8;

    private readonly SocketLoop[] loops;
    private readonly LoopTransport? clients;
    private readonly PipeOptions pipes;
    private long accepted;

    /// <summary>Starts the loops.</summary>
    /// <param name="pool">The memory for bytes that wait to be sent. The transport disposes of it.</param>
    /// <param name="bufferBytes">The bytes that a connection buffers in each direction.</param>
    /// <param name="clients">
    /// The transport of the API port, if this one serves other nodes. This one then has a single loop.
    /// <see cref="LoopConnection.Spread"/> moves a connection from there to a loop of the Redis clients.
    /// </param>
    /// <exception cref="IOException">The process may open no more files.</exception>
    public LoopTransport(MemoryPool<byte> pool, int bufferBytes, LoopTransport? clients = null)
    {
        this.clients = clients;
        pipes = new(pool, PipeScheduler.Inline, PipeScheduler.Inline, bufferBytes, bufferBytes / 2, useSynchronizationContext: false);
        int count = clients is null ? Math.Min(Environment.ProcessorCount, MaxLoops) : 1;
        loops = [.. Enumerable.Range(0, count).Select(_ => new SocketLoop())];
    }

    /// <summary>The Unix socket among the endpoints; null if there is none.</summary>
    public UnixSocketFile? UnixSocket { get; init; }

    /// <inheritdoc/>
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        try
        {
            Socket socket = UnixSocket?.Bind(endpoint) ?? SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            if (socket.AddressFamily != AddressFamily.Unix)
            {
                socket.NoDelay = true; // accepted sockets inherit these options, which saves each of them five system calls
                Keepalive.Set(socket, Keepalive.ManyProbes);
            }

            socket.Listen(Backlog);
            return new(new LoopListener(socket, loops[0], Serve));
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException(e.Message, e);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (SocketLoop loop in loops) loop.Dispose();
        pipes.Pool.Dispose();
    }

    /// <summary>Serves a connected socket that does not block. The connection closes it.</summary>
    public LoopConnection Serve(Socket socket)
    {
        long number = Interlocked.Increment(ref accepted);
        SocketLoop spread = clients?.FirstLoopOf(number) ?? loops[number % loops.Length];
        var connection = new LoopConnection(number.ToString(CultureInfo.InvariantCulture), socket, FirstLoopOf(number), spread, pipes);
        connection.Start();
        return connection;
    }

    /// <summary>Connects a new socket, and lets a loop of the Redis clients serve it. The stream closes the socket.</summary>
    /// <remarks>An asynchronous connect of .NET would add the socket to .NET's own poller. Each packet would then wake that, too.</remarks>
    /// <exception cref="SocketException">The connection was not made.</exception>
    public async Task<Stream> ConnectAsync(Socket socket, IPEndPoint peer, CancellationToken cancel)
    {
        socket.Blocking = false;
        try
        {
            socket.Connect(peer);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
        {
            await PendingConnect.WaitAsync(socket, loops[0], cancel).ConfigureAwait(false);
        }

        LoopConnection connection = Serve(socket);
        LoopConnection.Spread(connection);
        return new LoopStream(connection);
    }

    /// <summary>Returns the loop on which a connection begins. Half of the processors are left to the log and the peers.</summary>
    private SocketLoop FirstLoopOf(long number) => loops[number % ((loops.Length + 1) / 2)];
}
