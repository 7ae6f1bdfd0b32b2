using Gache.Primitives;

namespace Gache.Cluster.Gossip.Peers;

/// <summary>Finds the cluster of a node that is in no shard: the one that the nodes at its <c>--cluster-members</c> belong to.</summary>
/// <remarks>
/// Only the answer of a member that this node dialled counts. A node that calls proves nothing, because it may look for one that was at this address
/// before. The owner of gossip calls every method.
/// </remarks>
internal sealed class ClusterSearch
{
    /// <summary>After this time the members that have answered decide. The others are taken to be down.</summary>
    private static readonly TimeSpan MostWaiting = TimeSpan.FromSeconds(2);

    /// <summary>After this time without an answer from any member, the folder's memory decides.</summary>
    private static readonly TimeSpan MostSilence = TimeSpan.FromSeconds(5);

    private readonly string[] members;
    private readonly ClusterId remembered;
    private readonly Dictionary<string, ClusterId> told = []; // by address; none: the node is in no cluster yet
    private readonly Dictionary<string, string> silent = []; // by address: why there was no answer

    /// <summary>Starts a search.</summary>
    /// <param name="ownAddress">This node's own cluster address, which says nothing.</param>
    /// <param name="members">The addresses that the operator named.</param>
    /// <param name="saved">The cluster and members that the folder has from earlier starts.</param>
    public ClusterSearch(string ownAddress, IReadOnlyList<string> members, IPeerStore saved)
    {
        this.members = [.. members.Where(address => address != ownAddress).Distinct()];

        // The operator may have named the members of another cluster since.
        bool isSameLine = this.members.Length == 0 || saved.ReadMembers().Concat(saved.ReadPeers().Select(peer => peer.ClusterAddress)).Any(this.members.Contains);
        remembered = isSameLine ? saved.ReadCluster() : default;
    }

    /// <summary>True if a member has said which cluster it belongs to. The folder's memory alone may be out of date.</summary>
    public bool IsProven => told.Values.Any(cluster => !cluster.IsNone);

    /// <summary>Notes that a node answered at an address that this node dialled.</summary>
    public void Heard(string address, ClusterId cluster)
    {
        if (!members.Contains(address)) return;
        told[address] = cluster;
        silent.Remove(address);
    }

    /// <summary>Notes that there was no answer at an address that this node dialled, or that only this node itself answered there.</summary>
    public void Missed(string address, string why)
    {
        if (members.Contains(address)) silent[address] = why; // the member's earlier answer still counts
    }

    /// <summary>Returns the cluster that this node belongs to, or none while that is not clear.</summary>
    /// <param name="searched">How long the search has gone on.</param>
    public ClusterId Found(TimeSpan searched)
    {
        ClusterId[] clusters = [.. told.Values.Where(cluster => !cluster.IsNone).Distinct()];
        bool haveAllSpoken = Array.TrueForAll(members, member => told.ContainsKey(member) || silent.ContainsKey(member));
        return clusters.Length switch
        {
            0 => members.Length == 0 || searched > MostSilence ? remembered : default,
            1 => haveAllSpoken || searched > MostWaiting ? clusters[0] : default,
            _ => clusters.Contains(remembered) ? remembered : default,
        };
    }

    /// <summary>Returns the problems with the members that an operator should know. Empty if there are none.</summary>
    /// <param name="own">The cluster that this node belongs to, or none.</param>
    /// <param name="isInShard">True if the node's folder says so, and not only the members.</param>
    public string Words(ClusterId own, bool isInShard)
    {
        string[] wrong = [.. members.Where(member => told.GetValueOrDefault(member) is { IsNone: false } cluster && cluster != own).Select(member => $"{member} is a node of cluster {told[member]}")];
        if (!own.IsNone)
        {
            return wrong.Length == 0 ? "" : $"--cluster-members names another cluster: {string.Join(", ", wrong)}, but this node belongs to cluster {own}. "
                + (isInShard ? "Restart this node without that address" : "This node stays in its current cluster until it is restarted");
        }

        if (told.Values.Where(static cluster => !cluster.IsNone).Distinct().Count() > 1)
        {
            return $"--cluster-members names several clusters, so this node joins none of them: {string.Join(", ", wrong)}. "
                + "Restart this node with the addresses of only one cluster";
        }

        return string.Join("; ", members.Where(member => told.ContainsKey(member) || silent.ContainsKey(member)).Select(member =>
            silent.TryGetValue(member, out string? why) ? $"{member}: {why}"
            : told[member].IsNone ? $"{member} has not joined a cluster yet"
            : $"{member} has answered"));
    }
}
