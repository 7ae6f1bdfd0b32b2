using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Sends bytes to a client. A small answer, which would not fill the pipe, goes straight to the kernel.</summary>
/// <remarks>A flush that waits continues on the thread that ends its wait, so its caller must never block.</remarks>
/// <param name="socket">A socket that does not block.</param>
/// <param name="options">The memory and the bounds of the pipe.</param>
/// <param name="beginWait">Called when the kernel takes no more bytes. Its result is disposed when the kernel takes some again.</param>
internal sealed class SocketOutput(Socket socket, PipeOptions options, Func<IDisposable?> beginWait) : PipeWriter
{
    private const int OwnBytes = 512;
    private const int HeldBytes = 4 * 1024; // a longer answer is sent at once, while the processor's cache still has it

    private readonly int maxSmallBytes = (int)Math.Max(HeldBytes, options.PauseWriterThreshold - 1);
    private readonly byte[] own = new byte[OwnBytes];
    private readonly Lock gate = new(); // for the small answer, from its flush until it is sent
    private readonly SocketSignal writable = new();
    private readonly Pipe pipe = new(options);
    private byte[]? rented; // for a small answer that does not fit into the own array
    private TaskCompletionSource? emptied; // set while somebody waits until the pipe is empty
    private int smallBytes;
    private bool isInPipe; // the bytes since the last flush are in the pipe
    private long waitingBytes; // 0 only while the pipe is empty, and has met no fault
    private volatile bool needsPipe; // after a cancellation or the end, only the pipe knows what a flush must return
    private volatile bool isFlushed; // the small answer waits for SendFlushed; the writer calls that before it touches anything

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => true;

    /// <inheritdoc/>
    public override long UnflushedBytes => isFlushed ? 0 : isInPipe ? pipe.Writer.UnflushedBytes : smallBytes;

    private byte[] Small => rented ?? own;

    /// <summary>Sends the bytes of the pipe until the writer has completed, or until <see cref="Stop"/>.</summary>
    /// <param name="close">Called at the end, with the fault if there was one.</param>
    public async Task RunAsync(Action<Exception?> close)
    {
        Exception? fault = null;
        IDisposable? wait = null;
        try
        {
            while (fault is null)
            {
                ReadResult read = await pipe.Reader.ReadAsync().ConfigureAwait(false);
                if (read.IsCanceled) break;
                for (ReadOnlySequence<byte> left = read.Buffer; !left.IsEmpty;)
                {
                    int sent = Send(left, out SocketError error);
                    left = left.Slice(sent);
                    if (sent > 0 && wait is not null)
                    {
                        wait.Dispose();
                        wait = null;
                    }

                    if (error is not (SocketError.Success or SocketError.WouldBlock)) fault = LoopConnection.Broken(error);
                    if (fault is not null || left.IsEmpty) break;
                    wait ??= beginWait();
                    await writable;
                }

                long taken = read.Buffer.Length;
                pipe.Reader.AdvanceTo(read.Buffer.End);
                if (fault is null && Interlocked.Add(ref waitingBytes, -taken) == 0) Volatile.Read(ref emptied)?.TrySetResult();
                if (read.IsCompleted) break;
            }
        }
        catch (Exception e) // the socket is closed, or the writer has ended with a fault
        {
            fault = e;
        }

        close(fault);
        wait?.Dispose();
        await pipe.Reader.CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>Continues to send, because the kernel may take more bytes.</summary>
    public void Continue() => writable.Signal();

    /// <summary>Returns a task that completes when the kernel has all flushed bytes. After a fault it never completes.</summary>
    public Task WhenSent()
    {
        SendFlushed();
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref emptied, waiter);
        return Volatile.Read(ref waitingBytes) == 0 ? Task.CompletedTask : waiter.Task;
    }

    /// <summary>Ends <see cref="RunAsync"/>, and with it the connection.</summary>
    public void Stop()
    {
        pipe.Reader.CancelPendingRead();
        Continue();
    }

    /// <summary>Sends a small answer that was flushed, if there is one. Any thread may call it.</summary>
    public void SendFlushed()
    {
        if (!isFlushed) return;
        lock (gate)
        {
            if (!isFlushed || smallBytes == 0) return; // the pipe may close the connection, which calls this again
            int sent = TrySendSmall();
            if (sent == smallBytes) ForgetSmall();
            else LeaveToPipe(sent);
            isFlushed = false;
        }
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        SendFlushed();
        int wanted = Math.Max(1, sizeHint);
        if (isInPipe || wanted > maxSmallBytes - smallBytes)
        {
            MoveToPipe(from: 0);
            return pipe.Writer.GetMemory(sizeHint);
        }

        if (wanted > Small.Length - smallBytes)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(wanted > HeldBytes - smallBytes ? maxSmallBytes : HeldBytes);
            Small.AsSpan(0, smallBytes).CopyTo(larger);
            if (rented is not null) ArrayPool<byte>.Shared.Return(rented);
            rented = larger;
        }

        return Small.AsMemory(smallBytes..Math.Min(Small.Length, maxSmallBytes));
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc/>
    public override void Advance(int bytes)
    {
        if (isInPipe) pipe.Writer.Advance(bytes);
        else smallBytes += Small.AsSpan(smallBytes, bytes).Length;
    }

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested) return ValueTask.FromCanceled<FlushResult>(cancellationToken);
        SendFlushed();
        if (smallBytes == 0 || Volatile.Read(ref waitingBytes) > 0 || needsPipe) return FlushPipeAsync(from: 0, cancellationToken);
        isFlushed = true;
        if (smallBytes <= HeldBytes && HeldSends.TryAdd(this)) return default;
        SendFlushed();
        return Volatile.Read(ref waitingBytes) == 0 ? default : pipe.Writer.FlushAsync(cancellationToken); // the client may be gone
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
        SendFlushed();
        needsPipe = true;
        MoveToPipe(from: 0);
        Interlocked.Add(ref waitingBytes, pipe.Writer.UnflushedBytes);
        pipe.Writer.Complete(exception);
    }

    /// <summary>Gives the pipe the rest of a small answer. This may run for a loop, which must go on whatever happens.</summary>
    private void LeaveToPipe(int from)
    {
        try
        {
            _ = FlushPipeAsync(from, default).AsTask(); // the pipe was empty, so this does not wait
        }
        catch (Exception e) when (e is OutOfMemoryException or ObjectDisposedException) // the transport has ended
        {
            ForgetSmall();
            needsPipe = true;
            Stop(); // bytes are lost, so no further ones may follow
        }
    }

    private ValueTask<FlushResult> FlushPipeAsync(int from, CancellationToken cancellationToken)
    {
        MoveToPipe(from);
        Interlocked.Add(ref waitingBytes, pipe.Writer.UnflushedBytes);
        isInPipe = false;
        return pipe.Writer.FlushAsync(cancellationToken);
    }

    private void MoveToPipe(int from)
    {
        if (from < smallBytes) pipe.Writer.Write(Small.AsSpan(from..smallBytes));
        ForgetSmall();
        isInPipe = true;
    }

    private void ForgetSmall()
    {
        if (rented is not null) ArrayPool<byte>.Shared.Return(rented);
        (rented, smallBytes) = (null, 0);
    }

    /// <summary>Returns how many bytes the kernel has taken. <see cref="RunAsync"/> meets an error again, and handles it.</summary>
    private int TrySendSmall()
    {
        try
        {
            return socket.Send(Small.AsSpan(0, smallBytes), SocketFlags.None, out _);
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
