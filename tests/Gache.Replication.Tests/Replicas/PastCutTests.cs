using Gache.Raft.Log;
using Gache.Replication.Past;
using Gache.Store.Time;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>The place of a moment in a log (P16).</summary>
public sealed class PastCutTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_moment_that_the_dates_leap_over_by_days_is_refused_if_a_clock_went_back_before_the_snapshot(uint setbacks)
    {
        const ulong Day = 86_400_000;
        var calendar = new StoreCalendar(FirstDate: Day, Offset: (long)(30 * Day), setbacks, RepeatedUntil: 0);
        var cut = new PastCut(default, new PastStart(null, 0, calendar, 0), new PastMoment(99 * Day));
        Assert.False(cut.Includes(new Entry(1, 1, EntryKind.Command, StoreCalendar.EncodeCommand(5, 100 * Day))));

        if (setbacks == 0) Assert.Equal(99 * Day, cut.Finish().Date); // the shard was only switched off
        else Assert.Equal(PastFault.Ambiguous, Assert.Throws<PastRefusedException>(() => cut.Finish()).Fault);
    }
}
