using Gache.Replication;

namespace Gache.Node.Life.Bootstrap;

/// <summary>Keeps the creator of a shard from being ready until the listed nodes vote. Before that, one disk is the majority.</summary>
/// <remarks>Any thread may use this.</remarks>
/// <param name="listed">How many addresses the list has.</param>
/// <param name="votersOption">The value of <c>--voters</c>; 0 without it.</param>
/// <param name="time">The clock.</param>
internal sealed class FirstVoters(int listed, int votersOption, TimeProvider time)
{
    /// <summary>The longest wait. A listed node may be a spare, or may have died since its consent.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>What <c>/readyz</c> says meanwhile.</summary>
    public const string Reason = "the shard is new, and waits for the nodes in --raft-join to become voters";

    private readonly int wanted = Math.Min(listed, votersOption == 1 ? 1 : 3);
    private long beganAt;
    private volatile bool isWaiting;
    private volatile bool isAlone; // true until a second member has a vote, or needs none

    /// <summary>Begins the wait, when this node has created a shard.</summary>
    public void Begin() => (beganAt, isWaiting, isAlone) = (time.GetTimestamp(), true, wanted > 1);

    /// <summary>Returns an alarm if the wait is over, and no listed node has come. Call this regularly.</summary>
    public Alarm? FindAlarm(ReplicaStatus status)
    {
        if (status.Members.Count(static one => one is { IsVoter: true } or { IsSpare: true, IsReachable: true }) > 1) isAlone = false;
        return !isAlone || AreLacking(status) ? null : new Alarm(
            AlarmCode.VotersLacking,
            $"the new shard {status.Shard} has only one voter, so its writes have only one copy. "
            + "Check /readyz of the other nodes in --raft-join, and that all nodes reach each other's raft ports");
    }

    /// <summary>Returns true while the wait lasts.</summary>
    public bool AreLacking(ReplicaStatus status)
    {
        if (!isWaiting) return false;
        int voters = Math.Max(1, status.Members.Count(static member => member.IsVoter));
        if (voters < wanted && time.GetElapsedTime(beganAt) < Patience) return true;
        isWaiting = false;
        return false;
    }
}
