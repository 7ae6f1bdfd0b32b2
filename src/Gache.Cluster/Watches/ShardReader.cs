using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>Reads the changes of shards for the watches of this node.</summary>
internal sealed class ShardReader(WatchesOptions options, WatchedReplica replica, KnownShards shards, MemberCalls calls)
{
    private int readsElsewhere;

    /// <summary>Reads a shard's changes from the nearest member that has them: this node, then the shard's leader, then its other members.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="filter">The keys to read.</param>
    /// <param name="places">The places after which to read.</param>
    /// <param name="maxBytes">The most bytes to read; one change may exceed it. 0 to find out only whether the changes could be read.</param>
    /// <returns>Null if no member answers now.</returns>
    public async Task<HistoryAnswer?> ReadAsync(ShardId shard, WatchFilter filter, List<SlotPlace> places, int maxBytes)
    {
        HistoryAnswer? best = replica.FollowingHistoryOf(shard) is null ? null : replica.Read(shard, filter, places, maxBytes);
        if (best is not null && IsEnough(best)) return best;
        foreach (ClusterPeer member in shards.MembersOf(shard).Alive)
        {
            if (await ReadAtAsync(member, shard, filter, places, maxBytes).ConfigureAwait(false) is not { } answer) continue;
            if (IsEnough(answer)) return answer;
            if (best is null || answer.Pieces.Any(piece => piece.Fate is PieceFate.Compacted or PieceFate.Passed)) best = answer;
        }

        return best ?? replica.Read(shard, filter, places, maxBytes); // a replica that is behind still has the past
    }

    /// <summary>Reads a shard's changes from one member, or from this node if the member is null. The other parameters are those of <see cref="ReadAsync"/>.</summary>
    /// <returns>Null if the member does not answer now.</returns>
    public async Task<HistoryAnswer?> ReadAtAsync(ClusterPeer? member, ShardId shard, WatchFilter filter, List<SlotPlace> places, int maxBytes)
    {
        if (member is null) return replica.Read(shard, filter, places, maxBytes);
        if (options.Calls is null || Volatile.Read(ref readsElsewhere) >= WatchBounds.MaxReadsElsewhere) return null;
        Interlocked.Increment(ref readsElsewhere);
        CallResult result = await calls
            .AskAsync(shard, member, CallKind.WatchRead, WatchWire.AskRead(shard, filter, places, maxBytes)).ConfigureAwait(false);
        Interlocked.Decrement(ref readsElsewhere);
        return WatchWire.ReadOf(result);
    }

    /// <summary>Reads once more from the member that gave an answer. Returns null if it does not answer now.</summary>
    public Task<HistoryAnswer?> ReadAgainAsync(HistoryAnswer answer, ShardId shard, WatchFilter filter, List<SlotPlace> places)
    {
        ClusterPeer? other = shards.MembersOf(shard).Alive.FirstOrDefault(member => member.Node == answer.Id.Node);
        return ReadAtAsync(other, shard, filter, places, WatchBounds.MaxInFlightBytes);
    }

    private static bool IsEnough(HistoryAnswer answer) => answer.Pieces.Any(piece => piece.IsRead) || !answer.Pieces.Any(piece => piece.Fate == PieceFate.Compacted);
}
