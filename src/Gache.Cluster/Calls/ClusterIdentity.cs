using Gache.Primitives;

namespace Gache.Cluster.Calls;

/// <summary>The identity that a node sends when a connection to a cluster port begins.</summary>
/// <param name="Node">Its id. None before its folder is opened. Until then it neither calls others nor is called.</param>
/// <param name="Cluster">Its cluster. None while it seeks one.</param>
/// <param name="ProcessNonce">Differs between two processes of one node.</param>
public readonly record struct ClusterIdentity(NodeId Node, ClusterId Cluster, ulong ProcessNonce)
{
    /// <summary>The addresses at which the node finds its cluster (<c>--cluster-members</c>). Null for a node without a cluster port. They are not sent to others.</summary>
    public IReadOnlyList<string>? Members { get; init; }

    /// <summary>True while the node seeks its cluster. It then learns which one that is only from nodes that it dialled itself.</summary>
    public bool SeeksCluster => Cluster.IsNone && Members is not null && !Planted.Is(PlantedFault.FirstCallerJoined);

    /// <summary>
    /// Which earlier answer of DNS the node's calls take, and how long they wait for a fresh one. A node without a cluster could not
    /// notice that an earlier address leads to a stranger, whose answer would decide its bootstrap. A member does not believe
    /// "no such name": with <c>myhostname</c> in nsswitch.conf, the system also says that when the name servers are down.
    /// </summary>
    public (NameFallback Fallback, TimeSpan Limit) NameLookUp =>
        Cluster.IsNone ? (NameFallback.None, NameResolver.LongestWait) : (NameFallback.Always, CallTimes.Connect);

    /// <summary>Returns true if this node may introduce itself to the node that it has probed at an earlier address of a name.</summary>
    /// <param name="met">The node that is there.</param>
    /// <param name="expected">The node that this node expected. None if any node will do.</param>
    public bool Recognizes(in ClusterIdentity met, NodeId expected) => expected.IsNone ? met.Cluster == Cluster : met.Node == expected;

    /// <summary>Returns why the dialler must not be served here, in words that name both sides. Returns null if it may be served.</summary>
    /// <param name="dialler">The node that dialled.</param>
    /// <param name="expected">The node that it expected. None if any node will do.</param>
    /// <remarks>A node without a cluster may call any; two clusters never merge.</remarks>
    public string? MismatchWith(in ClusterIdentity dialler, NodeId expected)
    {
        if (!expected.IsNone && expected != Node) return $"this address belongs to node {Node}, not to node {expected}";
        if (dialler.Cluster.IsNone || Cluster == dialler.Cluster) return null;
        if (SeeksCluster)
        {
            return $"node {Node} has not joined its cluster yet, so it refuses connections from cluster {dialler.Cluster}. "
                + "The node will join only the cluster listed in its --cluster-members";
        }

        return Cluster.IsNone ? null : $"node {Node} belongs to cluster {Cluster}, but node {dialler.Node} belongs to cluster {dialler.Cluster}: two clusters never merge";
    }

    /// <summary>Returns why this node must not call the node that it met at an address, or null if it may.</summary>
    /// <param name="address">The address that was dialled.</param>
    /// <param name="met">The node that is there.</param>
    /// <param name="expected">The node that this node expected. None if any node will do.</param>
    /// <remarks>The first call would already make this node known to a foreign cluster.</remarks>
    public string? MismatchAt(string address, in ClusterIdentity met, NodeId expected)
    {
        if (met.MismatchWith(this, expected) is { } mismatch) return mismatch;
        return SeeksCluster && !met.Cluster.IsNone && !Members!.Contains(address)
            ? $"node {met.Node} belongs to cluster {met.Cluster}, but this node has not joined its own cluster yet" : null;
    }
}
