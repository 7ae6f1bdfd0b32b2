using Gache.Simulation.Clock;

namespace Gache.Simulation.Nodes;

/// <summary>
/// Calls a tick at a fixed interval of the machine's monotonic clock. After a pause, at most one missed tick is made up for.
/// </summary>
internal sealed class SimulatedTicker : NodeEvent, IDisposable
{
    private readonly EventScheduler scheduler;
    private readonly MachineClock clock;
    private readonly Action tick;
    private readonly long everyTicks;
    private long dueTicks;
    private bool isStopped;

    /// <summary>Starts to tick.</summary>
    public SimulatedTicker(EventScheduler scheduler, MachineClock clock, SimulatedProcess process, TimeSpan every, Action tick)
        : base(process)
    {
        (this.scheduler, this.clock, this.tick) = (scheduler, clock, tick);
        everyTicks = every.Ticks;
        dueTicks = clock.Ticks + everyTicks;
        scheduler.At(clock.WorldTicksAt(dueTicks), this);
    }

    /// <summary>Ends the ticks.</summary>
    public void Dispose() => isStopped = true;

    /// <inheritdoc/>
    protected override void HappenInProcess()
    {
        if (isStopped) return;
        dueTicks = Math.Max(dueTicks, clock.Ticks - everyTicks) + everyTicks;
        scheduler.At(clock.WorldTicksAt(dueTicks), this);
        tick();
    }
}
