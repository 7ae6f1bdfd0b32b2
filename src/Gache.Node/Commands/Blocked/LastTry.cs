namespace Gache.Node.Commands.Blocked;

/// <summary>Ends a try a second after its client has stopped sending. Until then the client may still read the item.</summary>
/// <remarks>A try in a shared request cannot be cancelled. It ends with that request.</remarks>
internal sealed class LastTry : IDisposable
{
    private static readonly TimeSpan Time = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource late;
    private readonly CancellationTokenRegistration leaving;

    /// <summary>Begins to watch a client, whose token is cancelled when it has stopped sending.</summary>
    public LastTry(TimeProvider time, CancellationToken gone)
    {
        late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        leaving = gone.UnsafeRegister(static source => ((CancellationTokenSource)source!).CancelAfter(Time), late);
    }

    /// <summary>Cancelled when the time of the last try is over.</summary>
    public CancellationToken Late => late.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        leaving.Dispose();
        late.Dispose();
    }
}
