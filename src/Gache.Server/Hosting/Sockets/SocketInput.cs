using System.IO.Pipelines;
using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using Gache.Primitives.Pipes;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Receives a client's bytes. It behaves like the reader of a pipe, and touches far less memory for each request.</summary>
/// <remarks>A reader that waits continues on the thread that ends its wait, so it must never block.</remarks>
/// <param name="socket">A socket that does not block.</param>
/// <param name="bufferBytes">Further bytes stay with the kernel while the reader has not examined this many (P10).</param>
internal sealed class SocketInput(Socket socket, int bufferBytes) : PipeReader, IValueTaskSource<ReadResult>
{
    private const int MaxReceiveBytes = 16 * 1024;

    /// <summary>After this many refills, continue on the thread pool, so that a client that never pauses cannot hold the loop.</summary>
    private const int RefillsInARow = 8;

    [ThreadStatic]
    private static byte[]? scratch;

    private readonly Lock gate = new();
    private readonly TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ManualResetValueTaskSourceCore<ReadResult> wait;
    private CancellationTokenRegistration cancellation; // of the read that waits
    private ReceivedBytes bytes;
    private Exception? fault; // ends all reads at once
    private Exception? reset; // ends them after the bytes that came before it
    private int refills; // since a read has waited
    private bool isWaiting;
    private bool isCancelled; // the next read ends at once
    private bool isFull; // the kernel may have more bytes, and reports them no second time
    private bool isEndComing; // the end may have come with the last bytes, and has no event of its own then
    private bool hasEnded;

    /// <summary>Completes when no further byte will come.</summary>
    public Task Ended => ended.Task;

    /// <summary>True if no further byte will come. No read waits then.</summary>
    public bool HasEnded => Volatile.Read(ref hasEnded);

    /// <summary>True if the client has ended its bytes or has gone. The kernel may still have some of them.</summary>
    public bool IsEndComing => Volatile.Read(ref isEndComing);

    private bool HasResult => bytes.Unexamined > 0 || isCancelled || hasEnded;

    private Exception? Failure => fault ?? (bytes.Unexamined > 0 || isCancelled ? null : reset);

    /// <summary>Receives the bytes that have arrived, and continues a read that waits. Any thread may call it.</summary>
    /// <param name="mayEnd">True if the system has reported an error, or the end of the client's bytes.</param>
    public void Receive(bool mayEnd)
    {
        gate.Enter();
        try
        {
            isEndComing |= mayEnd;
            Fill();
        }
        finally
        {
            ExitAndContinue();
        }
    }

    /// <summary>Lets all reads fail, also those of bytes that have arrived.</summary>
    public void Fail(Exception reason)
    {
        gate.Enter();
        (hasEnded, fault) = (true, fault ?? reason);
        ExitAndContinue();
    }

    /// <inheritdoc/>
    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (cancellationToken.IsCancellationRequested) return ValueTask.FromCanceled<ReadResult>(cancellationToken);
        bool mustYield;
        lock (gate)
        {
            if (isWaiting) throw new InvalidOperationException("a connection is read twice at once");
            if (HasResult && refills < RefillsInARow)
                return Failure is { } failure ? ValueTask.FromException<ReadResult>(failure) : new(TakeResult());

            wait.Reset();
            (isWaiting, mustYield, refills) = (true, HasResult, 0);
        }

        cancellation = cancellationToken.UnsafeRegister(static (input, token) => ((SocketInput)input!).Abandon(token), this);
        if (mustYield) ThreadPool.UnsafeQueueUserWorkItem(static input => input.Receive(mayEnd: false), this, preferLocal: false);
        return new ValueTask<ReadResult>(this, wait.Version);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        lock (gate)
        {
            if (Failure is { } failure) throw failure;
            bool hasResult = HasResult;
            result = hasResult ? TakeResult() : default;
            return hasResult;
        }
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        lock (gate)
        {
            bytes.Advance(consumed, examined);
            if (!isFull || bytes.Unexamined > bufferBytes / 2) return;
            refills++;
        }

        Receive(mayEnd: false);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead()
    {
        gate.Enter();
        isCancelled = true;
        ExitAndContinue();
    }

    /// <summary>Does nothing. The connection is closed next, and takes at most a full buffer until then.</summary>
    public override void Complete(Exception? exception = null)
    {
    }

    ReadResult IValueTaskSource<ReadResult>.GetResult(short token)
    {
        cancellation.Dispose(); // waits for a running callback, which could otherwise end the next read
        cancellation = default;
        try
        {
            return wait.GetResult(token);
        }
        finally
        {
            wait.Reset(); // an idle connection holds no bytes
        }
    }

    ValueTaskSourceStatus IValueTaskSource<ReadResult>.GetStatus(short token) => wait.GetStatus(token);

    void IValueTaskSource<ReadResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        wait.OnCompleted(continuation, state, token, flags & ~ValueTaskSourceOnCompletedFlags.UseSchedulingContext);

    /// <summary>A receive that does not fill its buffer has taken all bytes. So a request costs one receive.</summary>
    private void Fill()
    {
        try
        {
            while (!hasEnded && !(isFull = bytes.Unexamined >= bufferBytes))
            {
                Span<byte> buffer = scratch ??= new byte[MaxReceiveBytes];
                buffer = buffer[..(int)Math.Min(buffer.Length, bufferBytes - bytes.Unexamined)];
                int count = socket.Receive(buffer, SocketFlags.None, out SocketError error);
                if (error == SocketError.WouldBlock) return;
                if (count == 0) (hasEnded, reset) = (true, error == SocketError.Success ? null : LoopConnection.Broken(error));
                bytes.Add(buffer[..count]);
                if (count < buffer.Length && !isEndComing) return;
            }
        }
        catch (ObjectDisposedException)
        {
            // This node has closed the socket, and tells the reason next.
        }
        catch (OutOfMemoryException e)
        {
            (hasEnded, fault) = (true, e); // bytes are lost, but the loop must go on
        }
    }

    private ReadResult TakeResult()
    {
        var result = new ReadResult(bytes.All, isCancelled, hasEnded && reset is null);
        isCancelled = false;
        return result;
    }

    /// <summary>Leaves the lock, and then continues a read whose result has come.</summary>
    private void ExitAndContinue()
    {
        (bool continues, bool isOver, Exception? failure) = (isWaiting && HasResult, hasEnded, Failure);
        ReadResult result = continues ? TakeResult() : default;
        isWaiting &= !continues;
        gate.Exit();
        if (continues && failure is null) wait.SetResult(result);
        else if (continues) wait.SetException(failure!);
        if (isOver) ended.TrySetResult();
    }

    private void Abandon(CancellationToken token)
    {
        lock (gate)
        {
            if (!isWaiting) return;
            isWaiting = false;
        }

        wait.SetException(new OperationCanceledException(token));
    }
}
