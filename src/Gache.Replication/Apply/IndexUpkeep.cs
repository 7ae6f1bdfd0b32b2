using Gache.Replication.Proposals;
using Gache.Replication.Requests;
using Gache.Replication.Space;
using Gache.Store.Changes;

namespace Gache.Replication.Apply;

/// <summary>Gives the search indexes their time, so that they follow apply and other requests go on. Owned by the step.</summary>
/// <param name="state">The replica's state.</param>
/// <param name="space">Knows the limit of the store.</param>
/// <param name="loan">Lends the store for large documents.</param>
/// <param name="answers">Its answers leave before the next slice.</param>
/// <param name="handOver">Runs an action on another thread.</param>
internal sealed class IndexUpkeep(StepState state, SpaceWatch space, StoreLoan loan, Answers answers, Action<Action> handOver)
{
    /// <summary>The other thread asks for this many slices, so the index stays in its cache. It has other work, too.</summary>
    private const int SlicesInARow = 4;

    private static readonly long LongestPauseTicks = ReplicaOptions.InTicks(TimeSpan.FromSeconds(5));

    [ThreadStatic]
    private static int slicesLeft; // 0 unless this thread was handed the work

    private readonly DerivedIndexes? indexes = state.Store.Indexes;
    private IndexWork left;
    private bool isResting; // until the other thread asks for the next slice
    private bool isStarting = true;
    private bool hasLogged; // in this start
    private long unpausedTick; // when no build had to wait for eviction

    /// <summary>True until the indexes have followed a start or a loaded snapshot. A later <c>FT.CREATE</c> does not count.</summary>
    public bool IsRebuilding => isStarting && (left & ~IndexWork.Keys) != IndexWork.None;

    /// <summary>True if the last slice has left work.</summary>
    public bool HasWork => left != IndexWork.None;

    /// <summary>True while very many changed keys are not indexed. A leader then proposes nothing.</summary>
    /// <remarks>Writes to indexed keys wait much earlier. This bounds the rest: expiry, eviction and plain deletes.</remarks>
    public bool IsFarBehind { get; private set; }

    /// <summary>The indexes that a leader must write into its log as allowed; null if the log has them.</summary>
    public IReadOnlyList<ulong>? ToAllow => IsRebuilding ? null : indexes?.ToAllow;

    /// <summary>Does a slice of the work. Call this after apply.</summary>
    /// <param name="hasCaughtUp">True once the store has what its shard had committed at this node's start.</param>
    /// <returns>True if proposals have waited for it, and may go on.</returns>
    public bool Work(bool hasCaughtUp)
    {
        isStarting |= state.IsLoading;
        if (indexes is null || state.IsLoading) return false;
        (bool wasFarBehind, bool hadNothingToAllow) = (IsFarBehind, ToAllow is null);

        // A build must not fill the store faster than the leader evicts. If eviction does not help, the build goes on, and fails.
        bool waitsForEviction = indexes.TrialBytes > 0 && state.Evictor is not null
            && space.TakenBytes - state.Store.UsedPreimageBytes > space.OwnLimitBytes / 20 * 19;
        if (!waitsForEviction) unpausedTick = state.NowTick;
        bool mayEvict = state.Evictor is { WillFreeMemory: true } && state.Since(unpausedTick) < LongestPauseTicks;
        IndexWork allowed = waitsForEviction && mayEvict && !isStarting ? IndexWork.Keys : IndexWork.Keys | IndexWork.Slots;
        long uncountedBytes = state.Store.Bytes - space.TakenBytes;
        indexes.Memory = new IndexMemory(space.OwnLimitBytes, mayEvict ? state.Evictor!.Keys : null, isStarting, uncountedBytes);
        indexes.Work(isResting ? IndexWork.None : allowed);
        (left, IsFarBehind) = (indexes.Left, indexes.AreFarBehind);
        if (IsRebuilding && !hasLogged) state.Logger.RebuildsIndexes();
        hasLogged |= IsRebuilding;
        if (hasCaughtUp && !IsRebuilding) isStarting = hasLogged = false;
        bool awaitsDisk = indexes.Awaited?.Await(state.Wake) is true;
        if ((left & (allowed | IndexWork.LargeDocument)) != IndexWork.None && !isResting && !awaitsDisk)
        {
            // This thread may have clients to answer. So it does not loop, and their steps do no further slice.
            isResting = true;
            answers.AfterStep(AskForSlice);
        }

        return space.Indexes.TryRelease() || (wasFarBehind && !IsFarBehind) || (hadNothingToAllow && ToAllow is not null);
    }

    /// <summary>Lends the store for the next large document. Returns false if there is none.</summary>
    public bool TryLend()
    {
        if (state.IsLoading || !left.HasFlag(IndexWork.LargeDocument)) return false;
        loan.Begin(() => indexes!.Work(IndexWork.LargeDocument));
        return true;
    }

    /// <summary>Runs after the answers of a step. An earlier request would make that step repeat, and keep them waiting.</summary>
    private void AskForSlice()
    {
        if (slicesLeft > 0)
        {
            slicesLeft--;
            state.Post(() => isResting = false);
            return;
        }

        handOver(() =>
        {
            slicesLeft = SlicesInARow;
            AskForSlice();
            slicesLeft = 0;
        });
    }
}
