namespace Gache.Replication.Tests.Replicas;

/// <summary>A monotonic clock that a test moves. It starts at the time of a machine that has run for long.</summary>
internal sealed class VirtualTime(TimeSpan uptime) : TimeProvider
{
    private long now = uptime.Ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public TimeSpan Now => new(now);

    /// <summary>Moves only the date.</summary>
    public TimeSpan DateError { get; set; }

    public void Advance(TimeSpan by) => now += by.Ticks;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(56) + Now + DateError;

    public override long GetTimestamp() => now;
}
