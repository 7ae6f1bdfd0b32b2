using Gache.Primitives;
using Gache.Raft.Membership;

namespace Gache.Replication.Membership;

/// <summary>Notices members that lose and regain their vote again and again. Every member counts, so any next leader knows them.</summary>
internal sealed class VoteReturns(StepState state)
{
    private const long WindowTicks = 60_000; // ten minutes

    private readonly Dictionary<NodeId, (long? BeforeLast, long Last)> ticks = [];
    private Configuration before = Configuration.Empty;

    /// <summary>Returns true if a member has regained its vote twice within the window.</summary>
    public bool Flaps(NodeId member) => state.NowTick - ticks.GetValueOrDefault(member).BeforeLast < WindowTicks;

    /// <summary>Handles a change of the configuration in force.</summary>
    public void ConfigurationChanged()
    {
        Configuration present = state.Core.Configuration;
        foreach (Member member in before.Members.Where(one => one.Claim != VoteClaim.None))
        {
            if (!present.Voters.Contains(member.Id)) continue;
            ticks[member.Id] = (ticks.TryGetValue(member.Id, out (long?, long Last) known) ? known.Last : null, state.NowTick);
        }

        foreach (NodeId node in ticks.Keys)
        {
            if (present.Find(node) is null) ticks.Remove(node);
        }

        before = present;
    }
}
