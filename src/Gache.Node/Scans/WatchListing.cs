using Gache.Cluster.Watches;
using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Replication.History;
using Gache.Replication.Node;

namespace Gache.Node.Scans;

/// <summary>Reads the initial values of watches from the shards' leaders.</summary>
/// <param name="router">Finds and calls the leaders.</param>
/// <param name="timeout">How long a leader may take for a page.</param>
internal sealed class WatchListing(Router router, TimeSpan timeout)
{
    private readonly ManyWork work = new(router, timeout);

    /// <summary>Returns the listing for one watch. Each page waits for a leader as a request does.</summary>
    public InitialValues For(Permit permit, IShard own, WatchFilter filter, bool withValues, CancellationToken gone) =>
        new(filter, (page, maxKeys) => router.Loop.RunAsync<bool>(async _ =>
        {
            var pages = new KeyPages(permit, work, router, own, isInCluster: true); // a stream cannot be redirected
            var bounds = new PageBounds(filter.LastSlot, maxKeys, WatchBounds.PageBytes, withValues);
            RequestFailure? failure = await pages.ReadAsync(page, filter.Bytes, bounds, gone).ConfigureAwait(false);
            await router.Yield(); // the thread that has delivered the page is needed for other answers
            return new(failure is null, WantsRetry: failure is { IsTransient: true });
        }, gone));
}
