using Gache.Replication;
using Gache.Store.Commands;

namespace Gache.Node.Settings;

/// <summary>Decides whether searches reply as in version 0.6. Without the setting <c>search-legacy</c>, feature levels decide.</summary>
/// <remarks>
/// The entry that raises a shard's level also stores the setting. A node outside that shard may learn the new level by gossip before
/// it compares its settings again. So the old level still counts for some ticks.
/// </remarks>
/// <param name="live">This node's settings.</param>
/// <param name="own">Returns the status of this node's replica; null while the node starts.</param>
/// <param name="lowestLevel">Returns the lowest level that any shard has announced; null if there is none.</param>
internal sealed class LegacySearch(LiveSettings live, Func<ReplicaStatus?> own, Func<uint?> lowestLevel)
{
    /// <summary>The ticks for which an old level still counts. A node compares its settings twice in that time.</summary>
    public const int GraceTicks = 2 * SettingsExchange.TicksBetweenComparisons;

    private volatile int graceTicksLeft;

    /// <summary>True if searches reply as in version 0.6. Any thread may read it.</summary>
    public bool IsOn =>
        live.Values.HasLegacySearch ?? (graceTicksLeft > 0 || IsAnnounced || FeatureLevels.HasLegacySearch(own()?.FeatureLevel ?? 0));

    private bool IsAnnounced => FeatureLevels.HasLegacySearch(lowestLevel() ?? 0);

    /// <summary>Call this once a second.</summary>
    public void Tick() => graceTicksLeft = IsAnnounced ? GraceTicks : Math.Max(0, graceTicksLeft - 1);
}
