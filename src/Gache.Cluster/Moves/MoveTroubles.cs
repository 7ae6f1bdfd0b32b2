using System.Globalization;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Cluster.Moves;

/// <summary>Moves that stand still, by target.</summary>
internal sealed class MoveTroubles(int troubleTicks)
{
    private readonly Dictionary<ShardId, (int Slots, int Handed, long Ticks, string Why)> found = [];

    /// <summary>An alarm for each target. Any thread may read it.</summary>
    public IReadOnlyList<Alarm> Alarms { get; private set; } = [];

    /// <summary>Starts a new look.</summary>
    public void Begin() => found.Clear();

    /// <summary>Adds slots that make no progress.</summary>
    /// <param name="target">The shard to which they are moving, or were moving.</param>
    /// <param name="slots">The number of slots.</param>
    /// <param name="handed">How many of them are handed over, and so served by nobody.</param>
    /// <param name="ticks">How long they have made no progress.</param>
    /// <param name="why">The latest reason.</param>
    public void Add(ShardId target, int slots, int handed, long ticks, string why)
    {
        if (ticks < troubleTicks) return;
        (int otherSlots, int otherHanded, long longest, string words) = found.GetValueOrDefault(target);
        found[target] = (otherSlots + slots, otherHanded + handed, Math.Max(ticks, longest), ticks >= longest ? why : words);
    }

    /// <summary>Ends the look. Publishes what was found.</summary>
    public void End()
    {
        if (found.Count == 0)
        {
            Clear();
            return;
        }

        var alarms = new List<Alarm>(found.Count);
        foreach ((ShardId target, (int Slots, int Handed, long Ticks, string Why) trouble) in found.OrderBy(pair => pair.Key))
        {
            double seconds = trouble.Ticks * ClusterTimes.Tick.TotalSeconds;
            string unserved = trouble.Handed == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $", and no shard serves {trouble.Handed} of them");
            string one = string.Create(CultureInfo.InvariantCulture,
                $"{trouble.Slots} slots that are moving to shard {target} have "
                + $"made no progress for {seconds:0} s{unserved}: {trouble.Why}");
            alarms.Add(new Alarm(AlarmCode.MoveStalled, one) { Subject = target.ToString() });
        }

        Alarms = alarms;
    }

    /// <summary>Forgets everything, because nothing moves or another node leads.</summary>
    public void Clear()
    {
        if (Alarms.Count > 0) Alarms = [];
    }
}
