namespace Gache.Store.Effects;

/// <summary>Adds up the time in which commands store the records and items that earlier ones have deferred.</summary>
/// <remarks>It is not their own run time. Otherwise flow control would take a lock's script for slow beside a deep pipeline.</remarks>
public sealed class CatchUpTime
{
    private long microseconds;

    /// <summary>The clock, in microseconds.</summary>
    public Func<long> Clock { get; set; } = static () => 0;

    /// <summary>The time on a clock that stands still while a command catches up, in microseconds.</summary>
    public long OwnNow => Clock() - microseconds;

    /// <summary>Leaves out the time since <see cref="OwnNow"/> had this value.</summary>
    internal void LeaveOutSince(long ownNow) => microseconds += OwnNow - ownNow;
}
