using Gache.Node.Batches;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Store.Scans;

namespace Gache.Node.Scans;

/// <summary>
/// Reads keys in the order of slots, from the shards that own them. It does not wait for a slot without an owner; a caller that can wait
/// asks again.
/// </summary>
/// <remarks>
/// The first round asks the owners of the next slots, which is often a single shard. It returns all keys that it has, and skips slots of
/// others. Each further round asks more shards at once. So a few rounds find the next key among a hundred shards, or among slots that are
/// scattered one by one. A page that one shard fills asks no other.
/// </remarks>
internal sealed class KeyPages(Permit permit, ManyWork work, Router places, IShard own, bool isInCluster)
{
    /// <summary>Reads until the page is full, all slots are read, or the most rounds are done.</summary>
    /// <param name="merge">The keys that were read so far.</param>
    /// <param name="prefix">The beginning of the keys.</param>
    /// <param name="bounds">The limits of the page.</param>
    /// <param name="gone">Cancelled when nobody waits for the page any more.</param>
    /// <returns>The reason why it stopped earlier, or null.</returns>
    public async Task<RequestFailure?> ReadAsync(ScanMerge merge, ReadOnlyMemory<byte> prefix, PageBounds bounds, CancellationToken gone)
    {
        for ((int asks, int most) = (0, 1);
            asks < ManyLimits.MaxAsksOfPage && !merge.IsComplete && !merge.IsFull && !gone.IsCancellationRequested;
            asks++, most *= 4)
        {
            (ScanPosition from, int before) = (merge.Position, merge.Keys.Count);
            SlotLeader next = places.Find(own, from.Slot);
            if (next.Nowhere is { } nowhere) return RequestFailure.OfNoLeader(nowhere);

            // Values may be large, so only one shard is asked for them at a time, for consecutive slots. A scan without values skips slots
            // that have no keys.
            List<SlotLeader> asked = bounds.WithValues || !isInCluster ? [next] : Beside(next, merge, bounds, ref most);
            (int keys, int bytes) = (bounds.MaxKeys - merge.Keys.Count, bounds.MaxBytes - merge.Bytes);
            if (asked.Count > 1) (keys, bytes) = PageBounds.ShareOfShard(keys, bytes, asked.Count);
            var query = new ScanQuery(
                prefix, from, bounds.LastSlot, keys, bytes, bounds.WithValues, PassesForeign: isInCluster && !bounds.WithValues)
            {
                WithExpiry = bounds.WithExpiry, Seed = bounds.Seed,
            };
            Inspected<ScanPage>[] answers =
                await Task.WhenAll(asked.Select(place => work.ScanAsync(permit, own, place.Peer, query))).ConfigureAwait(false);
            if (!await permit.HoldsAsync().ConfigureAwait(false)) return new RequestFailure(EndedRights.Of(permit));
            Refusal? refusal = answers[0].Seen?.Passed?.Contains(from.Slot) is true ? ManyWork.NotServed(from.Slot) : answers[0].Refusal;
            for (int i = 0; i < answers.Length; i++)
                if (answers[i].Seen is { } page) merge.Add(NameOf(asked[i]), from, page);

            if (refusal is not null) return RequestFailure.Of(refusal, isInCluster || next.Peer is not null);
            if (bounds.WithValues && isInCluster && merge.Keys.Count == before && !merge.IsComplete)
                await PassEmptyAsync(merge, prefix, bounds, gone).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Skips to the next slot that has such a key.</summary>
    private async Task PassEmptyAsync(ScanMerge merge, ReadOnlyMemory<byte> prefix, PageBounds bounds, CancellationToken gone)
    {
        var look = new ScanMerge(merge.Position, bounds.LastSlot, 1, bounds.MaxBytes);
        // If it stopped, the values' owner is asked, and says why.
        _ = await ReadAsync(look, prefix, bounds with { MaxKeys = 1, WithValues = false }, gone).ConfigureAwait(false);
        merge.PassTo(look.Keys.Count == 0 ? look.Position : new ScanPosition(look.Position.Slot, default));
    }

    /// <summary>
    /// Returns the leaders to ask together: that of the next slot, those of the slots right after it, and then more in each round.
    /// </summary>
    private List<SlotLeader> Beside(SlotLeader next, ScanMerge merge, PageBounds bounds, ref int most)
    {
        var asked = new List<SlotLeader> { next };
        int slot = merge.Position.Slot;
        int near = places.FindAll(own, slot, Math.Min(bounds.LastSlot, slot + ManyLimits.SlotsAhead - 1)).Count();
        most = Math.Min(Math.Max(most, near), ManyLimits.MaxShardsAtOnce);
        if (most == 1) return asked;
        asked.AddRange(
            places.FindAll(own, slot, bounds.LastSlot).Where(place => NameOf(place) != NameOf(next) && !merge.HasMoreOf(NameOf(place)))
                .Take(most - 1));
        return asked;
    }

    private static NodeId NameOf(SlotLeader place) => place.Peer?.Node ?? default;
}

/// <summary>The limits of a page.</summary>
/// <param name="LastSlot">The last slot to read.</param>
/// <param name="MaxKeys">The most keys.</param>
/// <param name="MaxBytes">The page ends once its keys and values have this many bytes.</param>
/// <param name="WithValues">True if values are read.</param>
/// <param name="WithExpiry">True if the times to live are read.</param>
/// <param name="Seed">See <see cref="ScanQuery.Seed"/>.</param>
internal readonly record struct PageBounds(int LastSlot, int MaxKeys, int MaxBytes, bool WithValues, bool WithExpiry = false, uint Seed = 0)
{
    /// <summary>Returns the limits for each of several shards that are asked together. The keys have a margin for uneven shards.</summary>
    public static (int Keys, int Bytes) ShareOfShard(int keys, int bytes, int shards) =>
        (Math.Min(keys, (keys * 3 / 2 / shards) + 8), Math.Max(bytes / shards, ManyLimits.LeastBytesOfShard));
}
