using System.Globalization;
using Gache.Cluster.Gossip;
using Gache.Node.Operate;
using Gache.Replication;
using Gache.Replication.Membership;

namespace Gache.Node.Alarms;

/// <summary>Warns if the loss of one zone would stop this node's shard. See DESIGN.md.</summary>
internal static class ZoneAlarm
{
    /// <summary>A smaller shard survives the loss of no voter, wherever they are. Every shard begins so.</summary>
    private const int LeastVoters = 3;

    /// <summary>Returns the alarm, or null. All members of a shard get the same text.</summary>
    /// <param name="status">The status of this node's replica.</param>
    /// <param name="cluster">The other nodes; null without a cluster port.</param>
    public static Alarm? Of(ReplicaStatus status, GossipView? cluster)
    {
        MemberStatus[] voters = [.. status.Members.Where(static member => member.IsVoter)];
        if (voters.Length < LeastVoters || status.Own is null) return null;
        MemberStatus[][] zones = [.. voters.GroupBy(static voter => Hosts.Canonical(voter.Zone), static (_, all) => all.ToArray())];
        MemberStatus[] largest = zones.MaxBy(static zone => zone.Length)!;
        if (voters.Length - largest.Length > voters.Length / 2) return null;
        if (zones.Length == 1 && Hosts.AreOne(status, cluster)) return null;

        MemberStatus first = largest[0];
        string kind = first.Zone == Placement.HostOf(first.RaftAddress, first.ApiAddress) ? "host" : "zone";
        string addresses = string.Join(", ", largest.Select(static voter => voter.ApiAddress).Order(StringComparer.Ordinal));
        string share = string.Create(CultureInfo.InvariantCulture, $"{largest.Length} of its {voters.Length} voters");
        return new Alarm(
            AlarmCode.ZoneRisk,
            $"the loss of {kind} {first.Zone} would stop a shard: {share} are in that {kind} ({addresses}). "
            + "Spread the voters over three zones or machines: start a node in another zone, and run gache cluster replace");
    }
}
