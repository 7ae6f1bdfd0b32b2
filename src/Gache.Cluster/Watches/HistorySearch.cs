using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>The result of a search for histories.</summary>
internal enum SearchEnd
{
    /// <summary>Each slot has a history, or may still find one.</summary>
    GoesOn,

    /// <summary>No member that answered has the changes. Another member may have them, but did not answer.</summary>
    Unsure,

    /// <summary>Every member that may have it answered that it does not.</summary>
    Lost,
}

/// <summary>How a watch used the answer of one history.</summary>
internal enum Taking
{
    /// <summary>All of it. No slot found its shard.</summary>
    Nothing,

    /// <summary>All of it. A slot found its shard, or reached the end of an epoch.</summary>
    Found,

    /// <summary>There was no answer, or the client does not take it.</summary>
    NotNow,

    /// <summary>The answer needs more memory, or the client has gone. The same question must be asked again.</summary>
    Stopped,
}

/// <summary>Searches for the histories that continue after those places of a watch that have no known shard.</summary>
/// <param name="clock">The clock of the watches.</param>
/// <param name="shards">The shards to ask.</param>
/// <param name="reader">Asks them.</param>
/// <param name="filter">The keys that are watched.</param>
/// <param name="places">The places of the watch.</param>
/// <param name="take">Takes the answer of one shard.</param>
internal sealed class HistorySearch(
    TickClock clock, KnownShards shards, ShardReader reader, WatchFilter filter, WatchedPlaces places, Func<ShardId, Task<HistoryAnswer?>, Task<Taking>> take)
{
    private long since; // tick since which some slot has no shard; 0: every slot has one
    private long nextAt;

    /// <summary>True if some slot had no shard when <see cref="Look"/> was last called.</summary>
    public bool IsNeeded => Volatile.Read(ref since) != 0;

    /// <summary>True if it is time to search.</summary>
    public bool IsDue => IsNeeded && clock.Now >= nextAt;

    /// <summary>Returns true if some slot has had no shard for long.</summary>
    public bool IsTooLong(long tick) => Volatile.Read(ref since) is not 0 and long began && tick - began > WatchBounds.InTicks(WatchBounds.Unheard);

    /// <summary>Looks whether some slot has no shard.</summary>
    public void Look()
    {
        if (!places.IsAnyHomeless) Volatile.Write(ref since, 0);
        else if (since == 0) Volatile.Write(ref since, Math.Max(1, clock.Now));
    }

    /// <summary>Starts the time of <see cref="IsTooLong"/> again, because the watch has waited for its client.</summary>
    public void ForgetWait()
    {
        if (IsNeeded) Volatile.Write(ref since, Math.Max(1, clock.Now));
    }

    /// <summary>Finds a history for each slot without reading changes. Repeats an unsure search for a while before it returns that result.</summary>
    public async Task<SearchEnd> ProbeAsync()
    {
        long until = clock.Now + WatchBounds.InTicks(WatchBounds.Doubt);
        SearchEnd end;
        while ((end = await RunAsync(maxBytes: 0).ConfigureAwait(false)) == SearchEnd.Unsure && clock.Now < until && !clock.IsStopped)
        {
            while (clock.Now < nextAt && !clock.IsStopped) await clock.NextAsync().ConfigureAwait(false);
        }

        nextAt = 0;
        return end;
    }

    /// <summary>Asks all shards for the changes, the likely shards first. If they are nowhere, asks each member of each shard.</summary>
    /// <param name="maxBytes">The most bytes to read from one shard. 0 to find out only whether the changes could be read.</param>
    public async Task<SearchEnd> RunAsync(int maxBytes)
    {
        nextAt = clock.Now + WatchBounds.SearchEveryTicks;
        return await AskEveryShardAsync(maxBytes).ConfigureAwait(false) ?? await AskEveryMemberAsync(maxBytes).ConfigureAwait(false);
    }

    /// <summary>Returns null if the changes after some place are lost as far as the shards know.</summary>
    private async Task<SearchEnd?> AskEveryShardAsync(int maxBytes)
    {
        places.ForgetLost();
        bool isAnyFound = false;
        (List<ShardId> all, int owners) = shards.OwnersFirst(places.Homeless());
        for (int from = 0; from < all.Count;)
        {
            if (!places.IsAnyHomeless) return SearchEnd.GoesOn;

            // Ask the owners first. A probe asks several shards at once, because each of them has some of the places.
            int count = maxBytes == 0 ? Math.Min(WatchBounds.MaxProbesAtOnce, (from < owners ? owners : all.Count) - from) : 1;
            List<SlotPlace> homeless = places.Homeless();
            (ShardId, Task<HistoryAnswer?>)[] asked = [.. all.GetRange(from, count).Select(shard => (shard, reader.ReadAsync(shard, filter, homeless, maxBytes)))];
            foreach ((ShardId shard, Task<HistoryAnswer?> answer) in asked)
            {
                if (!places.IsAnyHomeless) return SearchEnd.GoesOn;
                Taking taking = await take(shard, answer).ConfigureAwait(false);
                if (taking == Taking.Stopped) return SearchesAgain();
                isAnyFound |= taking == Taking.Found;
            }

            from += count;
        }

        return GoesOn(isAnyFound, maxBytes) ? SearchEnd.GoesOn : null;
    }

    /// <summary>
    /// Asks every member of every shard for the changes. They are lost only if no member that may have had them still has them.
    /// </summary>
    private async Task<SearchEnd> AskEveryMemberAsync(int maxBytes)
    {
        places.ForgetLost();
        bool haveAllSaid = !shards.HasJustBegun && shards.MayJudge;
        bool isAnyFound = false;
        foreach (ShardId shard in shards.OwnersFirst(places.Homeless()).Shards)
        {
            ShardMembers members = shards.MembersOf(shard);
            haveAllSaid &= !members.IsAnyMissed;
            foreach (ClusterPeer? member in (IEnumerable<ClusterPeer?>)[.. members.IsHere ? [null] : Array.Empty<ClusterPeer?>(), .. members.Alive])
            {
                if (!places.IsAnyHomeless) return SearchEnd.GoesOn;
                Taking taking = await take(shard, reader.ReadAtAsync(member, shard, filter, places.Homeless(), maxBytes)).ConfigureAwait(false);
                if (taking == Taking.Stopped) return SearchesAgain();
                haveAllSaid &= taking != Taking.NotNow;
                isAnyFound |= taking == Taking.Found;
            }
        }

        if (GoesOn(isAnyFound, maxBytes)) return SearchEnd.GoesOn;
        return haveAllSaid ? SearchEnd.Lost : SearchEnd.Unsure;
    }

    private bool GoesOn(bool isAnyFound, int maxBytes)
    {
        if (isAnyFound) nextAt = 0; // a slot reached the end of an epoch: look for the next epoch at once
        return !places.IsAnyLost || (isAnyFound && maxBytes > 0);
    }

    /// <summary>Searches again at once, with as much memory as the answer turned out to need.</summary>
    private SearchEnd SearchesAgain()
    {
        nextAt = 0;
        return SearchEnd.GoesOn;
    }
}
