using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Space;

namespace Gache.Replication.Membership;

/// <summary>Lets this node wait for its place when it is new, and for a successor when it stops (P17). Owned by the step.</summary>
internal sealed class OwnVote(StepState state, MemberWatch watch, SpaceWatch space)
{
    private readonly RaftCore core = state.Core;
    private bool hasPlace;
    private int checkedSize;
    private long awaitUntilTick;

    /// <summary>The reason why the next machine must not stop yet; null if this node has its place.</summary>
    public string? Unplaced =>
        (hasPlace || IsPlaced) && !MissesVote ? null
        : space.IsOwnLow ? "this node has no vote, and its disk has too little free space for the data. Give it a larger disk"
        : !space.HasOwnMemoryForData ? "this node has no vote, and too little memory for the data. Give it a larger --max-memory"
        : state.Identity.IsSpare ? "this spare waits until all voters answer, or until it has replaced a silent one after --replace-after"
        : "this node waits for its vote, or until all voters answer. Stop no other node of its shard yet";

    private bool IsPlaced =>
        !core.IsConfigurationChanging && (core.Configuration.IsVoter(core.Id) || core.Configuration.Find(core.Id) is { IsSpare: true });

    /// <summary>True for a waiting node that has not taken a silent voter's place. It may have become unfit since it was ready.</summary>
    private bool MissesVote =>
        core.Configuration.IsLearner(core.Id) && !state.Identity.IsSpare && core.Configuration.Voters.Any(watch.IsSilent);

    /// <summary>Notes this node's place in a committed configuration.</summary>
    public void Tick()
    {
        if (!IsPlaced) return;
        hasPlace = true;
        Configuration present = core.Configuration;
        if (!present.IsSizeStated || present.Size == checkedSize) return;
        checkedSize = present.Size;
        if (state.Identity.Voters is > 0 and int option && option != present.Size) state.Logger.StoredSizeWins(option, present.Size);
    }

    /// <summary>Records whether the leader could release a voter. That word outlasts an election, but not the end of the shard.</summary>
    public void Hear(bool canReleaseVoter) => awaitUntilTick = canReleaseVoter ? state.NowTick + (2 * watch.SilentAfterTicks) : 0;

    /// <summary>Waits until it is committed that this node has no vote, or until nobody can take it.</summary>
    /// <param name="done">Completes after that.</param>
    /// <param name="untilTick">The latest tick for that.</param>
    public void AwaitRelease(TaskCompletionSource done, long untilTick)
    {
        bool isNeeded = core.Configuration.IsVoter(core.Id) || core.IsConfigurationChanging;
        if (!isNeeded || state.NowTick >= Math.Min(untilTick, awaitUntilTick) || state.IsStopping) done.TrySetResult();
        else state.AtNextTick(() => AwaitRelease(done, untilTick));
    }
}
