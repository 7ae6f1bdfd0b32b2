using Gache.Cluster.Slots;
using Gache.Replication.Node;
using Gache.Store.Commands;

namespace Gache.Node.Clients;

/// <summary>The feature levels that limit the size of keys and values, as far as this node knows them.</summary>
/// <remarks>An unknown level counts as the latest, because a node that starts must not refuse a value that it took before.</remarks>
internal sealed class KnownLevels
{
    private uint reached; // a level never falls

    /// <summary>This node's shard; null while the node starts.</summary>
    public IShard? Shard { get; set; }

    /// <summary>Returns the map of all shards; null if the node knows no others.</summary>
    public Func<SlotMap?> Map { get; set; } = static () => null;

    /// <summary>True if a shard is below level 5. Its nodes may run a version that cannot read what other shards store.</summary>
    public bool IsAnyBelowFifth => IsAnyBelow(FeatureLevels.Fifth);

    /// <summary>True if a member has caught up with its shard, or if a node without a shard knows the level of another.</summary>
    public bool AreKnown => Shard?.Status is { Shard.IsNone: false } status ? status.HasCaughtUp : Map()?.LowestLevel is not null;

    /// <summary>Returns true if any shard is below a level.</summary>
    public bool IsAnyBelow(uint level) => IsOwnBelow(level) || Map()?.LowestLevel < level;

    /// <summary>Returns true if this node's shard is below a level.</summary>
    public bool IsOwnBelow(uint level)
    {
        if (reached >= level || Shard?.Status is not { HasCaughtUp: true } status) return false;
        reached = status.FeatureLevel;
        return reached < level;
    }
}
