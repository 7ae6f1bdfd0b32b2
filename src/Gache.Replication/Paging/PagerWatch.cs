using Gache.Primitives;
using Gache.Replication.History;
using Gache.Replication.Space;
using Gache.Store;
using Gache.Store.Paging;

namespace Gache.Replication.Paging;

/// <summary>Keeps the store of a replica within its memory, and ends the node if a scratch file fails. Owned by the step.</summary>
internal sealed class PagerWatch
{
    private readonly StepState state;
    private readonly SpaceWatch space;
    private readonly KeyValueStore store;
    private bool hasLogged;

    public PagerWatch(StepState state, SpaceWatch space, ReplicaParts parts)
    {
        (this.state, this.space, store) = (state, space, state.Store);
        (store.Pager.Time, store.Pager.Background, store.Pager.Wake) = (parts.Time, parts.RunDiskWork ?? parts.Background.Run, state.Wake);
        store.WaitsInApply = false;
    }

    /// <summary>Returns the answer to a request that needs data that cannot be read.</summary>
    public static Refusal RefusalOf(ScratchFailedException failure) => new(RefusalCode.NotServing, $"{failure.Message}. This node stops");

    /// <summary>Returns the end of a node whose scratch file has failed.</summary>
    public static NodeEnd EndOf(ScratchFailedException failure) => new(
        NodeEndReason.DiskFailed,
        $"{failure.Message}. No data is lost: the file only has copies. Check the disk, then start the node again");

    /// <summary>Gives a store its scratch files and its budget. It needs them already while it loads a snapshot.</summary>
    public static void Prepare(KeyValueStore store, ScratchSpace scratch, ReplicaOptions options)
    {
        store.Pager.Folder = scratch with { ReservedBytes = options.ReservedDiskBytes / 2 };
        store.Pager.Sizes = options.PagerSizes;
        long memoryBytes = Math.Min(options.Settings?.Values.MaxStoreBytes ?? options.MaxStoreBytes, DataLimit.OnlyDisk);
        bool mayExceed = DataLimit.Of(options.Settings?.Values.MaxDataBytes, options.Settings?.Values.Overflow) > memoryBytes;
        long budgetBytes = mayExceed ? BudgetOf(memoryBytes, options) : WholeBytesOf(memoryBytes);
        store.Pager.BudgetBytes = Math.Min(budgetBytes, options.MaxResidentBytes);
    }

    /// <summary>Lets the data leave memory that this step has loaded. Call this at the end of a step.</summary>
    public void Look()
    {
        if (state.IsLoading) return;
        if (store.Pager.Failure is { } failure)
        {
            state.End(EndOf(failure));
            return;
        }

        // By default nothing leaves memory while all fits. The old records of a snapshot have an eighth of their own.
        long memoryBytes = Math.Min(space.OwnMemoryBytes, DataLimit.OnlyDisk);
        long wholeBytes = WholeBytesOf(memoryBytes) + (state.Options.IsDiskInMemory ? memoryBytes / 16 : 0); // such a disk frees nothing
        bool fits = !space.Data.MayExceed(memoryBytes) && store.Bytes - store.PreimageBytes <= wholeBytes;
        long budgetBytes = fits ? WholeBytesOf(memoryBytes) + (memoryBytes / 8) : BudgetOf(memoryBytes, state.Options);
        bool lendsBuffers = !fits && budgetBytes <= state.Options.MaxResidentBytes;
        store.Pager.BufferReserveBytes = lendsBuffers ? BufferBytesOf(memoryBytes, state.Options) : 0;
        store.Pager.BudgetBytes = Math.Min(budgetBytes, state.Options.MaxResidentBytes); // last: it tolerates the excess that results
        store.EndStep();
        if (hasLogged || !store.Pager.IsInUse) return;
        hasLogged = true;
        string memory = ByteSize.Describe(memoryBytes);
        if (state.Options.IsDiskInMemory) state.Logger.ExceedsMemoryWithoutDisk(memory);
        else if (space.Data.MayExceed(memoryBytes)) state.Logger.ExceedsMemory(memory);
        else state.Logger.ReserveGoesToDisk(memory);
    }

    /// <summary>Returns the budget of a store with data on disk. The history and the buffers for the disk need the rest.</summary>
    public static long BudgetOf(long memoryBytes, ReplicaOptions options)
    {
        long historyBytes = Math.Min(options.HistoryBytes, memoryBytes / ChangeHistory.ShareOfMemory) / 4;
        return memoryBytes - historyBytes - BufferBytesOf(memoryBytes, options);
    }

    private static long BufferBytesOf(long memoryBytes, ReplicaOptions options) =>
        Math.Min(options.PagerSizes.ReadBytes + (2L * options.PagerSizes.WriteBytes), memoryBytes / 4);

    /// <summary>Returns the largest store that stays in memory as a whole: the limit and its least reserve.</summary>
    private static long WholeBytesOf(long memoryBytes) => memoryBytes + (memoryBytes / 16);
}
