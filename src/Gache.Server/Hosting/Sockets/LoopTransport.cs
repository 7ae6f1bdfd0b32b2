using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Gives Kestrel the connections of the API port on Linux, and shares them among the loops. See DESIGN.md, "Threads".</summary>
internal sealed class LoopTransport : IConnectionListenerFactory, IDisposable
{
    private const int Backlog = 512;

    /// <summary>More loops would only wait for the replica's step.</summary>
    private const int MaxLoops = 8;

    private readonly SocketLoop[] loops;
    private readonly PipeOptions pipes;
    private long accepted;

    /// <summary>Starts the loops.</summary>
    /// <param name="pool">The memory for bytes that wait to be sent. The transport disposes of it.</param>
    /// <param name="bufferBytes">The bytes that a connection buffers in each direction.</param>
    /// <exception cref="IOException">The process may open no more files.</exception>
    public LoopTransport(MemoryPool<byte> pool, int bufferBytes)
    {
        pipes = new(pool, PipeScheduler.Inline, PipeScheduler.Inline, bufferBytes, bufferBytes / 2, useSynchronizationContext: false);
        loops = [.. Enumerable.Range(0, Math.Min(Environment.ProcessorCount, MaxLoops)).Select(_ => new SocketLoop())];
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

    private LoopConnection Serve(Socket socket)
    {
        long number = Interlocked.Increment(ref accepted);
        SocketLoop first = loops[number % ((loops.Length + 1) / 2)]; // leaves half of the processors to the log and the peers
        var connection = new LoopConnection(
            number.ToString(CultureInfo.InvariantCulture), socket, first, loops[number % loops.Length], pipes);
        connection.Start();
        return connection;
    }
}
