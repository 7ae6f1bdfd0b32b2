using Gache.Primitives;

namespace Gache.Simulation.Clock;

/// <summary>
/// The world's time. Events happen one after another, ordered by time and then by when they were scheduled, on the caller's thread. Time
/// stands still during an event. Everything that happens later in a simulation comes from here, so that a seed decides the whole history.
/// </summary>
public sealed class EventScheduler
{
    /// <summary>So many events at one moment mean that some code spins. The time would never go on.</summary>
    private const long MaxEventsOfMoment = 1_000_000;

    private readonly PriorityQueue<SimulatedEvent, Moment> queue = new();
    private long nextSequence;
    private long eventsBeforeMoment;
    private int thread; // on which events happen; 0 before the first one
    private volatile string? intruder; // code that scheduled an event from another thread

    /// <summary>The time since the world began, in ticks of 100 ns.</summary>
    public long NowTicks { get; private set; }

    /// <summary>The time since the world began.</summary>
    public TimeSpan Now => new(NowTicks);

    /// <summary>The number of events that have happened.</summary>
    public long EventCount { get; private set; }

    /// <summary>The last event, even if it threw.</summary>
    public SimulatedEvent? Last { get; private set; }

    /// <summary>Schedules an event. Moves it if it was scheduled already.</summary>
    /// <param name="atTicks">
    /// The world's time in ticks. A time in the past means now, after everything that is already scheduled for now.
    /// </param>
    /// <param name="what">The event. It may be scheduled again after it happened.</param>
    public void At(long atTicks, SimulatedEvent what)
    {
        if (thread != 0 && thread != Environment.CurrentManagedThreadId) intruder ??= Environment.StackTrace;
        what.AtTicks = Math.Max(atTicks, NowTicks);
        what.Sequence = nextSequence++;
        queue.Enqueue(what, new Moment(what.AtTicks, what.Sequence));
    }

    /// <summary>Schedules an event after a delay.</summary>
    public void After(TimeSpan delay, SimulatedEvent what) => At(NowTicks + delay.Ticks, what);

    /// <summary>Schedules an action after a delay.</summary>
    /// <returns>The event, which <see cref="Cancel"/> accepts.</returns>
    public SimulatedEvent After(TimeSpan delay, Action action)
    {
        var what = new ActionEvent(action);
        After(delay, what);
        return what;
    }

    /// <summary>Cancels an event. Does nothing if it is not scheduled.</summary>
    public static void Cancel(SimulatedEvent what) => what.Sequence = SimulatedEvent.NotScheduled;

    /// <summary>Runs the next event.</summary>
    /// <param name="untilTicks">Events after this time stay scheduled.</param>
    /// <returns>The event. Null if there is none up to that time; the time is then <paramref name="untilTicks"/>.</returns>
    public SimulatedEvent? RunNext(long untilTicks)
    {
        Invariant.Holds(
            intruder is null, $"an event was scheduled from another thread, so the history depends on more than the seed:\n{intruder}");
        while (queue.TryPeek(out SimulatedEvent? what, out Moment moment) && moment.AtTicks <= untilTicks)
        {
            thread = Environment.CurrentManagedThreadId;
            queue.Dequeue();
            if (what.Sequence != moment.Sequence) continue; // cancelled or moved
            Invariant.Holds(moment.AtTicks >= NowTicks, $"an event of {moment.AtTicks} would happen at {NowTicks}");
            if (moment.AtTicks > NowTicks) eventsBeforeMoment = EventCount;
            Invariant.Holds(EventCount - eventsBeforeMoment < MaxEventsOfMoment, $"the time stands still at {Now}: some code spins");
            NowTicks = moment.AtTicks;
            EventCount++;
            what.Sequence = SimulatedEvent.NotScheduled;
            Last = what;
            what.Happen();
            return what;
        }

        if (untilTicks > NowTicks) (NowTicks, eventsBeforeMoment) = (untilTicks, EventCount);
        return null;
    }

    /// <summary>Runs all events up to a time.</summary>
    public void RunUntil(TimeSpan until)
    {
        while (RunNext(until.Ticks) is not null) { }
    }

    private readonly record struct Moment(long AtTicks, long Sequence) : IComparable<Moment>
    {
        public int CompareTo(Moment other) =>
            AtTicks != other.AtTicks ? AtTicks.CompareTo(other.AtTicks) : Sequence.CompareTo(other.Sequence);
    }
}
