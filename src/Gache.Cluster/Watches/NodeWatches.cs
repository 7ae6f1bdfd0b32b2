using Gache.Cluster.Calls;
using Gache.Cluster.Gossip;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node;

namespace Gache.Cluster.Watches;

/// <summary>
/// All watches of a node, over all shards. Also answers questions of other nodes' watches about the replica of this node.
/// </summary>
/// <remarks>Driven by <see cref="Tick"/>, by calls and by what the replica applies. The simulation runs the same code under virtual time.</remarks>
public sealed class NodeWatches
{
    private readonly Lock gate = new(); // guards the feeds and the listening; no part calls this object while it holds a lock of its own
    private readonly Dictionary<ShardId, ShardFeed> feeds = [];
    private readonly WatchedReplica replica;
    private readonly MemberCalls calls;
    private readonly PointSearch points;
    private readonly WatchQuestions questions;
    private ChangeHistory? listenedTo;

    /// <summary>Creates the watches of a node. There are none yet.</summary>
    public NodeWatches(WatchesOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Options = options;
        Clock = new TickClock(options.Run, options.Rouse);
        Room = new WatchRoom(options.MaxInFlightBytes);
        Shards = new KnownShards(options, Clock);
        replica = new WatchedReplica(options, Clock);
        calls = new MemberCalls(options, Shards);
        Reader = new ShardReader(options, replica, Shards, calls);
        points = new PointSearch(options, Clock, replica, Shards, calls);
        questions = new WatchQuestions(options, replica, Clock, Listen);
    }

    /// <summary>The number of watches at this node.</summary>
    public int Count => Index.Count;

    internal WatchesOptions Options { get; }

    internal TickClock Clock { get; }

    internal WatcherIndex Index { get; } = new();

    /// <summary>The memory that is shared by everything in flight to the watchers.</summary>
    internal WatchRoom Room { get; }

    internal KnownShards Shards { get; }

    internal ShardReader Reader { get; }

    /// <summary>Starts a watch.</summary>
    /// <param name="permit">The right to read these keys. The watch ends with it.</param>
    /// <param name="filter">The keys to watch.</param>
    /// <param name="cursor">Where an earlier watch of the same keys ended. Null to start now, after everything that was acknowledged before this call (P6).</param>
    /// <param name="gone">Cancelled when nobody waits for the watch any more.</param>
    public async Task<WatchStart> BeginAsync(Permit permit, WatchFilter filter, string? cursor, CancellationToken gone = default)
    {
        ArgumentNullException.ThrowIfNull(permit);
        ArgumentNullException.ThrowIfNull(filter);
        if (Clock.IsStopped) return new WatchStart(null, WatchRefusal.ShuttingDown);
        if (Index.Count >= WatchBounds.MaxWatchers) return new WatchStart(null, WatchRefusal.TooMany);
        List<SlotPlace> places = [];
        int? openSlot = null;
        IReadOnlyList<ShardPlace>? found = null;
        if (cursor is null)
        {
            (found, Refusal? refusal) = await points.LookAsync(filter, gone).ConfigureAwait(false);
            if (found is null) return new WatchStart(null, refusal is null ? WatchRefusal.NoPlace : WatchRefusal.Refused, refusal);
        }
        else if (Shards.Cluster.IsNone) return new WatchStart(null, WatchRefusal.NoPlace); // just started: it cannot yet be checked which cluster the cursor belongs to
        else if (!WatchCursor.TryParse(cursor, Shards.Cluster, filter, out places, out openSlot))
            return new WatchStart(null, WatchRefusal.CursorMalformed);
        else if (!await LeadsOrCanAskAsync().ConfigureAwait(false)) return new WatchStart(null, WatchRefusal.NoPlace);

        var watcher = new Watcher(this, filter, found ?? places.Select(place => new ShardPlace(place, default)), openSlot);
        bool isScattered = watcher.Cursor().Length == 0;
        if (isScattered || !Index.TryAdd(watcher, WatchBounds.MaxWatchers))
        {
            watcher.Dispose();
            return new WatchStart(null, isScattered ? WatchRefusal.Scattered : WatchRefusal.TooMany);
        }

        Options.Rouse();
        Listen();
        SearchEnd probe = cursor is null ? SearchEnd.GoesOn : await watcher.ProbeAsync().ConfigureAwait(false);
        if (probe != SearchEnd.GoesOn)
        {
            watcher.Dispose();
            return new WatchStart(null, probe == SearchEnd.Lost ? WatchRefusal.Compacted : WatchRefusal.HistoryUnreachable);
        }

        if (Clock.IsStopped) watcher.Close(WatchEnd.ShuttingDown); // the stop may have missed this watch
        watcher.EndWith(permit);
        return new WatchStart(watcher);
    }

    /// <summary>Returns a cursor from which a watch of these keys misses nothing that is acknowledged from now on. For callers that can do without one.</summary>
    /// <param name="permit">The right to read these keys.</param>
    /// <param name="filter">The keys.</param>
    /// <param name="gone">Cancelled when nobody waits for the cursor any more.</param>
    /// <returns>Null if a shard of these keys does not answer now, or if the cursor would be too long. Does not wait for such a shard.</returns>
    public async Task<string?> TryPointAsync(Permit permit, WatchFilter filter, CancellationToken gone) =>
        await points.TryAsync(filter, gone).ConfigureAwait(false) is { } places && WatchCursor.Encode(Shards.Cluster, places.Select(found => found.Place)) is { Length: <= WatchCursor.MaxChars } point
            ? point
            : null;

    /// <summary>Returns the present place of each slot, as its leader confirms it (P6). Waits for shards without a leader.</summary>
    /// <returns>The places in the order of their slots; null if some shard does not answer.</returns>
    public async Task<SlotPlace[]?> FindPlacesAsync(WatchFilter filter, CancellationToken gone)
    {
        Options.Rouse();
        (IReadOnlyList<ShardPlace>? found, _) = await points.LookAsync(filter, gone).ConfigureAwait(false);
        return found is null ? null : [.. found.Select(static one => one.Place)];
    }

    /// <summary>True if a tick has nothing to do: no watch, no other node that waits for news, nothing that waits for a tick, and a replica that follows its shard.</summary>
    public bool IsCalm => Index.Count == 0 && !questions.IsAnyWaiting && !Clock.IsAwaited && replica.IsFollowing && !Shards.HasJustBegun;

    /// <summary>Advances the clock and does the work that is due. Only one thread at a time may call this.</summary>
    /// <param name="passed">How many times <see cref="ClusterTimes.Tick"/> has passed. More than one only if it was <see cref="IsCalm"/>.</param>
    public void Tick(int passed = 1)
    {
        Clock.Advance(passed);
        Shards.Look();
        replica.Look();
        calls.Tick();
        Listen();
        foreach (ShardFeed feed in Feeds()) feed.Tick();
        questions.AnswerWaiting();
        if (Index.Count == 0) return;
        bool looks = Clock.Now / WatchBounds.LookEveryTicks != (Clock.Now - passed) / WatchBounds.LookEveryTicks;
        Watcher[] watchers = Index.All();
        long? leastEndangered = null;
        foreach (Watcher watcher in watchers)
        {
            watcher.Tick();
            if (looks && watcher.Look(Clock.Now)) leastEndangered = Math.Min(leastEndangered ?? long.MaxValue, watcher.HeldBytes);
        }

        // An endangered watcher cannot read ahead, and will soon lose its history. Only a much larger backlog gives way to it. Otherwise
        // watchers with the same backlog would end each other, although the history may last for all of them.
        if (Clock.Now - Room.WaitingSince > WatchBounds.InTicks(WatchBounds.WaitForMemory)) CutOffTheSlowest(watchers, moreThanBytes: 0);
        else if (leastEndangered is { } held) CutOffTheSlowest(watchers, Math.Max(2 * held, Options.MaxInFlightBytes / 16));
    }

    /// <summary>Lets the watches use other nodes, as in a cluster that the shard has become a part of. Running watches go on.</summary>
    /// <param name="view">Returns those nodes.</param>
    /// <param name="map">Returns their slots and leaders.</param>
    /// <param name="peers">Calls other nodes.</param>
    /// <param name="own">Returns the node's replica.</param>
    public void Widen(Func<GossipView> view, Func<SlotMap> map, ICalls peers, Func<Replica?> own)
    {
        (Options.Calls, Options.Replica) = (peers, own); // first, because a map names nodes to call
        Interlocked.MemoryBarrier();
        if (Planted.Is(PlantedFault.WidenedWithoutMap)) return;
        (Options.View, Options.Map) = (view, map);
    }

    /// <summary>Ends all watches, each with its cursor, and refuses new ones.</summary>
    public void Stop()
    {
        Clock.Stop();
        foreach (Watcher watcher in Index.All()) watcher.Close(WatchEnd.ShuttingDown);
    }

    /// <summary>Answers the questions of other nodes' watches.</summary>
    /// <param name="kind">The kind of question.</param>
    /// <param name="body">The question.</param>
    /// <param name="answer">Called with the answer, at once or later.</param>
    /// <returns>False if the call is not about watches.</returns>
    public bool TryHandle(CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer) => questions.TryHandle(kind, body, answer);

    /// <summary>Returns the feed of a shard.</summary>
    internal ShardFeed FeedOf(ShardId shard)
    {
        lock (gate)
        {
            if (!feeds.TryGetValue(shard, out ShardFeed? feed)) feeds.Add(shard, feed = new ShardFeed(shard, Options, Clock, replica, Shards, Index));
            return feed;
        }
    }

    /// <summary>
    /// Cuts off the client that has read nothing for the longest time. Only one at a time, because others may then find memory. The client
    /// can continue from the last event that it took.
    /// </summary>
    private void CutOffTheSlowest(Watcher[] watchers, long moreThanBytes)
    {
        long latest = Clock.Now - WatchBounds.InTicks(WatchBounds.InTheWay);
        (Watcher? slowest, long since) = (null, latest);
        foreach (Watcher watcher in watchers)
        {
            if (watcher.HeldBytes <= moreThanBytes || watcher.StalledSince is not (> 0 and long began) || began >= since) continue;
            began = watcher.CheckProgress(); // costs a system call, so only candidates are asked
            if (began > 0 && began < since) (slowest, since) = (watcher, began);
        }

        slowest?.CutOff();
    }

    /// <summary>Waits a moment until this node leads, if only the leader can check a cursor.</summary>
    /// <returns>False if there is no leader, or if another node leads and must be asked.</returns>
    private async Task<bool> LeadsOrCanAskAsync()
    {
        long until = Clock.Now + WatchBounds.InTicks(WatchBounds.Doubt);
        while (!Shards.MayJudge)
        {
            if (Clock.Now >= until || Clock.IsStopped || Options.Status().IsLeaderHeard) return false;
            await Clock.NextAsync().ConfigureAwait(false);
        }

        return true;
    }

    private ShardFeed[] Feeds()
    {
        lock (gate) return [.. feeds.Values];
    }

    /// <summary>Listens to the replica of this node while a watch or another node wants its news.</summary>
    private void Listen()
    {
        lock (gate)
        {
            ChangeHistory? history = questions.IsAnyWaiting || Index.Count > 0 ? Options.Replica()?.History : null;
            if (history == listenedTo) return;
            if (listenedTo is { } before) before.Grown -= HistoryGrew;
            if (history is not null) history.Grown += HistoryGrew;
            listenedTo = history;
        }
    }

    private void HistoryGrew()
    {
        foreach (ShardFeed feed in Feeds()) feed.Pump();
        questions.AnswerWaiting();
    }
}
