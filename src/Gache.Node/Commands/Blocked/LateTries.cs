namespace Gache.Node.Commands.Blocked;

/// <summary>Ends tries a second after their client has stopped sending. Until then the client may still read the item.</summary>
/// <remarks>A try in a shared request cannot be cancelled. It ends with that request.</remarks>
internal sealed class LateTries : IDisposable
{
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource late;
    private readonly CancellationTokenRegistration leaving;

    /// <summary>Begins to watch a client, whose token is cancelled when it has stopped sending.</summary>
    public LateTries(TimeProvider time, CancellationToken gone)
    {
        late = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time);
        leaving = gone.UnsafeRegister(static source => ((CancellationTokenSource)source!).CancelAfter(Grace), late);
    }

    /// <summary>Cancelled when that second is over.</summary>
    public CancellationToken Token => late.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        leaving.Dispose();
        late.Dispose();
    }
}
