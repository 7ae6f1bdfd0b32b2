namespace Gache.Replication;

/// <summary>Lets one thread at a time own the step. The thread that finds the step free runs it for everything that is queued (combining).</summary>
/// <remarks>This saves a switch to another thread: a read that finds the step free is answered on its own thread. If a signal comes while the step
/// runs, the owner runs the step once more, so nothing that was queued before a signal is left behind. The step's answers are given in
/// <c>afterwards</c>, when another thread may already own the step.</remarks>
internal sealed class StepGuard(Func<bool> step, Action afterwards, Action<Action> handOver)
{
    // After this many rounds in a row another thread takes over, because the owner has a request of its own to answer.
    private const int MaxRounds = 16;

    private int signals;
    private uint resumptions;
    private bool isSuspended;
    private bool isLastRound; // owned by the step

    /// <summary>Signals that something was queued. Runs the step unless it is running already.</summary>
    public void Signal() => Signal(afterwards);

    /// <summary>Does the same for a thread that has no time to give the step's answers.</summary>
    /// <param name="tell">Called instead of <c>afterwards</c>.</param>
    public void Signal(Action tell)
    {
        if (Interlocked.Increment(ref signals) == 1) Run(tell);
    }

    /// <summary>Lets another thread run the next round, because this one takes long. Call this in the step.</summary>
    /// <remarks>The answers of all rounds wait for the owner's last one, and so do its other clients.</remarks>
    public void EndRounds() => isLastRound = true;

    /// <summary>Returns true if the caller must call <see cref="Resume"/> after the step. One such call is under way at a time.</summary>
    public bool TrySuspend() => !Interlocked.Exchange(ref isSuspended, true);

    /// <summary>Continues work that a step has left in order to give its answers. Now and then another thread takes it over.</summary>
    public void Resume()
    {
        if (++resumptions % MaxRounds == 0)
        {
            handOver(Resume);
            return;
        }

        Interlocked.Exchange(ref isSuspended, false);
        Signal();
    }

    /// <summary>
    /// Keeps the step from beginning until <see cref="Release"/>, unless it is running already. One step then handles all requests that were queued
    /// meanwhile. Release it soon, because all requests wait.
    /// </summary>
    /// <returns>True if the step must be released.</returns>
    public bool Hold() => Interlocked.Increment(ref signals) == 1;

    /// <summary>Runs the step for everything that was queued since <see cref="Hold"/>.</summary>
    public void Release() => Run(afterwards);

    private void Run() => Run(afterwards);

    private void Run(Action tell)
    {
        bool isLast = false;
        for (int round = 0; round < MaxRounds && !isLast; round++)
        {
            int seen = Volatile.Read(ref signals);
            bool again = step();
            (isLast, isLastRound) = (isLastRound, false);
            if (again) continue;
            if (Interlocked.Add(ref signals, -seen) != 0) continue;
            tell();
            return;
        }

        handOver(Run);
        tell();
    }
}
