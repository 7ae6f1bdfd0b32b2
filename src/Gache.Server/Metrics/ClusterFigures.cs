using Gache.Cluster;
using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;

namespace Gache.Server.Metrics;

/// <summary>The figures of a node's part in the cluster. Each figure is computed when it is read.</summary>
internal sealed class ClusterFigures(ClusterNode cluster, CallCounters calls)
{
    /// <summary>The counters of gossip.</summary>
    public GossipCounters Gossip => cluster.GossipCounters;

    /// <summary>The counters of calls between nodes.</summary>
    public CallCounters Calls => calls;

    /// <summary>The number of slots that no shard is known to own.</summary>
    public int SlotsUnassigned => cluster.Unassigned().Count;

    /// <summary>The number of slots whose shard has no known live leader.</summary>
    public int SlotsUnreachable => cluster.Unreachable().Count;

    /// <summary>The number of slots that this node is working on as their source.</summary>
    public int SlotsUnderWay => cluster.SlotsUnderWay;

    /// <summary>The number of slots that this node has moved to other shards since it started.</summary>
    public long SlotsMoved => cluster.SlotsMoved;

    /// <summary>The number of warnings for an operator, as in <c>/readyz</c>.</summary>
    public int Warnings => cluster.Alarms.Count;

    /// <summary>Returns how many known nodes of the cluster are alive, or how many are not. This node counts, too.</summary>
    public int CountNodes(bool isAlive) => cluster.View.WithoutFormerMembers().Count(node => node.IsAlive == isAlive);
}
