using Gache.Replication;

namespace Gache.Node.Life.Bootstrap;

/// <summary>
/// Waits until the listed nodes of a new shard vote. Before that, one disk is the majority: no init is done, and the creator is not ready.
/// </summary>
/// <remarks>Any thread may use this.</remarks>
/// <param name="listed">How many addresses the list has.</param>
/// <param name="votersOption">The value of <c>--voters</c>; 0 without it.</param>
/// <param name="time">The clock.</param>
internal sealed class FirstVoters(int listed, int votersOption, TimeProvider time)
{
    /// <summary>The longest wait. A listed node may be a spare, or may have died since its consent.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>What <c>/readyz</c> and an init say meanwhile.</summary>
    public const string Reason = "the shard is new, and waits for the nodes in --raft-join to become voters";

    private readonly int wanted = Math.Min(listed, votersOption == 1 ? 1 : 3);
    private long beganAt;
    private volatile bool isWaiting;

    /// <summary>True if this process has created the shard.</summary>
    public bool IsCreator { get; private set; }

    /// <summary>Begins the wait, when this node has created or joined a shard.</summary>
    public void Begin(bool isCreator) => (IsCreator, beganAt, isWaiting) = (isCreator, time.GetTimestamp(), true);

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
