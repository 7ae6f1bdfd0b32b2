using Gache.Primitives;
using Gache.Replication.History;
using Gache.Replication.Node;

namespace Gache.Cluster.Watches;

/// <summary>One watch. Reads the changes after its places from the shards' histories and sends them to its client.</summary>
public sealed class Watcher : IDisposable
{
    // The memory of a queued batch beside its changes.
    private const int BytesOfBatch = 768;
    private const int BytesOfPlace = 96;

    private readonly NodeWatches owner;
    private readonly Lock gate = new(); // guards what other threads tell the watch
    private readonly WatchBacklog backlog;
    private readonly WatchedPlaces places;
    private readonly ReadReservation memory;
    private readonly HistorySearch search;
    private TaskCompletionSource? waiting;
    private IWatchSink? sink;
    private InitialValues? initial; // null once the watch is ready
    private int? openSlot; // a slot of the entry that the client has only in part
    private Goal? goal;
    private bool isSignalled;
    private bool isProgressDue;
    private bool isGone;
    private WatchEnd? closing;
    private CancellationTokenRegistration ending; // with the right to the keys
    private bool lacksSpare; // the watch would read ahead of its client, but has found no memory
    private long toldAt;
    private int wantsTick;

    /// <summary>Starts at places. Each place is read on from the history of its shard. If the shard is none, it is searched for.</summary>
    internal Watcher(NodeWatches owner, WatchFilter filter, IEnumerable<ShardPlace> from, int? openSlot = null)
    {
        (this.owner, Filter, this.openSlot) = (owner, filter, openSlot);
        places = new WatchedPlaces(from);
        memory = new ReadReservation(owner.Room, Signal);
        backlog = new WatchBacklog(owner, Drained, GiveUp);
        search = new HistorySearch(owner.Clock, owner.Shards, owner.Reader, filter, places, TakeFoundAsync);
        Schedule = new ShardSchedule(Signal);
        Schedule.Follow(places, owner.FeedOf);
        toldAt = owner.Clock.Now;
    }

    /// <summary>The keys that are watched.</summary>
    public WatchFilter Filter { get; }

    /// <summary>As <see cref="WatchBatch.HasMore"/>, for the events between two batches. Only the sink may read it.</summary>
    public bool HasMore => initial is not null || openSlot is not null || backlog.HasDropped;

    /// <summary>The shards that the watch reads.</summary>
    internal ShardSchedule Schedule { get; }

    /// <summary>The memory that the watch holds, in bytes.</summary>
    internal long HeldBytes => memory.Bytes + backlog.Bytes;

    /// <summary>The tick since which the client has taken nothing. 0 if nothing waits for it, or if it has gone.</summary>
    internal long StalledSince => Volatile.Read(ref isGone) ? 0 : backlog.StalledSince;

    /// <summary>Sends changes to the client until the watch ends. Returns why it ended.</summary>
    /// <param name="to">The client.</param>
    /// <param name="values">The values to send first; null for none. Only for a watch that began without a cursor.</param>
    public async Task<WatchEnd> RunAsync(IWatchSink to, InitialValues? values = null)
    {
        ArgumentNullException.ThrowIfNull(to);
        (sink, initial) = (to, values);
        await owner.Options.ElsewhereAsync().ConfigureAwait(false); // the first read may be long: do not run it on the thread that delivers requests
        try
        {
            return await TellAsync(to).ConfigureAwait(false);
        }
        finally
        {
            lock (gate) isGone = true;
            EndGoal(isReached: false);
            Dispose();
            await backlog.EndAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the sink has taken all changes up to some places. Only one caller may wait at a time.</summary>
    /// <param name="goals">A result of <see cref="NodeWatches.FindPlacesAsync"/> for the filter of this watch.</param>
    /// <returns>False if the watch has ended first.</returns>
    public Task<bool> ReachAsync(SlotPlace[] goals)
    {
        var next = new Goal(goals);
        lock (gate)
        {
            if (isGone) return Task.FromResult(false);
            goal = next;
        }

        Signal();
        return next.Reached.Task;
    }

    /// <summary>Ends the watch because its client has gone. Any thread may call this.</summary>
    public void GiveUp()
    {
        lock (gate) isGone = true;
        backlog.Close();
        Signal();
    }

    /// <summary>Releases the watch's place and its reservation.</summary>
    public void Dispose()
    {
        if (!memory.TryLeave()) return;
        ending.Unregister();
        owner.Index.Remove(this);
        Schedule.Leave();
    }

    /// <summary>Cuts off a client that takes nothing. The client knows its last cursor and can continue from there. Does nothing if the client has already gone.</summary>
    internal void CutOff()
    {
        lock (gate)
        {
            if (isGone || memory.HasLeft) return;
            isGone = true;
        }

        backlog.Close();
        sink?.Abort();
        Signal();
    }

    /// <summary>Asks the sink for progress within an event, and returns <see cref="StalledSince"/>.</summary>
    internal long CheckProgress()
    {
        if (sink?.SinceProgress() is { } since) backlog.NoteTaken(Math.Max(StalledSince, owner.Clock.Now - WatchBounds.InTicks(since)));
        return StalledSince;
    }

    /// <summary>Ends the watch for a reason of this node, for example because the node stops. Only the first reason counts.</summary>
    internal void Close(WatchEnd why)
    {
        lock (gate) closing ??= why;
        if (why is WatchEnd.ShuttingDown or WatchEnd.AccessChanged) backlog.Close(); // these cannot wait for a slow client
        Signal();
    }

    /// <summary>Ends the watch when the right to its keys ends.</summary>
    internal void EndWith(Permit permit) =>
        ending = permit.Ended.UnsafeRegister(static watcher => ((Watcher)watcher!).Close(WatchEnd.AccessChanged), this);

    /// <summary>Wakes the watch if it waits for a tick.</summary>
    internal void Tick()
    {
        if (Interlocked.Exchange(ref wantsTick, 0) != 0) Signal();
    }

    /// <summary>Checks whether the client must get a progress event, or has a slot whose shard is silent. Called every few ticks.</summary>
    /// <returns>True if the watch is endangered: its changes will soon leave the history, and it has no memory to save them.</returns>
    internal bool Look(long tick)
    {
        (bool isAnyAged, bool isAnyUnheard) = Schedule.Look(tick);
        if (backlog.IsBusy)
        {
            Schedule.ForgetUnanswered();
            search.ForgetWait();
            bool lacksMemory = Volatile.Read(ref lacksSpare);
            if (lacksMemory && owner.Room.HasSpare(WatchBounds.MaxInFlightBytes)) Signal();
            return lacksMemory && isAnyAged;
        }

        if (isAnyUnheard || search.IsTooLong(tick))
        {
            Close(WatchEnd.Unheard);
        }
        else if (isAnyAged || tick - Volatile.Read(ref toldAt) >= WatchBounds.InTicks(WatchBounds.Progress))
        {
            lock (gate) isProgressDue = true;
            Signal();
        }

        return false;
    }

    /// <summary>Finds a history for each slot without reading changes.</summary>
    internal Task<SearchEnd> ProbeAsync() => search.ProbeAsync();

    /// <summary>Returns the cursor of the watch. It is empty if the client is not at that place, or if it is too long.</summary>
    internal string Cursor()
    {
        string cursor = initial is null && !backlog.HasDropped ? WatchCursor.Encode(owner.Shards.Cluster, places.All, openSlot) : "";
        return cursor.Length <= WatchCursor.MaxChars ? cursor : "";
    }

    private async Task<WatchEnd> TellAsync(IWatchSink to)
    {
        Tell(initial is null ? to.ReadyAsync(Cursor()) : to.ResetAsync());
        while (true)
        {
            // Only this loop makes the backlog busy. So the sink is free in all branches but the first.
            bool isBusy = backlog.IsBusy;
            WatchEnd? end;
            bool tellsProgress;
            lock (gate)
            {
                if (isGone) return WatchEnd.Gone;
                (end, tellsProgress, isProgressDue) = (closing, isProgressDue, false);
            }

            if (!isBusy && Volatile.Read(ref goal) is { } awaited) Pursue(awaited);
            if (isBusy)
            {
                await (end is null && ChooseAhead() is { } ahead ? ReadAsync(ahead) : WaitAsync(wantsTicks: false)).ConfigureAwait(false);
            }
            else if (end is { } why)
            {
                Schedule.BringForward(places);
                await to.CloseAsync(why, Cursor()).ConfigureAwait(false);
                return why;
            }
            else if (tellsProgress)
            {
                Schedule.BringForward(places);
                Tell(to.ProgressAsync(Cursor()));
            }
            else if (initial is { IsListed: true, End: null }) await FindEndAsync(initial).ConfigureAwait(false);
            else if (TryBecomeReady()) Tell(to.ReadyAsync(Cursor()));
            else if (!IsPageDue() && TryChoose(out ShardFeed? feed))
                await (feed is null ? SearchAsync() : ReadAsync(feed)).ConfigureAwait(false);
            else if (initial is { IsListed: false }) await SendPageAsync(initial).ConfigureAwait(false);
            else await WaitAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Ends the wait for a goal that is reached. Otherwise it wakes the shards that are behind.</summary>
    private void Pursue(Goal awaited)
    {
        Schedule.BringForward(places);
        ShardId[] behind = [.. places.ShardsBehind(awaited.Places).Distinct()];
        if (behind.Length == 0)
        {
            EndGoal(isReached: true);
            return;
        }

        // The news of a busy shard at another node comes only a few times in a tick. A read is faster.
        (bool reads, awaited.ReadAt) = (awaited.ReadAt != owner.Clock.Now, owner.Clock.Now);
        Volatile.Write(ref wantsTick, 1);
        foreach (ShardId shard in behind.Where(static shard => !shard.IsNone))
        {
            if (reads) owner.FeedOf(shard).BringForward(Schedule, wakes: true);
            else owner.FeedOf(shard).WakeAfter(Schedule, places.EarliestOf(shard));
        }
    }

    private void EndGoal(bool isReached)
    {
        if (Interlocked.Exchange(ref goal, null) is { } ended) owner.Options.Run(() => ended.Reached.SetResult(isReached));
    }

    /// <summary>Chooses a shard to read while the client is behind, and reserves memory. Returns null if the watch must wait.</summary>
    private ShardFeed? ChooseAhead()
    {
        Volatile.Write(ref lacksSpare, false);
        if (owner.Clock.Now - backlog.BusySince < WatchBounds.SlowAfterTicks)
        {
            Volatile.Write(ref wantsTick, 1);
            return null;
        }

        // The search for a moved slot needs a free sink. So the backlog must drain first.
        if (places.IsAnyHomeless || !TryChoose(out ShardFeed? feed)) return null;
        if (memory.TryTakeSpare(feed!.Shard)) return feed;
        Volatile.Write(ref lacksSpare, true);
        return null;
    }

    /// <summary>Returns true if a page must come before waiting changes. Pages and changes take turns, so that neither starves.</summary>
    private bool IsPageDue() => initial is { IsListed: false }
        && (memory.IsQueued || memory.Bytes > 0 ? memory.Reader.IsNone : owner.Clock.Now >= initial.PageDueAt);

    private async Task SendPageAsync(InitialValues values)
    {
        if (!memory.TryTake(default, owner.Clock.Now, 2 * WatchBounds.PageBytes))
        {
            await WaitAsync().ConfigureAwait(false);
            return;
        }

        if (await values.ReadAsync().ConfigureAwait(false) is not { } page) Close(WatchEnd.Unheard);
        else if (memory.TryFit(page.Puts.Length))
        {
            (values.Next, values.PageDueAt) = (page.Next, owner.Clock.Now + 2);
            if (!page.Puts.IsEmpty)
            {
                backlog.Add(sink!, BatchOf(page.Puts, before: [], shard: default), memory.HandOver());
                NoteTold();
            }
        }

        memory.Release();
    }

    private async Task FindEndAsync(InitialValues values)
    {
        values.End = await owner.FindPlacesAsync(Filter, CancellationToken.None).ConfigureAwait(false);
        if (values.End is null) Close(WatchEnd.Unheard);
    }

    /// <summary>Ends the initial values if the client has got all changes that a page may have contained.</summary>
    private bool TryBecomeReady()
    {
        if (initial?.End is not { } end || openSlot is not null) return false;
        Schedule.BringForward(places);
        if (places.HaveReached(end)) initial = null;
        return initial is null;
    }

    /// <summary>Chooses what to read next.</summary>
    /// <param name="feed">The shard to read. Null to search for the slots without a shard.</param>
    /// <returns>False if the watch must wait.</returns>
    private bool TryChoose(out ShardFeed? feed)
    {
        feed = null;
        search.Look();
        if (memory.IsQueued) return false;
        if (memory.Bytes > 0)
        {
            // The reservation is for one read. A busier shard must not take it away.
            bool isForSearch = memory.Reader.IsNone;
            if (!isForSearch) feed = owner.FeedOf(memory.Reader);
            if (feed is null ? search.IsNeeded : Schedule.IsAwake(feed)) return true;
            memory.Release();
            feed = null;
        }

        if (search.IsDue) return true;
        feed = Schedule.Next(owner.Clock.Now, out bool waitsForTick, only: openSlot is { } slot ? places.ShardOf(slot) : default);
        if (waitsForTick) Volatile.Write(ref wantsTick, 1);
        return feed is not null;
    }

    /// <summary>Reads a shard's next changes, and those of slots that may have moved there.</summary>
    private async Task ReadAsync(ShardFeed feed)
    {
        if (!memory.TryTake(feed.Shard, owner.Clock.Now)) return;
        bool isAhead = backlog.IsBusy;
        Schedule.TakeSkips(feed, places);
        HistoryAnswer? answer = await owner.Reader.ReadAsync(feed.Shard, Filter, places.Homeless(andOf: feed.Shard), WatchBounds.MaxInFlightBytes).ConfigureAwait(false);
        if (answer is { IsHeldBack: true }) answer = await ReadWithAllPlacesAsync(feed, answer).ConfigureAwait(false);
        Schedule.NoteAnswered(feed, answer is { IsHeldBack: false }, owner.Clock.Now);
        Taking taking = answer is null ? Taking.NotNow : Take(feed, feed.Shard, answer);
        if (taking == Taking.Stopped) return;
        memory.Release();
        bool waits = taking == Taking.NotNow || answer!.IsHeldBack
            || (answer.IsAtEnd && feed.TryRest(Schedule, answer.Id, answer.Offset) == RestAnswer.OtherHistory);

        // A client that has other events to take is in no hurry. One read a tick makes larger batches, and leaves time for pages.
        waits = waits || (answer!.IsAtEnd && (isAhead || initial is { IsListed: false }));
        Schedule.End(feed, notBefore: waits ? owner.Clock.Now + 1 : 0);
    }

    private async Task SearchAsync()
    {
        if (!memory.TryTake(default, owner.Clock.Now)) return;
        if (await search.RunAsync(WatchBounds.MaxInFlightBytes).ConfigureAwait(false) == SearchEnd.Lost) Close(WatchEnd.Compacted);
        memory.Release();
    }

    /// <summary>Takes what a shard answered to the search.</summary>
    private async Task<Taking> TakeFoundAsync(ShardId shard, Task<HistoryAnswer?> asked)
    {
        if (Volatile.Read(ref isGone)) return Taking.Stopped;
        ShardFeed feed = owner.FeedOf(shard);
        feed.BringForward(Schedule, wakes: true); // from now on, slots that are found here are read together with the shard's other slots
        Schedule.TakeSkips(feed, places);
        HistoryAnswer? answer = await asked.ConfigureAwait(false);
        bool isHeldBack = sink is not null && answer is { IsHeldBack: true }; // without a sink it is a probe, which never gets anywhere

        // A found slot must not overtake the shard's other slots. Their older changes could then come inside one of its entries.
        bool needsAll = isHeldBack || (answer is { Changes.IsEmpty: false } && places.Shards.Contains(shard));
        if (needsAll) answer = await ReadWithAllPlacesAsync(feed, answer!).ConfigureAwait(false);
        Taking taking = answer is null ? Taking.NotNow : Take(feed, asked: needsAll ? shard : default, answer);
        await backlog.Sent.ConfigureAwait(false); // the search has one reservation for all its reads
        return taking;
    }

    /// <summary>Repeats a read that did not name all the places that its shard needs.</summary>
    private Task<HistoryAnswer?> ReadWithAllPlacesAsync(ShardFeed feed, HistoryAnswer held) =>
        owner.Reader.ReadAgainAsync(held, feed.Shard, Filter, [.. places.All]);

    /// <summary>Gives the changes of an answer to the backlog, and moves the places on.</summary>
    /// <param name="feed">The shard that answered.</param>
    /// <param name="asked">The shard whose places were asked about, besides those without a shard. None in a search.</param>
    /// <param name="answer">The answer.</param>
    private Taking Take(ShardFeed feed, ShardId asked, HistoryAnswer answer)
    {
        MatchedAnswer matched = places.Match(feed.Shard, asked, answer.Pieces);
        HistoryPiece open = openSlot is { } slot ? PieceOf(answer, slot) : default;
        if (answer.Changes.Length > 0)
        {
            if (openSlot is not null && !open.IsRead) return Taking.NotNow; // no other shard's changes come inside an entry
            (SlotPlace, bool)[] before = [.. places.Before(matched)];
            bool isQueued = backlog.IsBusy;
            if (!memory.TryFit(answer.Changes.Length + (isQueued ? BytesOfBatch + (before.Length * BytesOfPlace) : 0)))
                return Taking.Stopped;

            // The buffer of a small answer may be twice as large as its changes.
            bool isCopied = isQueued && answer.Changes.Length <= WatchBounds.MaxInFlightBytes;
            WatchBatch batch = BatchOf(isCopied ? answer.Changes.ToArray() : answer.Changes, before, feed.Shard);
            if (!batch.CanSay(answer.Pieces.Max(piece => piece.RevisionAfter)))
            {
                Close(WatchEnd.Scattered); // without its own cursor, the change would be sent again after a reconnect
                return Taking.NotNow;
            }

            openSlot = batch.FindOpenSlotAtEnd();
            backlog.Add(sink!, batch, memory.Reader.IsNone ? 0 : memory.HandOver()); // the search goes on with its reservation
        }

        // The rest of the entry may never come, if the cursor is of another prefix.
        bool isPassed = answer.IsAtEnd && open.RevisionAfter != open.Revision;
        if (open.IsRead && sink is not null && (isPassed || answer.IsHeldBack)) openSlot = null;

        bool isFound = places.MoveOn(matched);
        if (matched.Parts is not null) Schedule.Follow(places, owner.FeedOf);
        if (answer.Changes.Length > 0) NoteTold();
        return isFound ? Taking.Found : Taking.Nothing;
    }

    private static HistoryPiece PieceOf(HistoryAnswer answer, int slot) =>
        answer.Pieces.FirstOrDefault(piece => piece.First <= slot && slot <= piece.Last);

    private WatchBatch BatchOf(ReadOnlyMemory<byte> changes, IEnumerable<(SlotPlace, bool)> before, ShardId shard) =>
        new(owner.Shards.Cluster, before, changes, () => backlog.NoteTaken())
        {
            Shard = shard, Filter = Filter, IsInitial = initial is not null, OpenSlot = openSlot,
        };

    private void Tell(ValueTask<bool> telling)
    {
        backlog.Follow(sink!, telling);
        NoteTold();
    }

    private void Drained()
    {
        Volatile.Write(ref toldAt, owner.Clock.Now);
        Signal();
    }

    private void NoteTold()
    {
        Volatile.Write(ref toldAt, owner.Clock.Now);
        Schedule.NoteTold(places);
    }

    private Task WaitAsync(bool wantsTicks = true)
    {
        if (wantsTicks && (search.IsNeeded || initial is not null)) Volatile.Write(ref wantsTick, 1);
        lock (gate)
        {
            if (isSignalled)
            {
                isSignalled = false;
                return Task.CompletedTask;
            }

            waiting = new TaskCompletionSource();
            return waiting.Task;
        }
    }

    private void Signal()
    {
        TaskCompletionSource? woken;
        lock (gate)
        {
            (woken, waiting) = (waiting, null);
            isSignalled = woken is null;
        }

        if (woken is not null) owner.Options.Run(woken.SetResult);
    }

    /// <summary>The places that a caller of <see cref="ReachAsync"/> waits for.</summary>
    private sealed record Goal(SlotPlace[] Places)
    {
        public TaskCompletionSource<bool> Reached { get; } = new();

        /// <summary>The tick at which the shards that are behind were last woken.</summary>
        public long? ReadAt { get; set; }
    }
}
