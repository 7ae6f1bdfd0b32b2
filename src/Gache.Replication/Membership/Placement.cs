using Gache.Primitives;
using Gache.Raft.Membership;

namespace Gache.Replication.Membership;

/// <summary>Tells which members fail together: those of one machine, and those of one zone.</summary>
public static class Placement
{
    /// <summary>Returns a member's machine, which is the host of its raft address.</summary>
    internal static string HostOf(Member member) => HostOf(member.RaftAddress, member.ApiAddress);

    /// <summary>Returns the host of a raft address in lower case, or that of the API address if the node has no raft port.</summary>
    public static string HostOf(string raftAddress, string apiAddress) =>
        (HostPort.TryParse(raftAddress, out HostPort address) || HostPort.TryParse(apiAddress, out address)
            ? address.Host : raftAddress).ToLowerInvariant();

    /// <summary>Returns a member's zone. Without a named one, its machine is its zone.</summary>
    internal static string ZoneOf(Member member) => member.Zone.Length > 0 ? member.Zone : HostOf(member);

    /// <summary>Returns true if a majority of these voters is left after the loss of any one zone.</summary>
    internal static bool OutlivesAnyZone(IReadOnlyCollection<Member> voters) =>
        voters.CountBy(ZoneOf).All(zone => voters.Count - zone.Value > voters.Count / 2);

    /// <summary>Returns the number of these voters that the loss of one zone may take.</summary>
    internal static int LargestZone(IEnumerable<Member> voters) => voters.CountBy(ZoneOf).Max(static zone => zone.Value);

    /// <summary>Returns how many more machines may fail, whichever they are, while a majority of the voters stays alive.</summary>
    /// <remarks>If all members share one host, as on a laptop, each counts as a machine.</remarks>
    internal static int FailuresTolerated(Configuration configuration, Func<NodeId, bool> isAlive)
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
