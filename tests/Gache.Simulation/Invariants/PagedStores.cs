using Gache.Simulation.Nodes;
using Gache.Store.Paging;

namespace Gache.Simulation.Invariants;

/// <summary>Checks that stores keep to their budget of memory (P21), and counts what their pagers have done.</summary>
internal sealed class PagedStores(World world)
{
    /// <summary>The names in <see cref="WorldReport.Counts"/>.</summary>
    public const string Parked = "requests that were set aside for the disk", Loaded = "leaves and values that came back into memory",
        OldRecords = "moments with old records of a snapshot on disk", Failures = "nodes that ended for a scratch file";

    private readonly Dictionary<SimulatedMember, (long Parked, long Loaded)> seen = [];

    /// <summary>Looks at a member after an event of its process.</summary>
    public void See(SimulatedNode run)
    {
        if (run is not { Member: { } member, Replica: { IsLoading: false } replica, Store: { Pager.Failure: null } store }) return;
        Pager pager = store.Pager;
        (long Parked, long Loaded) before = seen.GetValueOrDefault(member), now = (replica.Counters.DiskWaits, pager.LoadedCount);
        if (now == before) return;
        seen[member] = now;
        world.Count(Parked, (int)(now.Parked - before.Parked));
        world.Count(Loaded, (int)(now.Loaded - before.Loaded));
        if (store.Table.Capture?.Preimages.Records.ColdBytes > 0) world.Count(OldRecords);
    }

    /// <summary>Checks the memory of all members. Call this when no client is left, and no fault.</summary>
    /// <remarks>The tables of an empty store take the whole budget here, so leaves and values should have an eighth of it.</remarks>
    public void CheckAtRest()
    {
        foreach (SimulatedNode? run in world.Machines.Where(static machine => machine.IsUp).Select(static machine => machine.Run))
        {
            if (run is { Replica.IsLoading: false, Store.Pager: { Failure: null } pager } && pager.MovableBytes > pager.BudgetBytes / 2)
                world.Fail(new("data stays in memory", $"{run.Process.Name} has {pager.MovableBytes} of {pager.BudgetBytes} bytes"));
        }
    }
}
