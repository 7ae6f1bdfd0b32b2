using Gache.Tests;

namespace Gache.EndToEnd;

/// <summary>Checks that only a measured stall lets a failed round begin again.</summary>
public sealed class StallMeterTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromHours(1); // no real stall is long enough for it

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    [InlineData(int.MaxValue, StallMeter.MaxRounds)]
    public async Task A_failure_counts_unless_the_machine_stalled_in_the_same_round(int stalledRounds, int expectedRounds)
    {
        var time = new LeapingTime();
        int rounds = 0;
        await Assert.ThrowsAsync<InvalidOperationException>(() => StallMeter.RoundAsync(Limit, () =>
        {
            if (rounds++ < stalledRounds) time.Leap(Limit);
            throw new InvalidOperationException("a fault of the product");
        }, time));

        Assert.Equal(expectedRounds, rounds);
    }

    private sealed class LeapingTime : TimeProvider
    {
        private long ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref ticks);

        public void Leap(TimeSpan time) => Interlocked.Add(ref ticks, time.Ticks);
    }
}
