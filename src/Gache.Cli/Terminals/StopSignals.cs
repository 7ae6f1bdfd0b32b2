using System.Runtime.InteropServices;

namespace Gache.Cli.Terminals;

/// <summary>Handles Ctrl-C, SIGTERM and a closed terminal. The first signal asks for an end; the second one ends without waiting.</summary>
internal sealed class StopSignals : IDisposable
{
    private readonly CancellationTokenSource first = new();
    private readonly CancellationTokenSource second = new();
    private readonly PosixSignalRegistration[] registrations;

    /// <summary>Starts to handle the signals.</summary>
    public StopSignals() => registrations =
    [
        PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal),
        PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal),
        PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal),
    ];

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken End => first.Token;

    /// <summary>Cancelled by the second signal.</summary>
    public CancellationToken EndAtOnce => second.Token;

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in registrations) registration.Dispose();
        first.Dispose();
        second.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true; // the runtime's default would end the process now
        (first.IsCancellationRequested ? second : first).Cancel();
    }
}
