using Gache.Primitives;
using Gache.Raft;

namespace Gache.Replication.Membership;

/// <summary>
/// Decides whether learners follow closely enough to vote. It measures rounds. A round lasts until the learner has all entries that the log
/// had when the round began (thesis §4.2.1).
/// </summary>
internal sealed class CatchUp
{
    private const int MaxSilentTicks = 20;

    private readonly Dictionary<NodeId, (ulong Target, long StartTick)> rounds = [];

    public void Restart() => rounds.Clear();

    /// <summary>Returns true if the learner's latest round was short enough.</summary>
    /// <remarks>It may take a round trip and an election timeout: missing entries then delay the shard no more than an election.</remarks>
    public bool IsCaughtUp(FollowerStatus learner, ulong lastIndex, long tick, int electionTicks)
    {
        if (!rounds.TryGetValue(learner.Node, out (ulong Target, long StartTick) round))
        {
            rounds[learner.Node] = (lastIndex, tick);
            return false;
        }

        if (learner.Match < round.Target || learner.SilentTicks > MaxSilentTicks) return false;
        bool isShort = tick - round.StartTick <= electionTicks + learner.RoundTripTicks;
        if (!isShort) rounds[learner.Node] = (lastIndex, tick);
        return isShort;
    }
}
