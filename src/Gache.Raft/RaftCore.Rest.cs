using Gache.Raft.Replication;

namespace Gache.Raft;

/// <summary>A leader without requests rests: it sends heartbeats less often. It announces that first, so followers do not miss it and are not woken for nothing.</summary>
/// <remarks>No promise depends on this, as none depends on time. A follower that misses the announcement stands too early and loses the pre-vote (thesis §9.6).</remarks>
public sealed partial class RaftCore
{
    private int idleTicks; // on the leader: ticks since anything but time changed its state
    private int restTicks; // how much longer than usual the leader is silent, as its last heartbeat said; 0 as soon as anything else is heard from it

    /// <summary>True while the leader (this node, or the one it follows) has announced longer silences than usual.</summary>
    public bool IsResting => restTicks > 0;

    /// <summary>The number of ticks between two heartbeats of this leader, as its followers know it.</summary>
    private int HeartbeatInterval => options.HeartbeatTicks + restTicks;

    /// <summary>Ends the rest, because something happens on this leader. The next heartbeat comes at the usual time.</summary>
    private void Rouse() => (idleTicks, restTicks) = (0, 0);

    /// <summary>Decides at each heartbeat whether the leader rests after it. It does only if every connected follower lacks nothing and agreed to wait that long.</summary>
    private void RestIfIdle()
    {
        bool mayRest = idleTicks >= options.IdleTicks && commitIndex == log.LastIndex && !IsTransferring;
        if (mayRest)
        {
            foreach (Progress follower in followers.Values) mayRest &= follower.SilentTicks >= MaxElectionTicks || LetsRest(follower);
        }

        restTicks = mayRest ? options.RestTicks : 0;
    }

    private bool LetsRest(Progress follower) =>
        follower.PatienceTicks >= options.RestTicks && follower.State == ProgressState.Replicate && follower.Match == log.LastIndex;
}
