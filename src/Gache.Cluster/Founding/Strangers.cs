using Gache.Cluster.Calls;
using Gache.Primitives;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Founding;

/// <summary>Other clusters whose nodes call this one, mostly because one of their nodes was at this address before. Any thread may report a call.</summary>
internal sealed class Strangers(string ownAddress, ILogger logger)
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

    /// <summary>Logs each cluster once, and forgets those that no longer call.</summary>
    public void Look(ClusterId own, long tick)
    {
        foreach (string words in Words(own, tick, onlyNew: true)) logger.StrangersCall(words);
    }

    /// <summary>Returns warnings for the operator, a sentence or two for each cluster.</summary>
    public IReadOnlyList<string> Words(ClusterId own, long tick, bool onlyNew = false)
    {
        lock (gate)
        {
            List<string> words = [];
            foreach ((ClusterId cluster, Calls calls) in clusters)
            {
                if (cluster == own || tick - calls.LastTick > ForgetTicks) clusters.Remove(cluster);
                else if ((own.IsNone && tick - calls.FirstTick < DoubtTicks) || (onlyNew && calls.IsLogged)) continue;
                else words.Add(Describe(calls.Last, calls.Lost, own));
                calls.IsLogged |= onlyNew;
            }

            return words;
        }
    }

    private string Describe(Caller who, NodeId lost, ClusterId own)
    {
        string from = who.Host is { Length: > 0 } host ? $" ({host})" : "";
        string why = own.IsNone ? "no node that answers at its --cluster-members belongs to that cluster" : $"it belongs to cluster {own}";
        return $"node {who.Node}{from} of cluster {who.Cluster} calls this address ({ownAddress}). This node refuses the calls, because {why}. "
            + $"If that cluster had a node here that is gone for good, type there: gache cluster forget {(lost.IsNone ? "NODE" : lost)}. If this node should join that cluster, start it with --cluster-members and the address of one of its nodes";
    }

    private sealed class Calls(long tick)
    {
        public long FirstTick => tick;

        public long LastTick { get; set; }

        public Caller Last { get; set; }

        /// <summary>The node that they expect at this address. None if they did not say.</summary>
        public NodeId Lost { get; set; }

        public bool IsLogged { get; set; }
    }
}
