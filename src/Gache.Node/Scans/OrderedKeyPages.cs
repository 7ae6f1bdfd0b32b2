using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Scans;

/// <summary>Reads a page in key order from the shards that own the slots. A caller that can wait for a leader asks again.</summary>
/// <remarks>Each round without a stop reads at least one slot, so the rounds end.</remarks>
internal sealed class OrderedKeyPages(Permit permit, ManyWork work, Router router, IShard own)
{
    /// <summary>Reads until the merge has every slot.</summary>
    /// <param name="merge">The slots that were read so far. They stay read after a stop.</param>
    /// <param name="gone">Cancelled when nobody waits for the page any more.</param>
    /// <returns>The reason why it stopped earlier, or null.</returns>
    public async Task<RequestFailure?> ReadAsync(OrderedMerge merge, CancellationToken gone)
    {
        while (!merge.IsComplete && !gone.IsCancellationRequested)
        {
            // Values may be large, so only one shard is asked for them at a time (P10).
            OrderedQuery query = merge.Rest;
            List<(SlotLeader Leader, int Slot)> asked =
                LeadersOf(query.Slots, query.WithValues ? 1 : ManyLimits.MaxShardsAtOnce, out RequestFailure? stop);
            if (stop is { IsTransient: false }) return stop;
            if (asked.Count > 1)
            {
                (int keys, int bytes) = PageBounds.ShareOfShard(query.MaxKeys, query.MaxBytes, asked.Count);
                query = query with { MaxKeys = keys, MaxBytes = bytes };
            }

            Inspected<OrderedPage>[] answers = await Task
                .WhenAll(asked.Select(one => work.ScanAsync(permit, own, one.Leader.Peer, one.Slot, query)))
                .ConfigureAwait(false);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return new RequestFailure(EndedRights.Of(permit));
            for (int i = 0; i < answers.Length; i++)
            {
                if (answers[i].Seen is { } page) merge.Add(page);
                else if (stop is null or { IsTransient: true })
                    stop = RequestFailure.Of(answers[i].Refusal!, router.Cluster is not null || asked[i].Leader.Peer is not null);
            }

            if (stop is not null && !merge.IsComplete) return stop;
        }

        return null;
    }

    /// <summary>Returns the leaders of some slots, each once and with its first slot.</summary>
    /// <param name="slots">The slots.</param>
    /// <param name="most">The most leaders to return.</param>
    /// <param name="stop">Says why a slot has no leader; null if each has one.</param>
    private List<(SlotLeader Leader, int Slot)> LeadersOf(SlotSet slots, int most, out RequestFailure? stop)
    {
        var leaders = new List<(SlotLeader, int)>();
        var seen = new HashSet<NodeId>();
        stop = null;
        for (int slot = 0; slot < Slot.Count && leaders.Count < most; slot++)
        {
            if (!slots.Contains(slot)) continue;
            SlotLeader leader = router.Find(own, slot);
            if (leader.Nowhere is { } nowhere) stop ??= RequestFailure.OfNoLeader(nowhere);
            else if (seen.Add(leader.Peer?.Node ?? default)) leaders.Add((leader, slot));
            slot = router.LastLike(slot);
        }

        return leaders;
    }
}
