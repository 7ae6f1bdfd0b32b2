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
        Assert.Null(Window(100));
    }

    [Fact]
    public void Single_large_commands_raise_none() => Assert.All([5_000, 5_000, 100, 5_000, 1_000, 1_000], ms => Assert.Null(Window(ms)));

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
