using Gache.Cluster.Watches;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Replication.History;

namespace Gache.Node.Channels;

/// <summary>One watch of all shards, which serves all subscribers of a node. It cannot be started again.</summary>
internal sealed class ChangeFeed : IWatchSink
{
    private readonly Action<ChangeFeed, WatchBatch> take;
    private readonly Lock gate = new();
    private readonly List<TaskCompletionSource<bool>> waiting = []; // one each: a shared task would resume them on the runtime's threads
    private bool hasTried;
    private Watcher? watcher;
    private bool isStopped;

    /// <summary>Creates the feed.</summary>
    /// <param name="take">Takes changes, one batch at a time. It must not wait.</param>
    public ChangeFeed(Action<ChangeFeed, WatchBatch> take) => this.take = take;

    /// <summary>Completes with true when no later change can be missed, and with false if the watch could not begin.</summary>
    public Task<bool> WhenStartedAsync()
    {
        lock (gate)
        {
            if (hasTried) return Task.FromResult(watcher is not null);
            waiting.Add(new TaskCompletionSource<bool>());
            return waiting[^1].Task;
        }
    }

    /// <summary>Runs the watch until it is stopped or cannot go on.</summary>
    /// <returns>Why it has ended.</returns>
    public async Task<WatchEnd> RunAsync(Router router, Func<NodeWatches?> watches)
    {
        await router.Yield();
        Watcher? begun = await router.Loop.RunAsync<Watcher?>(async _ =>
        {
            if (Volatile.Read(ref isStopped)) return default;
            if (watches() is not { } source) return new(null, WantsRetry: true);
            var start = await source.BeginAsync(Grant.Open.Present, WatchFilter.Messages, cursor: null).ConfigureAwait(false);
            return new(start.Watcher, WantsRetry: start.Watcher is null);
        }, CancellationToken.None).ConfigureAwait(false);

        lock (gate) (watcher, hasTried) = (begun, true);
        if (Volatile.Read(ref isStopped)) begun?.GiveUp();
        foreach (TaskCompletionSource<bool> one in waiting) one.SetResult(begun is not null);
        waiting.Clear();
        return begun is null ? WatchEnd.Unheard : await begun.RunAsync(this).ConfigureAwait(false);
    }

    /// <inheritdoc cref="Watcher.ReachAsync"/>
    public Task<bool> ReachAsync(SlotPlace[] goals) => Volatile.Read(ref watcher)?.ReachAsync(goals) ?? Task.FromResult(false);

    /// <summary>Ends the watch, because no subscriber needs it.</summary>
    public void Stop()
    {
        Watcher? running;
        lock (gate) (isStopped, running) = (true, watcher);
        running?.GiveUp();
    }

    /// <inheritdoc/>
    public ValueTask<bool> SendAsync(WatchBatch batch)
    {
        take(this, batch);
        return new(true);
    }

    /// <inheritdoc/>
    public ValueTask<bool> ReadyAsync(string cursor) => new(true);

    /// <inheritdoc/>
    public ValueTask<bool> ProgressAsync(string cursor) => new(true);

    /// <inheritdoc/>
    public ValueTask CloseAsync(WatchEnd why, string cursor) => default;

    /// <inheritdoc/>
    public void Abort()
    {
        // The watch ends by itself, and no connection belongs to it.
    }
}
