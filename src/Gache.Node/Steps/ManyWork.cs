using Gache.Cluster.Slots;
using Gache.Node.Requests;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store.Scans;

namespace Gache.Node.Steps;

/// <summary>Carries out pages and steps at the leader: on this node, or at a peer.</summary>
internal sealed class ManyWork(Router router, TimeSpan timeout)
{
    /// <summary>Reads the next keys.</summary>
    /// <param name="permit">The right to read them.</param>
    /// <param name="own">This node's shard.</param>
    /// <param name="peer">The leader to ask; null for this node.</param>
    /// <param name="query">The keys to read.</param>
    /// <returns>The page, or a refusal if the asked shard does not serve the first slot.</returns>
    public async Task<(ScanPage? Page, Refusal? Refusal)> ScanAsync(Permit permit, IShard own, ClusterPeer? peer, ScanQuery query)
    {
        (ScanPage? page, Refusal? refusal) =
            await (peer is null ? ShardWork.ScanAsync(router, permit, own, query, router.Cluster?.Outdated) : Calls.ScanAsync(peer, query))
                .ConfigureAwait(false);
        // Skipped slots do not end a page.
        bool isOthers = page is { End: ScanEnd.NotServed, Keys.Count: 0 } && page.Next.Slot == query.From.Slot;
        return isOthers ? (null, NotServed(query.From.Slot)) : (page, refusal);
    }

    /// <summary>Reads the least keys of the wanted slots that one shard serves.</summary>
    /// <param name="permit">The right to read them.</param>
    /// <param name="own">This node's shard.</param>
    /// <param name="peer">The leader to ask; null for this node.</param>
    /// <param name="slot">A wanted slot that the shard is said to serve.</param>
    /// <param name="query">The keys to read.</param>
    /// <returns>The page, or a refusal if the asked shard serves none of the slots.</returns>
    public async Task<(OrderedPage? Page, Refusal? Refusal)> ScanAsync(
        Permit permit, IShard own, ClusterPeer? peer, int slot, OrderedQuery query)
    {
        (OrderedPage? page, Refusal? refusal) = await (peer is null
            ? ShardWork.ScanAsync(router, permit, own, query, router.Cluster?.Outdated)
            : Calls.ScanAsync(peer, slot, query)).ConfigureAwait(false);
        return page?.Slots.Overlaps(query.Slots) is false ? (null, NotServed(slot)) : (page, refusal);
    }

    /// <summary>Counts keys in the slots that one shard serves.</summary>
    /// <param name="permit">The right to count them.</param>
    /// <param name="own">This node's shard.</param>
    /// <param name="peer">The leader to ask; null for this node.</param>
    /// <param name="slot">A slot that the shard must serve.</param>
    /// <param name="query">The keys to count.</param>
    /// <returns>The count, or a refusal if the asked shard does not serve that slot.</returns>
    public async Task<(CountedKeys? Count, Refusal? Refusal)> CountAsync(
        Permit permit, IShard own, ClusterPeer? peer, int slot, CountQuery query)
    {
        (CountedKeys? count, Refusal? refusal) =
            await (peer is null ? ShardWork.CountAsync(permit, own, query, router.Cluster?.Outdated) : Calls.CountAsync(peer, slot, query))
                .ConfigureAwait(false);
        return count?.Slots.Contains(slot) is false ? (null, NotServed(slot)) : (count, refusal);
    }

    /// <summary>Carries out steps. Begins none after the client has gone.</summary>
    public Task<StepEnd[]> RunAsync(IShard own, ClusterPeer? peer, IReadOnlyList<Step> steps, CancellationToken gone) =>
        peer is null ? ShardWork.RunAsync(router, own, steps, abandoned: gone) : Calls.RunAsync(peer, steps, gone);

    private ManyCalls Calls { get; } = new(router, timeout);

    private static Refusal NotServed(int slot) => new(RefusalCode.NotServed, $"slot {slot} is not served by the shard that was asked");
}
