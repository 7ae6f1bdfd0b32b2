using Gache.Cluster;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Applications;

/// <summary>Chooses the slot of a new application. The id gives the slot, so this chooses among the next serial numbers.</summary>
internal static class ApplicationPlaces
{
    /// <summary>So many serial numbers are tried. They have slots all over the range, so even a small shard has some of them.</summary>
    private const int Candidates = 512;

    /// <summary>An application counts with this much beside its keys, so that new and empty ones go to different shards.</summary>
    private const ulong BytesOfEach = 1 << 20;

    /// <summary>Returns the id of a new application in one slot; null if no serial number with a free slot is left.</summary>
    /// <param name="document">The present applications.</param>
    /// <param name="cluster">The cluster; null for a shard that stands alone.</param>
    public static int? ChooseId(AccessDocument document, ClusterNode? cluster)
    {
        HashSet<int> taken = [.. document.Applications.Select(static one => one.Slot).OfType<int>()];
        Dictionary<ShardId, ulong> loads = cluster is null ? [] : LoadsOf(cluster, taken);
        return Enumerable.Range(document.LastApplicationId + 1, Databases.MaxSerial - document.LastApplicationId)
            .Select(static serial => Databases.OneSlotFlag + serial)
            .Where(id => !taken.Contains(SlotOf(id)))
            .Take(Candidates)
            .Select(static id => (int?)id)
            .MinBy(id => cluster is null ? 0 : loads.GetValueOrDefault(cluster.Map.OwnerOf(SlotOf(id!.Value)).Shard, ulong.MaxValue));

        static int SlotOf(int id) => Databases.SlotOfApplication(id)!.Value;
    }

    /// <summary>Returns the bytes of each shard that has a living node.</summary>
    private static Dictionary<ShardId, ulong> LoadsOf(ClusterNode cluster, HashSet<int> taken) => cluster.View.Nodes
        .Where(static node => node.IsAlive && !node.Record.Shard.IsNone)
        .GroupBy(static node => node.Record.Shard)
        .ToDictionary(
            static shard => shard.Key,
            shard => shard.Max(static node => node.Load?.StoreBytes ?? 0)
                + (BytesOfEach * (ulong)taken.Count(slot => cluster.Map.OwnerOf(slot).Shard == shard.Key)));
}
