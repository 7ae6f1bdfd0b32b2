using Gache.Cluster.Gossip;
using Gache.Replication;
using Gache.Replication.Membership;

namespace Gache.Node.Operate;

/// <summary>Tells from their addresses whether nodes share a machine.</summary>
internal static class Hosts
{
    /// <summary>Returns one spelling for the usual names of the loopback address.</summary>
    public static string Canonical(string host) => host is "localhost" or "::1" ? "127.0.0.1" : host;

    /// <summary>Returns true if this node's shard and the live members of all others are on one host, as on a laptop.</summary>
    public static bool AreOne(ReplicaStatus? own, GossipView? cluster)
    {
        IEnumerable<string> members = (own?.Members ?? []).Select(static member => Placement.HostOf(member.RaftAddress, member.ApiAddress));
        IEnumerable<string> others = (cluster?.Nodes ?? []).Where(static node => node.IsAlive && !node.Record.Shard.IsNone)
            .Select(static node => Placement.HostOf(node.Record.RaftAddress, node.Record.ApiAddress));
        return !members.Concat(others).Select(Canonical).Distinct().Skip(1).Any();
    }
}
