using Gache.Raft;

namespace Gache.Replication.Membership;

/// <summary>Holds repairs for a time, because an operator wants it. The configuration has the date of the end. Owned by the step.</summary>
/// <remarks>The store's time would not do: after a restart of all members it continues from the last write, maybe days ago.</remarks>
internal sealed class Maintenance(StepState state)
{
    /// <summary>The longest time for which repairs are held.</summary>
    public static readonly TimeSpan Longest = TimeSpan.FromDays(7);

    private readonly RaftCore core = state.Core;

    /// <summary>The time for which repairs are still held, by this machine's clock.</summary>
    public TimeSpan Left => core.Configuration.HeldUntil is > 0 and ulong until
        ? TimeSpan.FromMilliseconds(Math.Clamp((double)until - Date, 0, Longest.TotalMilliseconds))
        : TimeSpan.Zero;

    /// <summary>True if the configuration still holds repairs although the time is over. The leader then ends that.</summary>
    public bool IsOver => core.Configuration.HeldUntil != 0 && Left == TimeSpan.Zero;

    /// <summary>The warning for operators; null while repairs are not held.</summary>
    public Alarm? Alarm => Left == TimeSpan.Zero ? null : new Alarm(
        AlarmCode.Maintenance,
        $"maintenance: dead members are not replaced for the next {Math.Ceiling(Left.TotalMinutes)} min. "
        + "To end the maintenance now, run gache cluster maintenance off");

    private ulong Date => state.Clock.MachineDate;

    /// <summary>Returns the date at which a maintenance ends that begins now; 0 for no time.</summary>
    public ulong EndOf(TimeSpan time) =>
        time <= TimeSpan.Zero ? 0 : Date + (ulong)Math.Min(time.TotalMilliseconds, Longest.TotalMilliseconds);
}
