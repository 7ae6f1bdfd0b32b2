using Gache.Primitives;

namespace Gache.Simulation.Clock;

/// <summary>
/// The clocks of one machine. The monotonic clock runs a little fast or slow, and may leap forward or stand still, as in a frozen
/// virtual machine. The wall clock can be set to anything, as by an operator or a time server.
/// </summary>
public sealed class MachineClock(EventScheduler scheduler)
{
    /// <summary>
    /// The greatest drift: 10 %. That is far more than in real hardware, so that nothing can rely on the rate of a clock.
    /// </summary>
    public const int MaxDriftPartsPerMillion = 100_000;

    private const long Million = 1_000_000;
    private static readonly DateTimeOffset Epoch = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private long baseWorldTicks;
    private long baseTicks;
    private long rate = Million;
    private TimeSpan wallOffset;
    private long frozenTicks;
    private TimeSpan excusedUntil; // in the world's time

    /// <summary>Raised when the monotonic clock leapt or changed its rate. Timers then end at other times of the world.</summary>
    public event Action? Changed;

    /// <summary>The monotonic clock in ticks of 100 ns.</summary>
    public long Ticks => baseTicks + ((scheduler.NowTicks - baseWorldTicks) * rate / Million);

    /// <summary>The sum of all leaps.</summary>
    public TimeSpan Leapt { get; private set; }

    /// <summary>The wall clock.</summary>
    public DateTimeOffset UtcNow => Epoch + new TimeSpan(Ticks) + wallOffset;

    /// <summary>The latest time that the wall clock has ever shown.</summary>
    public DateTimeOffset LatestUtc
    {
        get => field > UtcNow ? field : UtcNow;
        private set;
    }

    /// <summary>True from <see cref="Freeze"/> until a lease from before it must have ended.</summary>
    public bool HasJustStood => scheduler.Now < excusedUntil;

    /// <summary>Stops both clocks until <see cref="Thaw"/>. Nothing may run on the machine meanwhile.</summary>
    public void Freeze() => (frozenTicks, excusedUntil) = (Ticks, TimeSpan.MaxValue);

    /// <summary>Lets the clocks continue from the time at which they were frozen.</summary>
    public void Thaw()
    {
        (baseTicks, baseWorldTicks, excusedUntil) = (frozenTicks, scheduler.NowTicks, scheduler.Now + TimeSpan.FromMilliseconds(12));
        Changed?.Invoke();
    }

    /// <summary>Makes the monotonic clock run fast (positive) or slow (negative) from now on.</summary>
    public void SetDrift(int partsPerMillion)
    {
        Invariant.Holds(Math.Abs(partsPerMillion) <= MaxDriftPartsPerMillion, $"a drift of {partsPerMillion} ppm");
        Rebase(TimeSpan.Zero);
        rate = Million + partsPerMillion;
        Changed?.Invoke();
    }

    /// <summary>Moves the monotonic clock forward, and the wall clock with it. A monotonic clock never goes back.</summary>
    public void Leap(TimeSpan forward)
    {
        Invariant.Holds(forward >= TimeSpan.Zero, $"a monotonic clock cannot go back by {forward}");
        Rebase(forward);
        Leapt += forward;
        Changed?.Invoke();
    }

    /// <summary>Moves only the wall clock, forward or back.</summary>
    public void SetWallClock(TimeSpan by) => (LatestUtc, wallOffset) = (LatestUtc, wallOffset + by);

    /// <summary>Returns the earliest world time, in ticks, at which the monotonic clock shows at least <paramref name="ticks"/>.</summary>
    public long WorldTicksAt(long ticks)
    {
        long ahead = ticks - baseTicks;
        return ahead <= 0 ? scheduler.NowTicks : Math.Max(scheduler.NowTicks, baseWorldTicks + (((ahead * Million) + rate - 1) / rate));
    }

    private void Rebase(TimeSpan leap)
    {
        baseTicks = Ticks + leap.Ticks;
        baseWorldTicks = scheduler.NowTicks;
    }
}
