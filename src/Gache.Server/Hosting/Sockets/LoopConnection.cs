using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Gache.Server.Hosting.Sockets;

/// <summary>A client's socket, as HTTP, TLS and the Redis protocol see it.</summary>
internal sealed class LoopConnection : DefaultConnectionContext, IConnectionSocketFeature, IDuplexPipe, ILoopSocket
{
    /// <summary>How long a connection that no limit counts any more waits until the kernel takes its last bytes.</summary>
    private static readonly TimeSpan LongestDisposal = TimeSpan.FromMinutes(1);

    /// <summary>How long a client may go on sending after this node has ended its own side.</summary>
    private static readonly TimeSpan LongestLinger = TimeSpan.FromMilliseconds(500);

    private readonly Lock gate = new(); // the socket is not closed while it changes its loop
    private readonly SocketLoop spreadLoop;
    private readonly int file;
    private readonly SocketInput input;
    private readonly SocketOutput output;
    private readonly CancellationTokenSource closed = new();
    private readonly Task sending;
    private readonly Task ended;
    private SocketLoop loop;
    private Exception? closedBecause;
    private bool hasShortPause;

    /// <summary>Begins to receive and send.</summary>
    /// <param name="id">The name of the connection in logs.</param>
    /// <param name="socket">An accepted socket that does not block. The connection closes it.</param>
    /// <param name="loop">Reports its events.</param>
    /// <param name="spreadLoop">Reports them after <see cref="Spread"/>.</param>
    /// <param name="pipes">The memory for sending, and the bound of both directions.</param>
    public LoopConnection(string id, Socket socket, SocketLoop loop, SocketLoop spreadLoop, PipeOptions pipes)
        : base(id)
    {
        (Socket, this.loop, this.spreadLoop, file) = (socket, loop, spreadLoop, (int)socket.Handle);
        (LocalEndPoint, RemoteEndPoint, ConnectionClosed) = (Unmapped(socket.LocalEndPoint), Unmapped(socket.RemoteEndPoint), closed.Token);
        (input, Transport) = (new(socket, (int)pipes.PauseWriterThreshold), this);
        output = new SocketOutput(socket, pipes, () => BeginWait?.Invoke(this));
        Features.Set(this);
        Features.Set<IConnectionSocketFeature>(this);
        Features.Set<IMemoryPoolFeature>(new PoolFeature(pipes.Pool));
        sending = output.RunAsync(EndSending);
        ended = TellEndAsync();
    }

    /// <inheritdoc/>
    public Socket Socket { get; }

    /// <summary>Called when the connection waits for its client. Its result is disposed when that wait ends.</summary>
    public Func<LoopConnection, IDisposable>? BeginWait { get; set; }

    /// <inheritdoc cref="SocketInput.IsEndComing"/>
    /// <remarks>The end may have come with the bytes that were just read, and before its event. So this also asks the kernel.</remarks>
    public bool IsEndComing => input.IsEndComing || TcpState.Of(Socket) is { IsClosing: true };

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

    /// <summary>Waits until the kernel has all flushed bytes of a connection, or until the connection is closed.</summary>
    public static Task FinishSendingAsync(ConnectionContext connection) =>
        connection.Features.Get<LoopConnection>() is { } own ? Task.WhenAny(own.output.WhenSent(), own.sending) : Task.CompletedTask;

    /// <summary>A listener on <c>::</c> reports IPv4 clients as <c>::ffff:a.b.c.d</c>. Returns the usual form.</summary>
    public static EndPoint? Unmapped(EndPoint? endPoint) =>
        endPoint is IPEndPoint { Address.IsIPv4MappedToIPv6: true } ip ? new IPEndPoint(ip.Address.MapToIPv4(), ip.Port) : endPoint;

    /// <summary>Returns the exception for an error of the socket.</summary>
    public static ConnectionResetException Broken(SocketError error)
    {
        var cause = new SocketException((int)error);
        return new ConnectionResetException(cause.Message, cause);
    }

    /// <inheritdoc/>
    public void Handle(SocketEvents events)
    {
        if ((events & (SocketEvents.Readable | SocketEvents.Ended)) != 0) input.Receive(mayEnd: (events & SocketEvents.Ended) != 0);
        if ((events & (SocketEvents.Writable | SocketEvents.Ended)) != 0) output.Continue();
    }

    /// <summary>Limits the kernel's pause between two probes to a full receiver, until this node closes the connection.</summary>
    public void LimitProbePause(TimeSpan pause)
    {
        lock (gate)
        {
            if (hasShortPause || closedBecause is not null) return;
            hasShortPause = true;
            Keepalive.SetLongestPause(Socket, pause);
        }
    }

    /// <summary>Ends the sending side, and drops the client's bytes until it closes, too. No other read may be under way.</summary>
    /// <remarks>The kernel resets a socket that is closed with unread bytes. That destroys the replies that are on their way.</remarks>
    public async Task LingerAsync()
    {
        using var late = new CancellationTokenSource(LongestLinger);
        try
        {
            Socket.Shutdown(SocketShutdown.Send);
            for (ReadResult read = default; !read.IsCompleted; input.AdvanceTo(read.Buffer.End))
                read = await input.ReadAsync(late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or SocketException or ObjectDisposedException)
        {
            // The client is gone, or keeps its side open.
        }
    }

    /// <summary>Resets the connection. Without a reason, which is how Kestrel ends a finished one, it closes it in order.</summary>
    public override void Abort(ConnectionAbortedException? abortReason) => Close(abortReason);

    /// <summary>Sends the bytes that are left, and closes the socket.</summary>
    public override async ValueTask DisposeAsync()
    {
        await output.CompleteAsync().ConfigureAwait(false);
        await sending.WaitAsync(LongestDisposal).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Close(null);
        await sending.ConfigureAwait(false);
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
        await Task.WhenAny(input.Ended, sending).ConfigureAwait(false);
        await closed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Closes the socket, unless the client has reset it. The kernel may then still have bytes that came before.</summary>
    private void EndSending(Exception? fault)
    {
        if (fault?.InnerException is not SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown })
            Close(fault, mayWait: fault is not null || !input.HasEnded);
    }

    private void Close(Exception? fault, bool mayWait = true)
    {
        output.SendFlushed(); // it may tell the client why
        Exception reason = fault ?? new ConnectionAbortedException("this node has closed the connection");
        if (Interlocked.CompareExchange(ref closedBecause, reason, null) is not null) return;
        lock (gate)
        {
            loop.Remove(file);

            // The kernel drops the last bytes of a closed socket once its pause has grown to the limit. A slow reader needs more time.
            if (hasShortPause) Keepalive.SetLongestPause(Socket, Keepalive.DefaultLongestPause);
        }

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
        if (mayWait) ThreadPool.UnsafeQueueUserWorkItem(static connection => connection.EndWaits(), this, preferLocal: false);
    }

    private void EndWaits()
    {
        output.Stop();
        input.Fail(closedBecause!);
    }

    private sealed record PoolFeature(MemoryPool<byte> MemoryPool) : IMemoryPoolFeature;
}
