using Gache.Replication;

namespace Gache.Node.Life.Bootstrap;

/// <summary>
/// Keeps the node that has created a shard from a list unready until the other listed nodes vote. Before that, one disk is the majority.
/// </summary>
/// <remarks>Any thread may use this.</remarks>
/// <param name="listed">How many addresses the list has.</param>
/// <param name="votersOption">The value of <c>--voters</c>; 0 without it.</param>
/// <param name="time">The clock.</param>
internal sealed class FirstVoters(int listed, int votersOption, TimeProvider time)
{
    /// <summary>The longest wait. A listed node may be a spare, or may have died since its consent.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>What <c>/readyz</c> says meanwhile.</summary>
    public const string Reason = "this node has created its shard, and waits until the other listed nodes vote";

    private readonly int wanted = Math.Min(listed, votersOption == 1 ? 1 : 3);
    private long createdAt;
    private volatile bool isWaiting;

    /// <summary>Begins the wait.</summary>
    public void NoteCreated() => (createdAt, isWaiting) = (time.GetTimestamp(), true);

    /// <summary>Returns true while the wait lasts.</summary>
    public bool AreLacking(ReplicaStatus status)
    {
        if (!isWaiting) return false;
        int voters = Math.Max(1, status.Members.Count(static member => member.Role != "learner"));
        if (voters < wanted && time.GetElapsedTime(createdAt) < Patience) return true;
        isWaiting = false;
        return false;
    }
}
