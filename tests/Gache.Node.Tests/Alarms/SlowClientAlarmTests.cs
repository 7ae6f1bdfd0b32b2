using System.Net;
using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Node.Alarms;
using Gache.Replication;
using Xunit;

namespace Gache.Node.Tests.Alarms;

/// <summary>The alarm names a client only if its commands hold the shard for a while.</summary>
public sealed class SlowClientAlarmTests
{
    private readonly SteppedTime time = new();
    private readonly SlowClientAlarm alarm;

    public SlowClientAlarmTests() => alarm = new SlowClientAlarm(time);

    [Fact]
    public void Lasting_slow_commands_raise_it_until_they_end()
    {
        Assert.Null(Window(3_000));
        Assert.Null(Window(3_000));
        Assert.StartsWith(
            "slow commands take about 62 % of the time, and other clients wait. Most of it is KEYS from 10.0.0.7 user=shop name=reports. "
            + "Send CLIENT KILL ID 7 to this node",
            Window(3_000)?.Text, StringComparison.Ordinal);
        Window(100);
        Window(100);
        Assert.Null(Window(100));
    }

    /// <summary>The shard rests for as long as such a script has run, so some windows see no end of it.</summary>
    [Theory]
    [InlineData(1_400)]
    [InlineData(3_000)]
    [InlineData(5_000)]
    [InlineData(30_000)]
    public void A_script_that_always_runs_into_the_time_limit_raises_it_for_good(int milliseconds)
    {
        for (int now = 100; now < 200_000; now += 100)
        {
            time.Advance(TimeSpan.FromMilliseconds(100));
            if (now % (2 * milliseconds) == milliseconds)
                alarm.Count(clientId: null, IPAddress.Loopback, "reports", "", "EVAL", 1_000L * milliseconds);

            string? text = alarm.Read()?.Text;
            if (now > 30_000) Assert.EndsWith("EVAL from 127.0.0.1 user=reports. Stop that program", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Single_large_commands_raise_none() =>
        Assert.All([5_000, 5_000, 100, 100, 100, 100, 5_000, 1_000, 100, 100], ms => Assert.Null(Window(ms)));

    [Fact]
    public void One_very_long_stop_raises_it() => Assert.Equal(AlarmCode.SlowLeader, Window(15_000)?.Code);

    private Alarm? Window(int milliseconds)
    {
        alarm.Count(clientId: 7, IPAddress.Loopback, "default", "", "EVAL", 100_000);
        alarm.Count(clientId: 7, IPAddress.Parse("::ffff:10.0.0.7"), "shop", "reports", "KEYS", 1_000L * milliseconds);
        time.Advance(TimeSpan.FromSeconds(5));
        return alarm.Read();
    }
}
