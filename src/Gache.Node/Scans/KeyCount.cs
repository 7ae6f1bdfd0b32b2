using Gache.Node.Batches;
using Gache.Node.Requests;
using Gache.Replication.Node;
using Gache.Store.Scans;
using Gache.Store.Slots;

namespace Gache.Node.Scans;

/// <summary>Counts the keys of a database in all shards.</summary>
/// <remarks>
/// Each leader names the slots that it has counted, and the next one is asked only for the rest. So a slot that moves counts once.
/// </remarks>
internal static class KeyCount
{
    /// <summary>Returns the number of keys, or why a shard could not be asked.</summary>
    public static async Task<(long Keys, RequestFailure? Stop)> OfAllShardsAsync(
        Permit permit, ManyWork work, Router router, IShard own, int database)
    {
        SlotSet left = SlotSet.Of(0, Slot.Count - 1);
        long keys = 0;
        while (left.Count > 0)
        {
            int slot = left.Slots.First();
            var query = new CountQuery(database, left);
            (CountedKeys? counted, RequestFailure? stop) = await router.Loop
                .AskLeaderAsync(own, permit, slot, peer => work.CountAsync(permit, own, peer, slot, query), followsLeader: true, default)
                .ConfigureAwait(false);
            if (counted is null) return (0, stop);
            keys += counted.Keys;
            left = counted.Slots.Complement();
            left.Keep(query.Slots);
        }

        return (keys, null);
    }
}
