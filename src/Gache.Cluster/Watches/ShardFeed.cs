using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>The answer to a watcher that wants to rest until it is woken.</summary>
internal enum RestAnswer
{
    /// <summary>The watcher may rest. It is told of the next change that it must look at.</summary>
    Granted,

    /// <summary>More changes came meanwhile.</summary>
    Behind,

    /// <summary>The watcher read the history of another replica than the one that the news comes from.</summary>
    OtherHistory,
}

/// <summary>Tells all watchers of this node which keys of one shard changed. The news comes from the replica at this node, or from one question to the shard's leader.</summary>
/// <remarks>
/// The feed only wakes watchers. Each watcher reads the changes itself, after its own place. So no change is missed or doubled, whatever happens to the
/// news. The worst case is a watcher that is woken for nothing.
/// </remarks>
internal sealed class ShardFeed(ShardId shard, WatchesOptions options, TickClock clock, WatchedReplica replica, KnownShards shards, WatcherIndex watchers)
{
    private readonly Lock gate = new();
    private readonly HashSet<Watcher> found = []; // reused by each `Tell`
    private readonly HashSet<ShardSchedule> expecting = []; // the next news wakes them, whichever keys it names
    private HistoryId id;
    private long offset;
    private ulong top; // the latest revision that watchers know of
    private ulong aged;
    private bool isActive;
    private int attached;
    private ChangeHistory? local;
    private bool isPumping;
    private bool pumpsAgain;
    private long asked; // the number of the question under way; 0: none
    private long questions;
    private NodeId askedNode;
    private int asksThisTick;
    private long heardAt = long.MaxValue; // tick at which a replica that follows the shard was last here, or answered; the largest value while no watcher rests

    public ShardId Shard => shard;

    /// <summary>A watcher whose place is before this revision should move on soon.</summary>
    public ulong Aged => Volatile.Read(ref aged);

    /// <summary>True if watchers wait here and nothing can wake them, because the shard has not reported for long.</summary>
    public bool IsUnheard => clock.Now - Volatile.Read(ref heardAt) > WatchBounds.InTicks(WatchBounds.Unheard);

    public void Attach()
    {
        lock (gate) attached++;
    }

    public void Detach()
    {
        lock (gate)
        {
            if (--attached > 0) return;
            (isActive, asked, local) = (false, 0, null);
            expecting.Clear();
            Volatile.Write(ref heardAt, long.MaxValue);
        }
    }

    /// <summary>Lets a watcher rest that has read everything up to this place.</summary>
    public RestAnswer TryRest(ShardSchedule watcher, HistoryId readId, long readOffset)
    {
        lock (gate)
        {
            if (attached == 0) return RestAnswer.Behind; // all slots of the watcher have moved on to other shards
            if (!isActive) Begin(readId, readOffset);
            else if (id != readId) return RestAnswer.OtherHistory;
            else if (readOffset < offset) return RestAnswer.Behind;
            watcher.Rest(this);
        }

        Listen();
        return RestAnswer.Granted;
    }

    /// <summary>Moves a resting watcher to the place that the news has reached.</summary>
    public void BringForward(ShardSchedule watcher, bool wakes)
    {
        lock (gate) watcher.Skip(this, top, wakes);
    }

    /// <summary>Wakes a resting watcher once when the shard has passed a revision, even if no change concerns the watcher.</summary>
    public void WakeAfter(ShardSchedule watcher, ulong revision)
    {
        lock (gate)
        {
            if (top > revision) watcher.Skip(this, top, wakes: true);
            else expecting.Add(watcher);
        }
    }

    /// <summary>Wakes the watchers after the replica at this node has applied changes.</summary>
    public void Pump()
    {
        lock (gate)
        {
            if (!isActive || local is null) return;
            pumpsAgain = true;
            if (isPumping) return;
            isPumping = true;
        }

        while (true)
        {
            ChangeHistory source;
            lock (gate)
            {
                if (!isActive || local is null || !pumpsAgain)
                {
                    isPumping = false;
                    return;
                }

                (source, pumpsAgain) = (local, false);
                HistoryNews news = HistoryNews.After(source, id, offset);
                pumpsAgain = news.IsMore;
                Tell(news);
            }
        }
    }

    public void Tick()
    {
        lock (gate)
        {
            asksThisTick = 0;
            if (!isActive) return;
            local = replica.FollowingHistoryOf(shard);
            if (local is not null) Volatile.Write(ref heardAt, clock.Now);
            if (asked != 0 && (local is not null || shards.LeaderOf(shard)?.Node != askedNode)) asked = 0; // do not wait for its answer
        }

        Listen();
    }

    private void Begin(HistoryId readId, long readOffset)
    {
        (id, offset, top, aged, isActive) = (readId, readOffset, 0, 0, true);
        Volatile.Write(ref heardAt, clock.Now);
    }

    private void Listen()
    {
        lock (gate)
        {
            if (!isActive) return;
            local ??= replica.FollowingHistoryOf(shard);
        }

        if (local is not null) Pump();
        else Ask();
    }

    private void Ask()
    {
        if (shards.LeaderOf(shard) is not { } leader || options.Calls is not { } calls) return;
        long number;
        byte[] body;
        lock (gate)
        {
            if (!isActive || local is not null || asked != 0 || asksThisTick >= WatchBounds.PollsATick) return;
            (asked, askedNode) = (++questions, leader.Node);
            number = asked;
            asksThisTick++;
            body = WatchWire.AskNews(shard, id, offset);
        }

        // Not on the thread that delivers the answer: thousands of watchers may be woken here, and other callers wait for that thread.
        calls.Call(leader.ClusterAddress, leader.Node, CallKind.WatchNews, body, WatchBounds.LongPollCall, result => options.Run(() => Take(number, result)));
    }

    private void Take(long number, in CallResult result)
    {
        lock (gate)
        {
            if (asked != number) return;
            asked = 0;
            if (!isActive || local is not null || WatchWire.NewsOf(result) is not { } news) return; // the next tick asks again
            Volatile.Write(ref heardAt, clock.Now);
            if (news.IsMore) asksThisTick--;
            Tell(news);
        }

        Ask();
    }

    /// <summary>Wakes the watchers that the news concerns. The caller holds the gate, so that no watcher goes to rest between the look and the wake-up.</summary>
    private void Tell(HistoryNews news)
    {
        found.Clear();
        if (news.IsAnything) found.UnionWith(watchers.All());
        for (ReadOnlySpan<byte> keys = news.Keys.Span; HistoryNews.TryTake(ref keys, out int slot, out ReadOnlySpan<byte> key);)
        {
            if (key.IsEmpty) watchers.Find(slot, found);
            else watchers.Find(key, found);
        }

        foreach (Watcher watcher in found) watcher.Schedule.Skip(this, top, wakes: true);
        if (news.Top > top)
        {
            foreach (ShardSchedule watcher in expecting) watcher.Skip(this, top, wakes: true);
            expecting.Clear();
        }

        (id, offset, top) = (news.Id, news.Offset, news.Top);
        Volatile.Write(ref aged, news.Aged);
    }
}
