using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd;

/// <summary>Checks that only a timeout with a measured stall lets a round begin again.</summary>
[ShortForm]
public sealed class StallMeterTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromHours(1); // no real stall is long enough for it

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 2)]
    [InlineData(int.MaxValue, StallMeter.MaxRounds)]
    public async Task A_timeout_counts_unless_the_machine_stalled_in_the_same_round(int stalledRounds, int expectedRounds)
    {
        var time = new LeapingTime();
        int rounds = 0;
        await Assert.ThrowsAsync<TimeLimitException>(() => StallMeter.RoundAsync(Limit, () =>
        {
            if (rounds++ < stalledRounds) time.Leap(Limit);
            throw new TimeLimitException("the answer is late");
        }, time));

        Assert.Equal(expectedRounds, rounds);
    }

    [Theory]
    [InlineData("a wrong count")]
    [InlineData("a wait that never ends")]
    [InlineData("a wrong count beside a timeout")]
    [InlineData("no memory")]
    public async Task A_stall_excuses_no_other_failure(string failure)
    {
        var time = new LeapingTime();
        int rounds = 0;
        Exception thrown = await Assert.ThrowsAnyAsync<Exception>(() => StallMeter.RoundAsync(Limit, () =>
        {
            rounds++;
            time.Leap(Limit);
            return failure switch
            {
                "a wrong count" => CountAsync(),
                "a wait that never ends" => Wait.UntilAsync("the write is there", () => Task.FromResult(false), TimeSpan.Zero),
                "a wrong count beside a timeout" => Task.WhenAll(Task.FromException(new TimeLimitException("late")), CountAsync()),
                _ => Task.FromException(new InsufficientMemoryException()),
            };
        }, time));

        Assert.Equal(1, rounds);
        Assert.IsNotType<TimeLimitException>(thrown);

        Task CountAsync() => Task.Run(() => Assert.Equal(0, rounds), TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData("-CLUSTERDOWN an election is running", true)]
    [InlineData("-ERR outcome unknown: read the key before you retry", true)]
    [InlineData("-TRYAGAIN the node did not answer in time; nothing was changed", true)]
    [InlineData("-TRYAGAIN the slot is moving", true)]
    [InlineData("-TRYAGAIN this node is sending too many large replies at once; nothing was changed", false)]
    [InlineData("-OOM the store is full", false)]
    [InlineData("-NOSCRIPT No matching script", false)]
    [InlineData("\"CLUSTERDOWN\"", false)]
    public void Only_some_errors_report_a_timeout(string reply, bool isTimeout) => Assert.Equal(isTimeout, RespClient.IsTimeout(reply));

    private sealed class LeapingTime : TimeProvider
    {
        private long ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref ticks);

        public void Leap(TimeSpan time) => Interlocked.Add(ref ticks, time.Ticks);
    }
}
