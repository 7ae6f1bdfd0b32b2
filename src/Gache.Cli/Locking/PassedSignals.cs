using System.Runtime.InteropServices;

namespace Gache.Cli.Locking;

/// <summary>Handles signals to this process. They end the wait for the lock. While the command runs, they are passed on to it.</summary>
internal sealed class PassedSignals : IDisposable
{
    private readonly CancellationTokenSource first = new(); // not disposed, because a signal may come at any moment
    private readonly Lock gate = new();
    private readonly PosixSignalRegistration[] registrations;
    private Job? job;
    private bool isLockHeld;
    private bool isToStop;

    public PassedSignals()
    {
        registrations =
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, context => Pass(context, Signal.Interrupt)),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, context => Pass(context, Signal.Terminate)),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, context => Pass(context, Signal.Hangup)),
            PosixSignalRegistration.Create(PosixSignal.SIGQUIT, context => Pass(context, Signal.Quit)),
        ];
        if (OperatingSystem.IsWindows()) return;

        // Ctrl-Z stops the whole process group, and so does a background job that needs the terminal.
        registrations =
        [
            .. registrations,
            PosixSignalRegistration.Create(PosixSignal.SIGTSTP, OnStop),
            PosixSignalRegistration.Create(PosixSignal.SIGTTIN, OnStop),
            PosixSignalRegistration.Create(PosixSignal.SIGTTOU, OnStop),
        ];
    }

    /// <summary>Cancelled by the first signal.</summary>
    public CancellationToken Came => first.Token;

    /// <summary>The first signal that came, or 0 for none.</summary>
    public int Which { get; private set; }

    /// <summary>Notes that the lock is held. From now on, this process does not stop before it has taken care of the lock (see <see cref="TakeStop"/>).</summary>
    public void HoldLock()
    {
        lock (gate) isLockHeld = true;
    }

    /// <summary>Passes signals on to the job from now on. Also passes on a signal that came just before.</summary>
    public void PassOnTo(Job started)
    {
        lock (gate)
        {
            job = started;
            if (Which != 0) started.Send(Which);
        }
    }

    /// <summary>Stops passing signals on: the job has ended, and only the lock is left to give back.</summary>
    public void PassOnToNobody()
    {
        lock (gate) job = null;
    }

    /// <summary>Returns true if this process was told to stop since the last call.</summary>
    public bool TakeStop()
    {
        lock (gate)
        {
            bool was = isToStop;
            isToStop = false;
            return was;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (PosixSignalRegistration registration in registrations) registration.Dispose();
    }

    private void Pass(PosixSignalContext context, int signal)
    {
        context.Cancel = true; // the runtime's default would end this process and leave the command without its lock
        lock (gate)
        {
            if (Which == 0) Which = signal;
            if (job is not null && !IsFromKeyboard(job, signal)) job.Send(signal);
        }

        first.Cancel();
    }

    /// <summary>
    /// Returns true if the command already has the signal. The terminal sends Ctrl-C and Ctrl-\ to the whole foreground group, and many programs
    /// react differently to a second one.
    /// </summary>
    private static bool IsFromKeyboard(Job job, int signal) =>
        signal is Signal.Interrupt or Signal.Quit && job.SharesTerminal && ProcessTable.Own is { } own && own.Group == own.ForegroundGroup;

    private void OnStop(PosixSignalContext context)
    {
        context.Cancel = true;
        lock (gate)
        {
            isToStop = isLockHeld;
            if (isToStop) return;
        }

        KernelAction.Take(Signal.TerminalStop);
    }
}
