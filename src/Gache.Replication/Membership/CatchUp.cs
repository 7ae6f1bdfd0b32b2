using Gache.Primitives;
using Gache.Raft;

namespace Gache.Replication.Membership;

/// <summary>
/// Decides whether members follow closely enough to vote. It measures rounds. A round lasts until the member has all entries that the log
/// had when the round began (thesis §4.2.1). Owned by the leader's step.
/// </summary>
internal sealed class CatchUp(RaftCore core)
{
    private const int MaxSilentTicks = 20;

    private readonly Dictionary<NodeId, Round> rounds = [];

    /// <summary>Forgets all rounds, because this node begins to lead or the members have changed.</summary>
    public void Restart() => rounds.Clear();

    /// <summary>Ends the rounds that are complete, and begins the next ones.</summary>
    /// <remarks>A round may take a round trip and an election timeout. Missing entries then cost no more than an election.</remarks>
    public void Tick(long tick)
    {
        foreach (Raft.Membership.Member member in core.Configuration.Members)
        {
            if (core.FindFollower(member.Id) is not { } follower) continue;
            if (!rounds.TryGetValue(member.Id, out Round round)) round = new Round(core.LastIndex, tick, WasShort: false);
            bool isShort = follower.Match >= core.LastIndex || tick - round.StartTick <= core.MaxElectionTicks + follower.RoundTripTicks;
            rounds[member.Id] = follower.Match >= round.Target
                ? new Round(core.LastIndex, tick, isShort)
                : round with { WasShort = round.WasShort && isShort };
        }
    }

    /// <summary>Returns true if the member is the leader, or if it answers and its latest round was short enough.</summary>
    public bool IsCaughtUp(NodeId member) =>
        member == core.Id || (rounds.GetValueOrDefault(member).WasShort && core.FindFollower(member) is { SilentTicks: <= MaxSilentTicks });

    private readonly record struct Round(ulong Target, long StartTick, bool WasShort);
}
