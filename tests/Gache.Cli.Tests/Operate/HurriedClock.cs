namespace Gache.Cli.Tests.Operate;

/// <summary>A clock on which every wait ends soon. The time advances by the length of the wait.</summary>
/// <remarks>The waits keep a fraction of their length. Otherwise half a minute would pass on this clock before a busy machine has answered a request.</remarks>
internal sealed class HurriedClock : TimeProvider
{
    private const int Hurry = 10;

    private long ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Read(ref ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Interlocked.Add(ref ticks, Math.Max(0, dueTime.Ticks));
        return System.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime / Hurry : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }
}
