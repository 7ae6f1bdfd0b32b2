using Gache.Raft;
using Gache.Raft.Membership;
using Gache.Replication.Space;

namespace Gache.Replication.Membership;

/// <summary>Lets this node wait for its place when it is new, and for a successor when it stops (P17). Owned by the step.</summary>
internal sealed class OwnVote(StepState state, MemberWatch watch, KnownPeers peers, SpaceWatch space)
{
    /// <summary>A former voter waits so long for the decision on its vote. Then it is ready without it.</summary>
    private const long ClaimTicks = 1_500;

    private readonly RaftCore core = state.Core;
    private long? claimTick; // since when the configuration has a prompt claim of this node
    private bool hasPlace;
    private int checkedSize;
    private long awaitUntilTick;

    /// <summary>The reason why the next machine must not stop yet; null if this node has its place.</summary>
    public string? Unplaced =>
        (hasPlace || IsPlaced) && !MissesVote ? null
        : space.IsOwnLow ? "this node cannot become a voter: its disk has too little free space for the data. Give the node a larger disk"
        : !space.HasOwnMemoryForData ? "this node cannot become a voter: it has too little memory for the data. Raise its --max-memory"
        : AwaitsClaim ? "this node is waiting to become a voter again. Do not stop another node of its shard yet"
        : state.Identity.IsSpare ? "this spare is not ready until all voters answer, "
            + "or until it has replaced an unresponsive voter (after --replace-after)"
        : "this node is not ready until it becomes a voter, or until all voters answer. Do not stop another node of its shard yet";

    private bool AwaitsClaim => state.NowTick - claimTick < ClaimTicks;

    private bool IsPlaced => !core.IsConfigurationChanging && !AwaitsClaim
        && (core.Configuration.IsVoter(core.Id) || core.Configuration.Find(core.Id) is { IsSpare: true });

    /// <summary>True for a waiting node that has not taken a silent voter's place. It may have become unfit since it was ready.</summary>
    private bool MissesVote =>
        core.Configuration.IsLearner(core.Id) && !state.Identity.IsSpare && core.Configuration.Voters.Any(watch.IsSilent);

    /// <summary>Handles a change of the configuration in force. A node that has lost its vote must get its place anew.</summary>
    public void ConfigurationChanged()
    {
        bool hasClaim = core.Configuration.Find(core.Id) is { Claim: VoteClaim.Prompt };
        if (hasClaim && claimTick is null) hasPlace = false;
        claimTick = hasClaim ? claimTick ?? state.NowTick : null;
    }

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
        if (isNeeded && state.NowTick < Math.Min(untilTick, awaitUntilTick) && !state.IsStopping)
        {
            state.AtNextTick(() => AwaitRelease(done, untilTick));
            return;
        }

        bool mayStillVote = core.Configuration.Find(core.Id) is not { IsSpare: true, Claim: VoteClaim.None };
        if (isNeeded && mayStillVote) WarnIfSuccessorsWait();
        done.TrySetResult();
    }

    /// <summary>An operator who has started successors expects them to vote, and may delete this node's disk next.</summary>
    private void WarnIfSuccessorsWait()
    {
        string[] waiting =
        [
            .. core.Configuration.Members
                .Where(member => member.Id != core.Id && core.Configuration.IsLearner(member.Id) && member.Claim == VoteClaim.None)
                .Where(member => peers.ProcessOf(member.Id) is not { IsSpare: true })
                .Select(static member => member.ApiAddress),
        ];
        if (waiting.Length > 0) state.Logger.LeavesWithVote(string.Join(", ", waiting));
    }
}
