using Gache.Cluster.Gossip.Records;
using Gache.Node.Requests;
using Gache.Node.Tracking;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Store.Slots;

namespace Gache.Redis.Tracking;

/// <summary>Brings the changed keys of all shards to the hub, while it has users. If it cannot, it invalidates everything.</summary>
internal sealed class ShardChanges(Router router, Func<IShard?> own, TrackingHub hub)
{
    /// <summary>How long caches stay valid while a leader is not heard. An election takes less.</summary>
    public static readonly TimeSpan LongestSilence = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan WhileSilent = TimeSpan.FromSeconds(1); // between two invalidations of everything
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(2);

    private readonly Lock gate = new(); // comes before the hub's lock
    private readonly Dictionary<ShardId, Feed> feeds = [];
    private readonly ChangedKeysHandler leaders = new(router, own);
    private IReadOnlyList<SlotRange> ownSlots = [];
    private int users;
    private bool isChecking;
    private long invalidatedAt;

    /// <summary>Adds a user. Waits up to a timeout for feeds that begin, because their first answer invalidates everything.</summary>
    public async Task EnterAsync(TimeSpan timeout)
    {
        bool wasChecking;
        lock (gate) (users, wasChecking, isChecking) = (users + 1, isChecking, true);
        Check();
        if (!wasChecking) _ = KeepCheckingAsync();
        for (long began = router.Time.GetTimestamp(); IsAnyStarting() && router.Time.GetElapsedTime(began) < timeout;)
            await Task.Delay(StartInterval, router.Time).ConfigureAwait(false);

        CatchUp();
    }

    /// <summary>Removes a user.</summary>
    public void Leave()
    {
        lock (gate) users--;
    }

    /// <summary>Takes the latest changes of the shard that this node leads, without waiting. Wake the hub afterwards.</summary>
    public void CatchUp()
    {
        if (own()?.Status.Shard is not { } shard || leaders.HistoryOf(shard) is not { } history) return;
        lock (gate)
        {
            if (feeds.TryGetValue(shard, out Feed? feed) && feed.Place.Offset != history.End)
                Take(feed, ChangedKeys.After(history, feed.Place), router.Time.GetTimestamp());
        }
    }

    private bool IsAnyStarting()
    {
        lock (gate) return feeds.Values.Any(feed => feed.Place == default && router.Time.GetElapsedTime(feed.HeardAt) < LongestSilence);
    }

    private async Task KeepCheckingAsync()
    {
        while (true)
        {
            await Task.Delay(CheckInterval, router.Time).ConfigureAwait(false);
            lock (gate)
            {
                if (users == 0)
                {
                    feeds.Clear();
                    isChecking = false;
                    return;
                }
            }

            Check();
        }
    }

    /// <summary>Gives each known shard a feed, and notices silent ones. A shard needs its feed before it gets its first slot.</summary>
    private void Check()
    {
        List<Feed> added = [];
        lock (gate)
        {
            HashSet<ShardId> known = hub.HasKeys ? [own()?.Status.Shard ?? default, .. router.Cluster?.Map.Shards ?? []] : [];
            known.Remove(default);
            added.AddRange(known.Except(feeds.Keys).Select(shard => new Feed(shard) { HeardAt = router.Time.GetTimestamp() }));
            foreach (Feed feed in added) feeds.Add(feed.Shard, feed);
            bool mayMissChanges = false;
            foreach (Feed feed in feeds.Values)
                mayMissChanges |= known.Contains(feed.Shard) ? ResetIfSilent(feed) : feeds.Remove(feed.Shard);

            if (mayMissChanges)
            {
                invalidatedAt = router.Time.GetTimestamp();
                hub.InvalidateAll();
            }

            // A client in cluster mode may not track at the new owner of a slot, and would keep the slot's keys for ever.
            IReadOnlyList<SlotRange> slots = router.Cluster?.Map.SlotsOf(own()?.Status.Shard ?? default) ?? [];
            if (!slots.SequenceEqual(ownSlots)) hub.InvalidateRedirected();
            ownSlots = slots;
        }

        hub.Wake();
        foreach (Feed feed in added) _ = RunAsync(feed);
    }

    /// <summary>Lets a silent feed begin anew: its shard may come back with an older state. Returns true if caches must go now.</summary>
    private bool ResetIfSilent(Feed feed)
    {
        if (router.Time.GetElapsedTime(feed.HeardAt) < LongestSilence) return false;
        (bool wasRunning, feed.Place) = (feed.Place != default, default);
        return wasRunning || (router.Time.GetElapsedTime(invalidatedAt) >= WhileSilent
            && router.Cluster?.Map.OwnersOf(0, Slot.Count - 1).Contains(feed.Shard) is not false);
    }

    private async Task RunAsync(Feed feed)
    {
        while (true)
        {
            HistoryPlace place;
            lock (gate)
            {
                if (feeds.GetValueOrDefault(feed.Shard) != feed) return;
                place = feed.Place;
            }

            long askedAt = router.Time.GetTimestamp();
            if (await leaders.AskAsync(feed.Shard, place).ConfigureAwait(false) is not { } changed)
            {
                await Task.Delay(place == default ? CheckInterval : RetryInterval, router.Time).ConfigureAwait(false);
                continue;
            }

            lock (gate)
            {
                if (feeds.GetValueOrDefault(feed.Shard) == feed && feed.Place == place) Take(feed, changed, askedAt);
            }

            await router.Yield(); // other nodes may wait for the same change, and connections go on in this thread
            hub.Wake();
        }
    }

    private void Take(Feed feed, ChangedKeys changed, long askedAt)
    {
        feed.Place = changed.Place;
        if (changed.IsAtEnd) feed.HeardAt = askedAt;
        hub.Invalidate(changed, router.IsOtherShard(feed.Shard));
    }

    private sealed class Feed(ShardId shard)
    {
        public ShardId Shard => shard;

        public HistoryPlace Place { get; set; }

        /// <summary>The hub has all changes from before this timestamp.</summary>
        public long HeardAt { get; set; }
    }
}
