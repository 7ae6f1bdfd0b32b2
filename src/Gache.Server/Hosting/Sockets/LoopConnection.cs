using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Moves bytes between a client's socket and the pipes that HTTP, TLS and the Redis protocol use.</summary>
/// <remarks>The code at the other end of a pipe runs on the same thread, so it must never block.</remarks>
internal sealed class LoopConnection : DefaultConnectionContext, IConnectionSocketFeature, IDuplexPipe
{
    private const int LeastReceiveBytes = 2 * 1024;

    /// <summary>After this many receives, continue on the thread pool, so that a client that never pauses cannot hold the loop.</summary>
    private const int ReceivesInARow = 64;

    private readonly Lock gate = new(); // the socket is not closed while it changes its loop
    private readonly SocketLoop spreadLoop;
    private readonly int file;
    private readonly Pipe received;
    private readonly Pipe toSend;
    private readonly SocketSignal readable = new();
    private readonly SocketSignal writable = new();
    private readonly CancellationTokenSource closed = new();
    private readonly Task pumps;
    private SocketLoop loop;
    private Exception? closedBecause;
    private volatile bool isEndComing; // the end may have come with the last bytes, and has no event of its own then

    /// <summary>Begins to receive and send.</summary>
    /// <param name="id">The name of the connection in logs.</param>
    /// <param name="socket">An accepted socket. The connection closes it.</param>
    /// <param name="loop">Reports its events.</param>
    /// <param name="spreadLoop">Reports them after <see cref="Spread"/>.</param>
    /// <param name="pipes">The memory and the bounds of both pipes.</param>
    public LoopConnection(string id, Socket socket, SocketLoop loop, SocketLoop spreadLoop, PipeOptions pipes)
        : base(id)
    {
        (socket.Blocking, socket.NoDelay) = (false, true);
        (Socket, this.loop, this.spreadLoop, file) = (socket, loop, spreadLoop, (int)socket.Handle);
        (LocalEndPoint, RemoteEndPoint, ConnectionClosed) = (socket.LocalEndPoint, socket.RemoteEndPoint, closed.Token);
        (received, toSend, Transport) = (new Pipe(pipes), new Pipe(pipes), this);
        Features.Set(this);
        Features.Set<IConnectionSocketFeature>(this);
        Features.Set<IMemoryPoolFeature>(new PoolFeature(pipes.Pool));
        pumps = Task.WhenAll(ReceiveAsync(), SendAsync());
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <inheritdoc/>
    public PipeReader Input => received.Reader;

    /// <inheritdoc/>
    public PipeWriter Output => toSend.Writer;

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

    /// <summary>Continues what has waited for these events.</summary>
    public void Handle(SocketEvents events)
    {
        if ((events & SocketEvents.Ended) != 0) isEndComing = true;
        if ((events & (SocketEvents.Readable | SocketEvents.Ended)) != 0) readable.Signal();
        if ((events & (SocketEvents.Writable | SocketEvents.Ended)) != 0) writable.Signal();
    }

    /// <summary>Resets the connection. Without a reason, which is how Kestrel ends a finished one, it closes it in order.</summary>
    public override void Abort(ConnectionAbortedException? abortReason) => Close(abortReason);

    /// <summary>Sends the bytes that are left, and closes the socket.</summary>
    public override async ValueTask DisposeAsync()
    {
        await Input.CompleteAsync().ConfigureAwait(false);
        await Output.CompleteAsync().ConfigureAwait(false);
        await pumps.ConfigureAwait(false);
        closed.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private static ConnectionResetException Broken(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new ConnectionResetException(cause.Message, cause);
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

    private async Task ReceiveAsync()
    {
        Exception? fault = null;
        try
        {
            // A receive that does not fill its buffer has taken all bytes. So a request costs one receive, and an idle client no buffer.
            for ((bool isDrained, uint receives) = (true, 0); ; receives = isDrained ? 0 : receives + 1)
            {
                if (isDrained) await readable;
                else if (receives % ReceivesInARow == 0) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                Memory<byte> buffer = received.Writer.GetMemory(LeastReceiveBytes);
                int count = Socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
                isDrained = error == SocketError.WouldBlock || (count < buffer.Length && !isEndComing);
                if (error == SocketError.WouldBlock) continue;
                if (error != SocketError.Success) fault = Broken(error);
                if (count == 0) break;
                received.Writer.Advance(count);
                FlushResult flushed = await received.Writer.FlushAsync().ConfigureAwait(false);
                if (flushed.IsCompleted || flushed.IsCanceled) break;
            }
        }
        catch (ObjectDisposedException)
        {
            // This node has closed the socket.
        }

        await received.Writer.CompleteAsync(Volatile.Read(ref closedBecause) ?? fault).ConfigureAwait(false);
        await closed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task SendAsync()
    {
        Exception? fault = null;
        try
        {
            while (fault is null)
            {
                ReadResult read = await toSend.Reader.ReadAsync().ConfigureAwait(false);
                if (read.IsCanceled) break;
                for (ReadOnlySequence<byte> left = read.Buffer; !left.IsEmpty && fault is null;)
                {
                    left = left.Slice(Send(left, out SocketError error));
                    if (error is not (SocketError.Success or SocketError.WouldBlock)) fault = Broken(error);
                    else if (!left.IsEmpty) await writable;
                }

                toSend.Reader.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted) break;
            }
        }
        catch (Exception e) // the socket is closed, or the writer has ended with a fault
        {
            fault = e;
        }

        Close(fault);
        await toSend.Reader.CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>Gives the kernel as many bytes as it takes, and returns their number.</summary>
    private int Send(in ReadOnlySequence<byte> bytes, out SocketError error)
    {
        if (bytes.IsSingleSegment) return Socket.Send(bytes.FirstSpan, SocketFlags.None, out error);
        List<ArraySegment<byte>> pieces = [];
        foreach (ReadOnlyMemory<byte> piece in bytes)
            pieces.Add(MemoryMarshal.TryGetArray(piece, out ArraySegment<byte> array) ? array : piece.ToArray());

        return Socket.Send(pieces, SocketFlags.None, out error);
    }

    private void Close(Exception? fault)
    {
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

        // The caller may hold a lock, and the readers of the pipes run on the thread that ends their wait.
        ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.EndWaits(), this, preferLocal: false);
    }

    private void EndWaits()
    {
        toSend.Reader.CancelPendingRead();
        received.Writer.CancelPendingFlush();
        Handle(SocketEvents.Ended);
    }

    private sealed record PoolFeature(MemoryPool<byte> MemoryPool) : IMemoryPoolFeature;
}
