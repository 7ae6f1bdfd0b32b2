using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting.Sockets;

/// <summary>A client's socket, as HTTP, TLS and the Redis protocol see it.</summary>
internal sealed class LoopConnection : DefaultConnectionContext, IConnectionSocketFeature, IDuplexPipe
{
    private readonly Lock gate = new(); // the socket is not closed while it changes its loop
    private readonly SocketLoop spreadLoop;
    private readonly int file;
    private readonly SocketInput input;
    private readonly SocketOutput output;
    private readonly CancellationTokenSource closed = new();
    private readonly Task ended;
    private SocketLoop loop;
    private Exception? closedBecause;

    /// <summary>Begins to receive and send.</summary>
    /// <param name="id">The name of the connection in logs.</param>
    /// <param name="socket">An accepted socket. The connection closes it.</param>
    /// <param name="loop">Reports its events.</param>
    /// <param name="spreadLoop">Reports them after <see cref="Spread"/>.</param>
    /// <param name="pipes">The memory for sending, and the bound of both directions.</param>
    public LoopConnection(string id, Socket socket, SocketLoop loop, SocketLoop spreadLoop, PipeOptions pipes)
        : base(id)
    {
        (socket.Blocking, socket.NoDelay) = (false, true);
        (Socket, this.loop, this.spreadLoop, file) = (socket, loop, spreadLoop, (int)socket.Handle);
        (LocalEndPoint, RemoteEndPoint, ConnectionClosed) = (socket.LocalEndPoint, socket.RemoteEndPoint, closed.Token);
        (input, output, Transport) = (new(socket, (int)pipes.PauseWriterThreshold), new(socket, pipes), this);
        Features.Set(this);
        Features.Set<IConnectionSocketFeature>(this);
        Features.Set<IMemoryPoolFeature>(new PoolFeature(pipes.Pool));
        ended = Task.WhenAll(TellEndAsync(), output.RunAsync(Close));
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <inheritdoc/>
    public PipeReader Input => input;

    /// <inheritdoc/>
    public PipeWriter Output => output;

    /// <summary>Lets the loop report the socket's events. If the system allows no more, the connection is aborted.</summary>
    public void Start()
    {
        try
        {
            loop.Add(file, this);
        }
        catch (IOException refused)
        {
            Abort(new ConnectionAbortedException(refused.Message, refused));
        }
    }

    /// <summary>Moves a connection whose requests cost much processor time to its place among all loops, and returns it.</summary>
    public static ConnectionContext Spread(ConnectionContext connection)
    {
        connection.Features.Get<LoopConnection>()?.MoveToSpreadLoop();
        return connection;
    }

    /// <summary>Returns the exception for an error of the socket.</summary>
    public static ConnectionResetException Broken(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new ConnectionResetException(cause.Message, cause);
    }

    /// <summary>Continues what has waited for these events.</summary>
    public void Handle(SocketEvents events)
    {
        if ((events & (SocketEvents.Readable | SocketEvents.Ended)) != 0) input.Receive(mayEnd: (events & SocketEvents.Ended) != 0);
        if ((events & (SocketEvents.Writable | SocketEvents.Ended)) != 0) output.Continue();
    }

    /// <summary>Resets the connection. Without a reason, which is how Kestrel ends a finished one, it closes it in order.</summary>
    public override void Abort(ConnectionAbortedException? abortReason) => Close(abortReason);

    /// <summary>Sends the bytes that are left, and closes the socket.</summary>
    public override async ValueTask DisposeAsync()
    {
        await output.CompleteAsync().ConfigureAwait(false);
        await ended.ConfigureAwait(false);
        closed.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private void MoveToSpreadLoop()
    {
        lock (gate)
        {
            if (closedBecause is not null || loop == spreadLoop) return;
            try
            {
                loop.HandOver(file, this, spreadLoop);
                loop = spreadLoop;
            }
            catch (IOException)
            {
                spreadLoop.Remove(file); // it stays where it is
            }
        }
    }

    private async Task TellEndAsync()
    {
        await input.Ended.ConfigureAwait(false);
        await closed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void Close(Exception? fault)
    {
        output.SendFlushed(); // it may tell the client why
        Exception reason = fault ?? new ConnectionAbortedException("this node has closed the connection");
        if (Interlocked.CompareExchange(ref closedBecause, reason, null) is not null) return;
        lock (gate) loop.Remove(file);
        try
        {
            if (fault is not null) Socket.LingerState = new LingerOption(enable: true, seconds: 0);
            else Socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The client has closed it first.
        }

        Socket.Dispose();

        // The caller may hold a lock, and reads and flushes continue on the thread that ends their wait.
        ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.EndWaits(), this, preferLocal: false);
    }

    private void EndWaits()
    {
        output.Stop();
        input.Fail(closedBecause!);
    }

    private sealed record PoolFeature(MemoryPool<byte> MemoryPool) : IMemoryPoolFeature;
}
