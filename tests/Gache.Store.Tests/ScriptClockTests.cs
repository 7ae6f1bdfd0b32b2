using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests;

/// <summary>The time of scripts.</summary>
public sealed class ScriptClockTests
{
    private static readonly Moment Now = new(0, Date: 1_800_000_000_000) { Microsecond = 7 };

    [Fact]
    public void It_rises_while_the_date_stands_still_or_falls_a_little()
    {
        var clock = new ScriptClock();
        ulong[] times = [clock.Next(Now), clock.Next(Now), clock.Next(Now with { Date = Now.Date - 5_000 })];
        Assert.Equal([1_800_000_000_000_007ul, 1_800_000_000_000_008, 1_800_000_000_000_009], times);
    }

    [Fact]
    public void A_leader_whose_clock_is_behind_continues_after_the_one_before()
    {
        (ScriptClock first, ScriptClock second) = (new(), new());
        ulong last = Enumerable.Range(0, 3_000).Max(_ => first.Next(Now));
        second.Follow(Now.Date);
        second.Follow(Now.Date - 2_000); // of a leader between them, whose clock is behind as well
        Assert.InRange(second.Next(Now with { Date = Now.Date - 2_000 }), last + 1, last + 100_000);
    }

    [Fact]
    public void A_clock_that_was_far_ahead_is_forgotten()
    {
        var clock = new ScriptClock();
        clock.Follow(Now.Date + 3_600_000);
        Assert.Equal(1_800_000_000_000_007ul, clock.Next(Now));
    }
}
