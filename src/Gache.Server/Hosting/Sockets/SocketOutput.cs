using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Sends bytes to a client. A small answer goes straight to the kernel. All other bytes wait in a pipe.</summary>
/// <remarks>A flush that waits continues on the thread that ends its wait, so its caller must never block.</remarks>
/// <param name="socket">A socket that does not block.</param>
/// <param name="options">The memory and the bounds of the pipe.</param>
internal sealed class SocketOutput(Socket socket, PipeOptions options) : PipeWriter
{
    private const int SmallBytes = 512;

    private readonly byte[] small = new byte[SmallBytes]; // of this connection alone, so no fault can give a client another one's bytes
    private readonly SocketSignal writable = new();
    private readonly Pipe pipe = new(options);
    private int smallBytes;
    private bool isInPipe; // the bytes since the last flush are in the pipe
    private long waitingBytes; // in the pipe, and not sent
    private volatile bool needsPipe; // after a cancellation or the end, only the pipe knows what a flush must return

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => true;

    /// <inheritdoc/>
    public override long UnflushedBytes => isInPipe ? pipe.Writer.UnflushedBytes : smallBytes;

    /// <summary>Sends the bytes of the pipe until the writer has completed, or until <see cref="Stop"/>.</summary>
    /// <param name="close">Called at the end, with the fault if there was one.</param>
    public async Task RunAsync(Action<Exception?> close)
    {
        Exception? fault = null;
        try
        {
            while (fault is null)
            {
                ReadResult read = await pipe.Reader.ReadAsync().ConfigureAwait(false);
                if (read.IsCanceled) break;
                for (ReadOnlySequence<byte> left = read.Buffer; !left.IsEmpty && fault is null;)
                {
                    int sent = Send(left, out SocketError error);
                    Interlocked.Add(ref waitingBytes, -sent);
                    left = left.Slice(sent);
                    if (error is not (SocketError.Success or SocketError.WouldBlock)) fault = LoopConnection.Broken(error);
                    else if (!left.IsEmpty) await writable;
                }

                pipe.Reader.AdvanceTo(read.Buffer.End);
                if (read.IsCompleted) break;
            }
        }
        catch (Exception e) // the socket is closed, or the writer has ended with a fault
        {
            fault = e;
        }

        close(fault);
        await pipe.Reader.CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>Continues to send, because the kernel may take more bytes.</summary>
    public void Continue() => writable.Signal();

    /// <summary>Ends <see cref="RunAsync"/>, after the socket was closed.</summary>
    public void Stop()
    {
        pipe.Reader.CancelPendingRead();
        Continue();
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (!isInPipe && Math.Max(1, sizeHint) <= small.Length - smallBytes) return small.AsMemory(smallBytes);
        MoveToPipe(from: 0);
        return pipe.Writer.GetMemory(sizeHint);
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        if (isInPipe) pipe.Writer.Advance(bytes);
        else smallBytes += small.AsSpan(smallBytes, bytes).Length;
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested) return ValueTask.FromCanceled<FlushResult>(cancellationToken);
        bool isDirect = smallBytes > 0 && Volatile.Read(ref waitingBytes) == 0 && !needsPipe;
        int sent = isDirect ? TrySendSmall() : 0;
        if (isDirect && sent == smallBytes)
        {
            smallBytes = 0;
            return default;
        }

        MoveToPipe(from: sent);
        Interlocked.Add(ref waitingBytes, pipe.Writer.UnflushedBytes);
        isInPipe = false;
        return pipe.Writer.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override void CancelPendingFlush()
    {
        needsPipe = true;
        pipe.Writer.CancelPendingFlush();
    }

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null)
    {
        needsPipe = true;
        MoveToPipe(from: 0);
        pipe.Writer.Complete(exception);
    }

    private void MoveToPipe(int from)
    {
        if (from < smallBytes) pipe.Writer.Write(small.AsSpan(from..smallBytes));
        (smallBytes, isInPipe) = (0, true);
    }

    /// <summary>Returns how many bytes the kernel has taken. <see cref="RunAsync"/> meets an error again, and handles it.</summary>
    private int TrySendSmall()
    {
        try
        {
            return socket.Send(small.AsSpan(0, smallBytes), SocketFlags.None, out _);
        }
        catch (ObjectDisposedException)
        {
            return 0;
        }
    }

    /// <summary>Gives the kernel as many bytes as it takes, and returns their number.</summary>
    private int Send(in ReadOnlySequence<byte> bytes, out SocketError error)
    {
        if (bytes.IsSingleSegment) return socket.Send(bytes.FirstSpan, SocketFlags.None, out error);
        List<ArraySegment<byte>> pieces = [];
        foreach (ReadOnlyMemory<byte> piece in bytes)
            pieces.Add(MemoryMarshal.TryGetArray(piece, out ArraySegment<byte> array) ? array : piece.ToArray());

        return socket.Send(pieces, SocketFlags.None, out error);
    }
}
