using System.Collections.Concurrent;
using Gache.Replication;

namespace Gache.Cluster.Gossip;

/// <summary>Turns the alarms of gossip, which are events, into alarms that last while they are repeated. Any thread may use it.</summary>
internal sealed class RecentAlarms
{
    /// <summary>A minute and a half. Gossip repeats an alarm after a minute if its cause is still there.</summary>
    private const long LastingTicks = 1_800;

    private readonly ConcurrentDictionary<GossipAlarmKind, (Alarm Alarm, long Tick)> raised = new();

    /// <summary>Begins an alarm, or prolongs it.</summary>
    public void Note(GossipAlarm alarm, long tick)
    {
        AlarmCode code = alarm.Kind switch
        {
            GossipAlarmKind.AnotherInstance => AlarmCode.IdInUse,
            GossipAlarmKind.AnotherCluster => AlarmCode.OtherCluster,
            _ => AlarmCode.GenerationNotSaved,
        };
        raised[alarm.Kind] = (new Alarm(code, alarm.Detail) { Subject = "gossip" }, tick);
    }

    /// <summary>Returns the alarms that last at this tick.</summary>
    public IEnumerable<Alarm> At(long tick) =>
        raised.Where(one => tick - one.Value.Tick < LastingTicks).Select(static one => one.Value.Alarm);
}
