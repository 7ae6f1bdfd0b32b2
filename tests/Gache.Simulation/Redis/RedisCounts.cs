using System.Collections.Concurrent;

namespace Gache.Simulation.Redis;

/// <summary>Counts what Redis clients have met, so that a test notices a workload that checks little. Worlds may share it.</summary>
/// <remarks>The name of a command counts the replies to it that were compared with a model.</remarks>
internal sealed class RedisCounts
{
    public const string Executed = "executed";
    public const string Refused = "refused";
    public const string Unknown = "unknown";
    public const string Conflicts = "conflicts of WATCH";
    public const string Tallies = "tallies";
    public const string SumsAcrossSlots = "sums across slots";
    public const string Scripts = "transfers by scripts";
    public const string Messages = "messages received";
    public const string SplitWrites = "MSETs across shards";
    public const string Orders = "orders";
    public const string Expiries = "expiries";
    public const string Flushes = "flushes";
    public const string Evictions = "evictions";
    public const string Invalidations = "invalidated keys";
    public const string DroppedCaches = "invalidated caches";
    public const string Jobs = "jobs";
    public const string Groups = "large transactions";
    public const string Wakings = "jobs after a long wait";
    public const string LostLeaders = "lost leaders";
    public const string ThroughFailover = "requests through a failover";

    private readonly ConcurrentDictionary<string, int> counts = new();

    /// <summary>Returns a count.</summary>
    public int this[string name] => counts.GetValueOrDefault(name);

    /// <summary>Adds one to a count.</summary>
    public void Add(string name) => counts.AddOrUpdate(name, 1, static (_, count) => count + 1);

    /// <inheritdoc/>
    public override string ToString() =>
        string.Join(", ", counts.OrderBy(static one => one.Key, StringComparer.Ordinal).Select(static one => $"{one.Value} {one.Key}"));
}
