namespace Gache.Simulation.Clock;

/// <summary>
/// One process from its start until it is killed, with pauses (SIGSTOP, a long GC, a frozen machine). Every event inside the process asks
/// here first. So a paused process does nothing, and a dead one never does anything again.
/// </summary>
/// <param name="scheduler">The world's time.</param>
/// <param name="name">The name for traces.</param>
/// <param name="nonce">The random number of this process, which peers are told.</param>
public sealed class SimulatedProcess(EventScheduler scheduler, string name, ulong nonce)
{
    private readonly Queue<NodeEvent> deferred = new();

    /// <summary>The name for traces.</summary>
    public string Name => name;

    /// <summary>The number of this process on its machine, starting with 1.</summary>
    public ulong Order { get; init; }

    /// <summary>The random number of this process, which peers are told.</summary>
    public ulong Nonce => nonce;

    /// <summary>False once the process was killed.</summary>
    public bool IsAlive { get; private set; } = true;

    /// <summary>True between <see cref="Pause"/> and <see cref="Resume"/>.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>True while events may happen in the process.</summary>
    public bool IsRunning => IsAlive && !IsPaused;

    /// <summary>Raised when the process is killed. The machine closes its sockets and files.</summary>
    public event Action? Killed;

    /// <summary>Stops everything in the process until <see cref="Resume"/>. Its clocks keep running.</summary>
    public void Pause() => IsPaused = true;

    /// <summary>The number of pauses that have ended.</summary>
    public int Pauses { get; private set; }

    /// <summary>Resumes the process. Events that were due during the pause happen now, one after another.</summary>
    /// <param name="shuffle">
    /// Shuffles these events, because a process may look at any socket or timer first. Null keeps their order.
    /// </param>
    public void Resume(SeededRandom? shuffle = null)
    {
        if (!IsPaused) return;
        (IsPaused, Pauses) = (false, Pauses + 1);
        NodeEvent[] late = [.. deferred];
        deferred.Clear();
        shuffle?.Shuffle(late);
        foreach (NodeEvent one in late) scheduler.At(scheduler.NowTicks, one);
    }

    /// <summary>Ends the process at once. None of its events happens any more.</summary>
    public void Kill()
    {
        if (!IsAlive) return;
        IsAlive = false;
        deferred.Clear();
        Killed?.Invoke();
    }

    /// <summary>Schedules an action inside this process.</summary>
    public SimulatedEvent After(TimeSpan delay, Action action)
    {
        var what = new NodeActionEvent(this, action);
        scheduler.After(delay, what);
        return what;
    }

    internal void Defer(NodeEvent late) => deferred.Enqueue(late);
}

/// <summary>An event inside a process. It waits while the process is paused, and never happens once the process is dead.</summary>
public abstract class NodeEvent(SimulatedProcess process) : SimulatedEvent
{
    /// <summary>The process in which the event happens.</summary>
    public SimulatedProcess Process => process;

    /// <inheritdoc/>
    protected internal sealed override void Happen()
    {
        if (!process.IsAlive) return;
        if (process.IsPaused) process.Defer(this);
        else HappenInProcess();
    }

    /// <summary>Carries the event out. The process is running.</summary>
    protected abstract void HappenInProcess();
}

/// <summary>An event inside a process that runs a delegate.</summary>
public sealed class NodeActionEvent(SimulatedProcess process, Action action) : NodeEvent(process)
{
    /// <inheritdoc/>
    protected override void HappenInProcess() => action();
}
