using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Store.Commands;

namespace Gache.Cluster.Tests.Moves;

/// <summary>Makes the leaders of other shards.</summary>
internal static class Peers
{
    /// <summary>Returns a leader with this cluster address.</summary>
    public static ClusterPeer At(string address, uint level = FeatureLevels.Latest) =>
        new(new NodeId(9), "a:1", address) { FeatureLevel = level };
}
