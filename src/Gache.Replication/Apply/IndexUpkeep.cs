using Gache.Replication.Proposals;
using Gache.Replication.Space;
using Gache.Store.Changes;

namespace Gache.Replication.Apply;

/// <summary>Gives the search indexes their time, so that they follow apply and other requests go on. Owned by the step.</summary>
/// <param name="state">The replica's state.</param>
/// <param name="space">Knows the limit of the store.</param>
/// <param name="loan">Lends the store for large documents.</param>
/// <param name="handOver">Runs an action on another thread.</param>
internal sealed class IndexUpkeep(StepState state, SpaceWatch space, StoreLoan loan, Action<Action> handOver)
{
    private readonly DerivedIndexes? indexes = state.Store.Indexes;
    private IndexWork left;
    private bool isResting; // until the other thread asks for the next slice
    private bool isStarting = true;
    private bool hasLogged; // in this start

    /// <summary>True until the indexes have followed a start or a loaded snapshot. A later <c>FT.CREATE</c> does not count.</summary>
    public bool IsRebuilding => isStarting && (left & ~IndexWork.Keys) != IndexWork.None;

    /// <summary>True while changed keys are not indexed. A leader then proposes nothing.</summary>
    /// <remarks>So writes cannot outrun the indexes, and each check of the memory sees what all applied writes need.</remarks>
    public bool IsBehind { get; private set; }

    /// <summary>A store may have been full before its restart, and its indexes must fit again.</summary>
    /// <remarks>A node plans for a quarter above its limit. With more, the system could kill it at each start.</remarks>
    private long FreeBytes => (Math.Min(space.OwnLimitBytes, long.MaxValue / 4) / 4 * (isStarting ? 5 : 4)) - state.Store.Bytes;

    /// <summary>Does a slice of the work. Call this after apply.</summary>
    /// <param name="hasCaughtUp">True once the store has what its shard had committed at this node's start.</param>
    /// <returns>True if proposals have waited for it, and may go on.</returns>
    public bool Work(bool hasCaughtUp)
    {
        isStarting |= state.IsLoading;
        if (indexes is null || state.IsLoading) return false;
        bool wasBehind = IsBehind;
        indexes.Work(isResting ? IndexWork.Keys : IndexWork.Keys | IndexWork.Slots, FreeBytes);
        (left, IsBehind) = (indexes.Left, indexes.AreBehind);
        if (IsRebuilding && !hasLogged) state.Logger.RebuildsIndexes();
        hasLogged |= IsRebuilding;
        if (hasCaughtUp && !IsRebuilding) isStarting = hasLogged = false;
        if (left != IndexWork.None && !isResting)
        {
            // This thread may have clients to answer. So it does not loop, and their steps do no further slice of a build.
            isResting = true;
            handOver(() => state.Post(() => isResting = false));
        }

        return wasBehind && !IsBehind;
    }

    /// <summary>Lends the store for the next large document. Returns false if there is none.</summary>
    public bool TryLend()
    {
        if (state.IsLoading || !left.HasFlag(IndexWork.LargeDocument)) return false;
        loan.Begin(() => indexes!.Work(IndexWork.LargeDocument, FreeBytes));
        return true;
    }
}
