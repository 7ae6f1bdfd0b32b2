using System.Text;
using Gache.Cluster.Watches;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Simulation.Nodes;
using Gache.Simulation.Watching;

namespace Gache.Simulation.Access;

/// <summary>A client that watches a key at one node until its right ends.</summary>
/// <param name="node">The node.</param>
/// <param name="permit">The right, as the node gave it.</param>
/// <param name="told">Called when the client is told a change.</param>
internal sealed class RightsWatch(SimulatedNode node, Permit permit, Action told) : IWatchSink
{
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(20);

    private readonly SimulatedPermit simulated = new(); // the callbacks of the real one would run on other threads

    /// <summary>Watches a key until the right or the watch ends.</summary>
    public async Task RunAsync(string key)
    {
        Look();
        var filter = WatchFilter.OfKey(Encoding.UTF8.GetBytes(key));
        WatchStart start = await node.Parts!.Watches!().BeginAsync(simulated, filter, null).ConfigureAwait(false);
        using Watcher? watcher = start.Watcher;
        if (watcher is not null) await watcher.RunAsync(this).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<bool> ReadyAsync(string cursor) => new(true);

    /// <inheritdoc/>
    public async ValueTask<bool> SendAsync(WatchBatch batch)
    {
        if (!await permit.HoldsAsync().ConfigureAwait(false)) return false;
        while (batch.TryTake(out _, out _)) told();
        return true;
    }

    /// <inheritdoc/>
    public ValueTask<bool> ProgressAsync(string cursor) => new(true);

    /// <inheritdoc/>
    public ValueTask CloseAsync(WatchEnd why, string cursor) => default;

    /// <inheritdoc/>
    public void Abort()
    {
        // Nobody reads.
    }

    private void Look() => node.Process.After(LookEvery, () =>
    {
        if (permit.Ended.IsCancellationRequested) simulated.End();
        else Look();
    });
}
