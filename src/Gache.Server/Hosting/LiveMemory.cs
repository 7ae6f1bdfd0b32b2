using Gache.Store.Settings;

namespace Gache.Server.Hosting;

/// <summary>Takes the memory for a raised limit of the store from requests, connections and the heap, and gives it back (P10).</summary>
internal sealed class LiveMemory : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(5);

    private readonly long firstHeapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
    private readonly Lock heap = new();
    private readonly MemoryPlan first;
    private readonly ApiHost host;
    private readonly ITimer timer;
    private volatile MemoryPlan present;

    /// <summary>Follows the settings from now on.</summary>
    /// <param name="first">The plan with which the node has started.</param>
    /// <param name="host">Has the budgets and the settings.</param>
    public LiveMemory(MemoryPlan first, ApiHost host)
    {
        (this.first, present, this.host) = (first, first, host);
        timer = host.Settings.Time.CreateTimer(_ => LimitHeap(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        if (host.Parts.Live.StoreCapacityBytes is not null) host.Parts.Live.Follow(Use);
    }

    /// <inheritdoc/>
    public void Dispose() => timer.Dispose();

    private void Use(SettingValues values)
    {
        MemoryPlan plan = first.WithStore(values.MaxStoreBytes ?? 0);
        if (plan.Replica.MaxStoreBytes == present.Replica.MaxStoreBytes) return;
        present = plan;
        host.Settings.Memory.LimitBytes = plan.RequestBytes;
        host.Settings.ConnectionMemory?.LimitBytes = plan.ConnectionHeapBytes;
        host.Parts.Connections.Limit = plan.Connections;
        host.Parts.Commands.Limits = host.Parts.Commands.Limits! with
        {
            StoreBytes = plan.Replica.MaxStoreBytes,
            HasFreeMemory = new FreeHeap(plan.LargeCommandHeapBytes).Has,
        };
        timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan); // the replica's step must not wait for a collection
    }

    private void LimitHeap()
    {
        lock (heap)
        {
            long bytes = Math.Min(present.HeapBytes ?? long.MaxValue, firstHeapBytes);
            if (!MemoryBound.TryMoveHeapLimit(bytes)) timer.Change(RetryPause, Timeout.InfiniteTimeSpan);
        }
    }
}
