namespace Gache.Simulation.Clock;

/// <summary>Something that happens at one time of the world.</summary>
public abstract class SimulatedEvent
{
    /// <summary>The time of the event, in ticks of 100 ns since the world began. It is valid while the event is scheduled.</summary>
    public long AtTicks { get; internal set; }

    /// <summary>True while the event is scheduled. It ends when the event happens or is cancelled.</summary>
    public bool IsScheduled => Sequence != NotScheduled;

    /// <summary>
    /// The order among events of the same time. It also distinguishes the event's valid place in the queue from abandoned ones.
    /// </summary>
    internal long Sequence { get; set; } = NotScheduled;

    internal const long NotScheduled = -1;

    /// <summary>Carries the event out.</summary>
    protected internal abstract void Happen();
}

/// <summary>An event that runs a delegate.</summary>
public sealed class ActionEvent(Action action) : SimulatedEvent
{
    /// <inheritdoc/>
    protected internal override void Happen() => action();
}
