using System.Runtime.CompilerServices;

namespace Gache.Server.Hosting.Sockets;

/// <summary>Lets one method wait until a socket is ready. The method continues on the thread that signals.</summary>
/// <remarks>A signal that finds nobody waiting ends the next wait. So none is lost, but a wait may end for nothing.</remarks>
internal sealed class SocketSignal : ICriticalNotifyCompletion
{
    private static readonly Action Signalled = static () => { };

    private Action? state; // null, Signalled, or the method that waits

    /// <summary>True if a signal has come since the last wait.</summary>
    public bool IsCompleted => ReferenceEquals(Volatile.Read(ref state), Signalled);

    /// <summary>Ends the present or the next wait. Any thread may call it.</summary>
    public void Signal() => Interlocked.Exchange(ref state, Signalled)?.Invoke();

    /// <summary>Makes this object awaitable.</summary>
    public SocketSignal GetAwaiter() => this;

    /// <summary>Takes the signal. The caller tries the socket after this, so it also sees the cause of every signal so far.</summary>
    public void GetResult() => Interlocked.Exchange(ref state, null);

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

    /// <inheritdoc/>
    public void UnsafeOnCompleted(Action continuation)
    {
        if (Interlocked.CompareExchange(ref state, continuation, null) is not null)
            ThreadPool.UnsafeQueueUserWorkItem(static resume => resume(), continuation, preferLocal: false);
    }
}
