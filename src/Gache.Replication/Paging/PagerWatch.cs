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
        store.Pager.BudgetBytes = BudgetOf(options.Settings?.Values.MaxStoreBytes ?? options.MaxStoreBytes, options);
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

        store.Pager.BudgetBytes = BudgetOf(space.OwnLimitBytes, state.Options);
        store.EndStep();
    }

    private static long BudgetOf(long limitBytes, ReplicaOptions options) => Math.Min(limitBytes, options.MaxResidentBytes);
}
