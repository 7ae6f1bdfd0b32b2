using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Transport;
using Gache.Store.Commands;
using Gache.Store.Settings;

namespace Gache.Node.Life.Bootstrap;

/// <summary>Keeps a replaced first node from creating a second database. See DESIGN.md, "Bootstrap".</summary>
/// <param name="live">This node's settings, which hold the addresses.</param>
/// <param name="time">The clock.</param>
/// <param name="wouldCreateCluster">True if this node's own address needs the guard.</param>
/// <param name="claim">Tells the process at an address that a member was there.</param>
internal sealed class FounderGuard(LiveSettings live, TimeProvider time, bool wouldCreateCluster, Action<PeerAddress> claim)
{
    private const int MaxAddresses = 8;

    // Two nodes that enter their addresses at once overwrite each other, so each repeats it. With a full list that would never end.
    private int writesLeft = MaxAddresses;

    /// <summary>Enters this member's address if it needs the guard, and calls the addresses of replaced members.</summary>
    public void Check(ReplicaStatus status)
    {
        ClusterSettings known = live.Known.Cluster;
        PeerAddress[] founders = [.. Parse(known.TextOf(SettingId.Founders) ?? "")];
        if (status.Role == ReplicaRole.Leader || !status.IsLeaderHeard)
        {
            foreach (PeerAddress former in founders.Where(one => status.Dropped.Contains(one.Node)))
                if (status.Members.All(member => member.RaftAddress != former.RaftAddress)) claim(former);
        }

        if (status is not { IsLeaderHeard: true, HasCaughtUp: true, FeatureLevel: >= FeatureLevels.Fifth, Members.Count: > 1 }) return;
        if (status.Own is not { } self || writesLeft == 0) return;

        // A first node that has joined again by hand may still have its old line in a service's file. So an address stays in the list.
        var own = new PeerAddress(self.Node, self.RaftAddress);
        if (founders.Contains(own) || !(wouldCreateCluster || founders.Any(one => one.RaftAddress == own.RaftAddress))) return;
        writesLeft--;
        IEnumerable<string> lines = founders.Where(one => one.Node != own.Node && one.RaftAddress != own.RaftAddress)
            .Append(own).TakeLast(MaxAddresses).Select(static one => $"{one.Node} {one.RaftAddress}");
        ulong date = (ulong)Math.Max(0, time.GetUtcNow().ToUnixTimeMilliseconds());
        live.Merge(known.WithText(SettingId.Founders, string.Join('\n', lines), date));
    }

    private static IEnumerable<PeerAddress> Parse(string text)
    {
        foreach (string line in text.Split('\n'))
            if (line.Split(' ') is [var id, var address, ..] && NodeId.TryParse(id, out NodeId node)) yield return new(node, address);
    }
}
