using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>Finds where a watch can start so that it misses nothing. Each shard's leader says this for the slots that it serves. Several leaders are asked at once.</summary>
internal sealed class PointSearch(WatchesOptions options, TickClock clock, WatchedReplica replica, KnownShards shards, MemberCalls calls)
{
    private readonly Lock gate = new();
    private readonly Dictionary<ShardId, (long Since, long Asked)> unanswered = []; // in ticks: since when a shard has not answered, and when it was last asked

    /// <summary>Searches for some time, because slots may be between two shards, and shards between two leaders.</summary>
    /// <param name="filter">The keys to watch.</param>
    /// <param name="gone">Cancelled when nobody waits for the result any more.</param>
    /// <returns>The places, or the replica's refusal. Neither if some slot has no shard that answers.</returns>
    public async Task<(IReadOnlyList<ShardPlace>? Places, Refusal? Refusal)> LookAsync(WatchFilter filter, CancellationToken gone)
    {
        long until = clock.Now + WatchBounds.InTicks(WatchBounds.Begin);
        var found = new FoundPlaces(filter);
        for (int round = 0; ; round++)
        {
            // A slot that has just moved may be at any shard. Only its new owner knows it yet.
            ShardId[] likely = OwnersOf(found);
            Refusal? refusal = await AskAsync(likely, found, gone).ConfigureAwait(false);
            if (!found.IsComplete && round % WatchBounds.SearchEveryTicks == 0)
                refusal ??= await AskAsync([.. shards.All.Except(likely)], found, gone).ConfigureAwait(false);
            if (options.Calls is null && refusal is not null) return (null, refusal);
            if (found.IsComplete) return (found.Places, null);
            if (clock.Now >= until || clock.IsStopped || gone.IsCancellationRequested) return (null, null);
            await clock.NextAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Asks once, and only if answers can be expected. For callers that can do without the result.</summary>
    /// <returns>The places, or null if the shard of some slot does not answer now.</returns>
    public async Task<IReadOnlyList<ShardPlace>?> TryAsync(WatchFilter filter, CancellationToken gone)
    {
        var found = new FoundPlaces(filter);
        ShardId[] owners = OwnersOf(found);

        // A follower without gossip knows its leader, but no owners of slots. That leader names only the slots that it serves.
        if (owners is [{ IsNone: true }]) owners = [options.Status().Shard];
        foreach (ShardId shard in owners)
        {
            if (shard.IsNone || !CanAnswer(shard)) return null;
            if (!IsSilent(shard, out bool isDue)) continue;
            if (isDue) _ = PointOfAsync(shard, filter.FirstSlot, filter.FirstSlot); // no caller waits for this answer; the call only checks whether the shard answers again
            return null;
        }

        await AskAsync(owners, found, gone).ConfigureAwait(false);
        return found.IsComplete ? found.Places : null;
    }

    /// <summary>Returns the reported owners of the slots that are still missing.</summary>
    private ShardId[] OwnersOf(FoundPlaces found)
    {
        (int first, int last) = found.Missing;
        return options.Map is { } map ? [.. map().OwnersOf(first, last)] : [options.Status().Shard];
    }

    /// <summary>Asks shards, a bounded number of them at once.</summary>
    private async Task<Refusal?> AskAsync(ShardId[] asked, FoundPlaces found, CancellationToken gone)
    {
        Refusal? refused = null;
        (int first, int last) = found.Missing;
        foreach (ShardId[] some in asked.Where(shard => !shard.IsNone).Chunk(WatchBounds.MaxPointsAtOnce))
        {
            if (gone.IsCancellationRequested) break;
            Task<(List<SlotPlace>? Places, Refusal? Refusal)>[] answers = [.. some.Select(shard => PointOfAsync(shard, first, last))];
            for (int i = 0; i < answers.Length; i++)
            {
                (List<SlotPlace>? places, Refusal? refusal) = await answers[i].ConfigureAwait(false);
                refused ??= refusal;
                if (places is not null) found.Add(some[i], places);
            }
        }

        return refused;
    }

    private bool CanAnswer(ShardId shard) => LeadsHere(shard) || shards.LeaderOf(shard) is not null;

    private bool LeadsHere(ShardId shard) => options.Replica() is { } own && own.Status.Shard == shard && (options.Calls is null || own.Status.Role == ReplicaRole.Leader);

    /// <summary>Returns true if a shard was asked and has not answered for a moment. Also says whether it is time to ask it again.</summary>
    private bool IsSilent(ShardId shard, out bool isDue)
    {
        lock (gate)
        {
            isDue = false;
            if (!unanswered.TryGetValue(shard, out (long Since, long Asked) known)) return false;
            long passed = clock.Now - known.Asked;
            if (passed > 2 * WatchBounds.InTicks(WatchBounds.Call))
            {
                unanswered.Remove(shard); // the last question is too long ago to say anything
                return false;
            }

            isDue = passed >= WatchBounds.InTicks(WatchBounds.Call);
            return clock.Now - known.Since >= WatchBounds.SilentTicks;
        }
    }

    private async Task<(List<SlotPlace>? Places, Refusal? Refusal)> PointOfAsync(ShardId shard, int first, int last)
    {
        lock (gate) unanswered[shard] = (unanswered.TryGetValue(shard, out (long Since, long Asked) known) ? known.Since : clock.Now, clock.Now);
        (List<SlotPlace>? places, Refusal? refusal) = await AskOneAsync(shard, first, last).ConfigureAwait(false);
        if (places is null) return (null, refusal);
        lock (gate) unanswered.Remove(shard);
        return (places, null);
    }

    private async Task<(List<SlotPlace>? Places, Refusal? Refusal)> AskOneAsync(ShardId shard, int first, int last)
    {
        Refusal? refusal = null;
        if (LeadsHere(shard))
        {
            (List<SlotPlace>? places, refusal) = await replica.PointAsync(shard, first, last).ConfigureAwait(false);
            await options.ElsewhereAsync().ConfigureAwait(false); // the thread that ran the step has a write of its own to answer
            if (places is not null) return (places, null);
        }

        if (options.Calls is null || shards.LeaderOf(shard) is not { } leader) return (null, refusal);

        // Watches that have no replica ask their own node like any other, because it may have won an election.
        if (leader.Node == options.Status().Node && options.Replica() is not null) return (null, refusal);
        CallResult result =
            await calls.AskAsync(shard, leader, CallKind.WatchPoint, WatchWire.AskPoint(shard, first, last)).ConfigureAwait(false);
        return (WatchWire.PointOf(result), refusal);
    }
}

/// <summary>The places that shards gave for the slots of a watch. Each slot is there once, in order.</summary>
internal sealed class FoundPlaces(WatchFilter filter)
{
    private List<ShardPlace> places = [];
    private List<ShardPlace> unsorted = [];

    /// <summary>The places that are known so far.</summary>
    public IReadOnlyList<ShardPlace> Places
    {
        get
        {
            Sort();
            return places;
        }
    }

    /// <summary>True if every slot has a place.</summary>
    public bool IsComplete => Missing.First > filter.LastSlot;

    /// <summary>The range from the first to the last slot without a place. If there is none, the first slot is behind the last slot of the watch.</summary>
    public (int First, int Last) Missing
    {
        get
        {
            Sort();
            int first = filter.FirstSlot;
            int last = filter.LastSlot;
            foreach (ShardPlace found in places)
            {
                if (found.Place.First > first) break;
                first = found.Place.Last + 1;
            }

            for (int i = places.Count - 1; i >= 0 && places[i].Place.Last >= last && last >= first; i--) last = places[i].Place.First - 1;
            return (first, last);
        }
    }

    /// <summary>Adds the places that a shard gave.</summary>
    public void Add(ShardId shard, List<SlotPlace> told) => unsorted.AddRange(told.Select(place => new ShardPlace(place, shard)));

    private void Sort()
    {
        if (unsorted.Count == 0) return;
        var sorted = new List<ShardPlace>(places.Count + unsorted.Count);
        int next = filter.FirstSlot;
        foreach (ShardPlace found in places.Concat(unsorted).OrderBy(found => found.Place.First))
        {
            // Two shards may report a slot that was moving. Either place will do, because everything that follows can be read from there.
            (int first, int last) = (Math.Max(next, found.Place.First), Math.Min(filter.LastSlot, found.Place.Last));
            if (first > last) continue;
            next = last + 1;
            (found with { Place = found.Place with { First = first, Last = last } }).AddTo(sorted);
        }

        (places, unsorted) = (sorted, []);
    }
}
