using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Cluster.Founding;

/// <summary>Other clusters whose nodes call this one, mostly because one of their nodes was at this address before. Any thread may report a call.</summary>
internal sealed class Strangers(string ownAddress)
{
    /// <summary>A cluster is forgotten after this many ticks (a minute) without a call.</summary>
    private const long ForgetTicks = 1_200;

    /// <summary>
    /// For this many ticks (five seconds), a caller may turn out to belong to the cluster that this node is about to find.
    /// </summary>
    private const long DoubtTicks = 100;

    private const int MostClusters = 8;

    private readonly Lock gate = new();
    private readonly Dictionary<ClusterId, Calls> clusters = [];

    /// <summary>Notes a call from a cluster to which this node does not belong, as far as it knows.</summary>
    public void Hear(Caller who, long tick)
    {
        lock (gate)
        {
            if (!clusters.TryGetValue(who.Cluster, out Calls? calls))
            {
                if (clusters.Count >= MostClusters) return;
                clusters.Add(who.Cluster, calls = new Calls(tick));
            }

            (calls.Last, calls.LastTick) = (who, tick);
            if (!who.Expected.IsNone) calls.Lost = who.Expected;
        }
    }

    /// <summary>Returns an alarm for each cluster, and forgets those that no longer call.</summary>
    public IReadOnlyList<Alarm> Alarms(ClusterId own, long tick)
    {
        lock (gate)
        {
            List<Alarm> alarms = [];
            foreach ((ClusterId cluster, Calls calls) in clusters)
            {
                if (cluster == own || tick - calls.LastTick > ForgetTicks) clusters.Remove(cluster);
                else if (own.IsNone && tick - calls.FirstTick < DoubtTicks) continue;
                else alarms.Add(new Alarm(AlarmCode.OtherCluster, Describe(calls.Last, calls.Lost, own)) { Subject = cluster.ToString() });
            }

            return alarms;
        }
    }

    private string Describe(Caller who, NodeId lost, ClusterId own)
    {
        string from = who.Host is { Length: > 0 } host ? $" ({host})" : "";
        string why = own.IsNone
            ? "no reachable node in --cluster-members belongs to that cluster"
            : $"it belongs to cluster {own}";
        return $"node {who.Node}{from} of cluster {who.Cluster} is trying to connect to this address ({ownAddress}). "
            + $"This node refuses the connections, because {why}. If a former node of that cluster used this address and is gone for good, "
            + $"run this command in that cluster: gache cluster forget {(lost.IsNone ? "NODE" : lost)}. "
            + "If this node should join that cluster, start it with --cluster-members and the address of one of its nodes";
    }

    private sealed class Calls(long tick)
    {
        public long FirstTick => tick;

        public long LastTick { get; set; }

        public Caller Last { get; set; }

        /// <summary>The node that they expect at this address. None if they did not say.</summary>
        public NodeId Lost { get; set; }
    }
}
