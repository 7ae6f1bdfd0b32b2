using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Node.Alarms;
using Gache.Replication;
using Xunit;
using static Gache.Lifecycle.Tests.Voters;

namespace Gache.Node.Tests.Alarms;

/// <summary>Too few voters, or too many in one zone, raise an alarm only when that is no passing state of a change.</summary>
public sealed class VoterAlarmsTests
{
    private readonly SteppedTime time = new();
    private readonly VoterAlarms alarms;

    public VoterAlarmsTests() => alarms = new VoterAlarms(time);

    [Fact]
    public void One_voter_of_three_raises_an_alarm_and_a_joiner_gets_time_for_its_copy()
    {
        MemberStatus joiner = In("b", 2) with { Role = "learner", Priority = 1 };
        Assert.Empty(Raised(In("a", 1)));

        time.Advance(VoterAlarms.ChangeTime);
        Assert.Equal([AlarmCode.VotersLacking], Raised(In("a", 1)));
        Assert.Equal([AlarmCode.VotersLacking], Raised(In("a", 1), joiner with { IsGone = true }));
        Assert.Empty(Raised(In("a", 1), joiner));

        time.Advance(VoterAlarms.CopyTime);
        Assert.Equal([AlarmCode.VotersLacking], Raised(In("a", 1), joiner));
        Assert.Empty(Raised(In("a", 1), In("b", 2), In("c", 3)));
    }

    [Fact]
    public void A_fourth_voter_in_a_used_zone_is_a_risk_only_if_it_stays()
    {
        MemberStatus[] swap = [In("a", 1), In("b", 2), In("c", 3), In("c", 4)];
        Assert.Empty(Raised(swap));

        time.Advance(VoterAlarms.ChangeTime);

        Assert.Equal([AlarmCode.ZoneRisk], Raised(swap));
    }

    private static MemberStatus In(string zone, byte number) => Voter(number) with { Zone = zone };

    private AlarmCode[] Raised(params MemberStatus[] members) =>
        [.. alarms.Of(StatusOf(members) with { Size = 3 }, cluster: null).Select(static alarm => alarm.Code)];
}
