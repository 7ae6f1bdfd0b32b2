using Gache.Replication.Membership;
using Gache.Replication.Snapshots;

namespace Gache.Replication.Space;

/// <summary>Notices that somebody deleted files of the running node. Later writes would be lost with the process, so nothing more is acknowledged. Owned by the step.</summary>
/// <remarks>The node ends only while another member leads. Perhaps all members lost their files, and then the last one has the only copy, in memory.</remarks>
/// <param name="state">The state that the parts of the replica share.</param>
/// <param name="files">The snapshots.</param>
/// <param name="transfer">Hands leadership over.</param>
/// <param name="find">Returns a file that is missing, or null.</param>
/// <param name="stopWrites">Refuses all writes from now on, for the given reason.</param>
internal sealed class MissingFiles(
    StepState state, KeptFiles files, LeadershipTransfer transfer, Func<string?> find, Action<Alarm> stopWrites)
{
    private int looks; // how often a file was found missing

    /// <summary>True if the leader must propose nothing, not even the expiry of keys.</summary>
    /// <remarks>Without its folder the log cannot make its next segment. The write that needs one would end the only copy.</remarks>
    public bool HoldsProposals => looks > 0 && state.Log.IsNearlyFull;

    /// <summary>Checks whether all files are there.</summary>
    public void Look()
    {
        if (!state.IsLoading) files.LookForSnapshot(state.Core.SnapshotIndex);
        if (find() is not { } missing) return;
        string what = $"{missing} was deleted while the node was running";
        looks++;
        if (state.HasOtherVoters && !state.IsLeader && state.Core.IsLeaderHeard)
        {
            state.End(new NodeEnd(NodeEndReason.DiskFailed,
                $"{what}, so this node acknowledges no more writes. "
                + "Restart the node with --raft-join: it then copies the data from the other members"));
            return;
        }

        stopWrites(new Alarm(
            AlarmCode.FileDeleted,
            $"{what}, so this node refuses new writes: they would be lost when this process exits. "
            + "The existing data is only in memory. Before you stop the node, save it with gache backup FILE"
            + (state.HasOtherVoters ? ". If the shard has no leader, download /backup?min-index=1 from this node instead" : "")));

        // If another member can lead, this one can end. Each second time only: if the other lacks files too, the two would hand leadership to and fro for ever.
        if (looks % 2 == 1) transfer.TryNow();
    }
}
