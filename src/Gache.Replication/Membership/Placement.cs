using Gache.Primitives;
using Gache.Raft.Membership;

namespace Gache.Replication.Membership;

/// <summary>Tells which members fail together: those of one machine, and those of one zone.</summary>
internal static class Placement
{
    /// <summary>Returns a member's machine, which is the host of its raft address.</summary>
    public static string HostOf(Member member) =>
        (HostPort.TryParse(member.RaftAddress, out HostPort address) || HostPort.TryParse(member.ApiAddress, out address)
            ? address.Host : member.RaftAddress).ToLowerInvariant();

    /// <summary>Returns a member's zone. Without a named one, its machine is its zone.</summary>
    public static string ZoneOf(Member member) => member.Zone.Length > 0 ? member.Zone : HostOf(member);

    /// <summary>Returns true if a majority of these voters is left after the loss of any one zone.</summary>
    public static bool OutlivesAnyZone(IReadOnlyCollection<Member> voters) =>
        voters.CountBy(ZoneOf).All(zone => voters.Count - zone.Value > voters.Count / 2);

    /// <summary>Returns how many more machines may fail, whichever they are, while a majority of the voters stays alive.</summary>
    /// <remarks>If all members share one host, as on a laptop, each counts as a machine.</remarks>
    public static int FailuresTolerated(Configuration configuration, Func<NodeId, bool> isAlive)
    {
        bool isOneHost = configuration.Members.DistinctBy(HostOf).Count() == 1;
        return configuration.IsJoint ? Math.Min(Of(configuration.Voters), Of(configuration.Outgoing)) : Of(configuration.Voters);

        int Of(IReadOnlyCollection<NodeId> voters)
        {
            Member[] alive = [.. voters.Where(isAlive).Select(voter => configuration.Find(voter)!)];
            int left = alive.Length;
            return alive.CountBy(voter => isOneHost ? voter.RaftAddress : HostOf(voter)).Select(machine => machine.Value).OrderDescending()
                .TakeWhile(lost => (left -= lost) > voters.Count / 2).Count();
        }
    }
}
