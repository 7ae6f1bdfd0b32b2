using System.Buffers;
using System.Collections.Concurrent;
using System.Net.Sockets;
using Gache.Cluster.Calls;
using Gache.Server.Hosting;
using Gache.Server.Hosting.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Gache.Server.ClusterPort;

/// <summary>Serves the connections on which other nodes make calls, up to a limit: those of the cluster port, and those that the raft port hands over.</summary>
/// <param name="log">Where to log.</param>
/// <param name="clients">The loops of the API port; null to use the sockets of .NET.</param>
internal sealed partial class ClusterConnections(ILogger log, LoopTransport? clients = null) : IAsyncDisposable
{
    /// <summary>The most open connections. Further ones are closed at once (P10).</summary>
    public const int Most = 1_024;

    /// <summary>How many bytes are read ahead from a connection whose requests are not handled yet.</summary>
    public const int ReadAheadBytes = 128 * 1024;

    private readonly SocketConnectionContextFactory sockets = new(new SocketConnectionFactoryOptions { MaxReadBufferSize = ReadAheadBytes }, log);
    private readonly ConcurrentDictionary<ConnectionContext, Task> handedOver = [];
    private volatile CallServer? server;
    private int count;
    private int fullAt; // the number of connections when the first one was refused; 0 if none was refused lately

    /// <summary>Serves the connections; null before the node has an id.</summary>
    public CallServer? Server
    {
        get => server;
        set => server = value;
    }

    /// <summary>The loop on which all connections begin; null if there are no loops.</summary>
    public LoopTransport? Loop { get; } = clients is null ? null : new(MemoryPool<byte>.Shared, ReadAheadBytes, clients);

    /// <summary>Serves a connection until it ends.</summary>
    public async Task ServeAsync(ConnectionContext connection)
    {
        try
        {
            if (Interlocked.Increment(ref count) is var open && (open > Most || OpenFiles.IsReservedForLog(connection)))
            {
                if (Interlocked.Exchange(ref fullAt, open) == 0) LogFull(log, open - 1);
                connection.Abort();
            }
            else if (Server is { } serving)
            {
                Keepalive.Set(connection);
                string remote = connection.RemoteEndPoint?.ToString() ?? "unknown";
                await serving
                    .ServeAsync(connection.Transport, remote, connection.Abort, MoveToClients, connection.ConnectionClosed)
                    .ConfigureAwait(false);
            }
        }
        finally
        {
            if (Interlocked.Decrement(ref count) < Volatile.Read(ref fullAt) / 2) Volatile.Write(ref fullAt, 0);
        }

        void MoveToClients() => LoopConnection.Spread(connection);
    }

    /// <summary>Takes over a connection that the raft port accepted.</summary>
    public void Take(Socket socket)
    {
        try
        {
            if (Loop is not null) socket.Blocking = false;
            ConnectionContext connection = Loop?.Serve(socket) ?? sockets.Create(socket);
            var life = new Task<Task>(() => ServeAndCloseAsync(connection));
            handedOver[connection] = life.Unwrap();
            life.Start(TaskScheduler.Default);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            socket.Dispose(); // it is closed already
        }
    }

    /// <summary>Accepts no more requests. Lets running requests finish on connections from the raft port.</summary>
    public async Task StopAsync(TimeSpan deadline)
    {
        Server?.BeginStop();
        await Task.WhenAll(handedOver.Values).WaitAsync(deadline).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Cuts off the connections from the raft port.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (ConnectionContext connection in handedOver.Keys) connection.Abort();
        await Task.WhenAll(handedOver.Values).ConfigureAwait(false);
        sockets.Dispose();
        Loop?.Dispose();
    }

    private async Task ServeAndCloseAsync(ConnectionContext connection)
    {
        try
        {
            await ServeAsync(connection).ConfigureAwait(false);
        }
        finally
        {
            await connection.DisposeAsync().ConfigureAwait(false);
            handedOver.TryRemove(connection, out _);
        }
    }

    [LoggerMessage(EventId = 341, Level = LogLevel.Warning,
        Message = "{Count} connections from other nodes are open, which is this node's limit; new connections are refused")]
    private static partial void LogFull(ILogger log, int count);
}
