using Gache.Cluster.Watches;
using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Clients;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Settings;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Channels;

/// <summary>The subscriptions of a node. It reads the histories of all shards, and queues their messages. Any thread may use it.</summary>
internal sealed partial class ChannelHub
{
    /// <summary>The error of a subscription that needs a shard without a leader.</summary>
    public const string NoShard = "CLUSTERDOWN cannot subscribe: a shard does not answer, so messages could be missed";


    private static readonly RespError NoMemory =
        new(ErrorKind.TooManySubscriptions, "OOM cannot subscribe: this node has too many subscriptions");

    private static readonly RespError TooManyPatterns =
        new(ErrorKind.TooManySubscriptions,
            "ERR this node has too many pattern subscriptions with the same prefix. "
            + "Use patterns that differ before their first wildcard, or that have * only at the end");

    private static readonly SlotPlace[] FromStart = [default];

    private readonly Lock gate = new();
    private readonly Router router;
    private readonly Func<NodeWatches?> watches = static () => null;
    private readonly ILogger log;
    private readonly SlowClientLog slowLog;
    private readonly SubscriptionBudget subscriptionBytes;
    private readonly ByteBudget messageBytes;
    private readonly MessageQueues queues;
    private readonly SlotSubscriptions ofSlots;
    private readonly OwnSubscribers? reports;
    private readonly Source messages = new(WatchFilter.Messages);
    private readonly Source changes = new(WatchFilter.WithoutEvents);
    private KeyEvents events;

    /// <summary>Creates the hub. It watches nothing before the first subscription.</summary>
    /// <param name="router">Finds and calls other nodes.</param>
    /// <param name="watches">Returns the node's watches; null while it starts.</param>
    /// <param name="counts">This node's counts of all subscribers.</param>
    /// <param name="memory">The node's memory for requests.</param>
    /// <param name="log">Is told of subscribers that are disconnected.</param>
    /// <param name="spare">The memory that connections may lend to subscriptions; null for none.</param>
    public ChannelHub(Router router, Func<NodeWatches?> watches, SubscriberCounts counts, ByteBudget memory, ILogger log, ByteBudget? spare)
        : this(router, memory, log, spare) => (this.watches, reports) = (watches, new OwnSubscribers(router, counts));

    /// <summary>Creates a hub that <see cref="IsLocal"/>.</summary>
    public ChannelHub(Router router, ByteBudget memory, ILogger log, ByteBudget? spare = null)
    {
        (this.router, this.log, slowLog) = (router, log, new SlowClientLog(log, router.Time));
        subscriptionBytes = new SubscriptionBudget(memory, spare);
        messageBytes = memory.Part(MemoryBudgets.Messages);
        queues = new MessageQueues(messageBytes, router.Time);
        ofSlots = new SlotSubscriptions(router, EndMoved);
        Pending = new PendingSubscriptions(router.Time);
    }

    /// <summary>The subscriptions that later commands must wait for.</summary>
    public PendingSubscriptions Pending { get; }

    /// <summary>True if all messages come from <see cref="Publish"/>. Such a hub needs no shard, and no other node knows of it.</summary>
    public bool IsLocal => reports is null;

    /// <summary>The keyspace notifications that this node derives from the changes of shards below feature level 4.</summary>
    public KeyEvents Events
    {
        get => events;
        set
        {
            lock (gate) events = value;
            Adjust();
        }
    }

    /// <summary>The numbers of channels and of patterns that have subscribers at this node.</summary>
    public (int Channels, int Patterns) TopicCounts => (queues.Channels, queues.Patterns);

    /// <summary>Limits the memory of all messages that wait.</summary>
    public ByteBudget MessageMemory => messageBytes;

    /// <summary>The alarm of a node whose memory cannot hold a raised buffer; else null.</summary>
    public Alarm? Alarm => queues.Buffer.HardBytes > Math.Max(messageBytes.LimitBytes, SubscriberBuffer.Default.HardBytes)
        ? new Alarm(
            AlarmCode.MemoryTooSmall,
            $"this node has too little memory to buffer {ByteSize.Format(queues.Buffer.HardBytes)} for a subscriber, "
            + $"so it disconnects a subscriber whose unread messages reach {ByteSize.Describe(messageBytes.LimitBytes)}. "
            + "Give the node more memory, or lower client-output-buffer-limit")
        { Subject = "subscribers" }
        : null;

    /// <summary>Sets the limits of each subscriber. All together may take four such buffers, if the node's memory allows it.</summary>
    public void Limit(SubscriberBuffer buffer)
    {
        long allBytes = buffer.HardBytes is 0 or > long.MaxValue / 4
            ? long.MaxValue
            : Math.Max(MemoryBudgets.Messages.MaxBytes, 4 * buffer.HardBytes);
        lock (gate) (queues.Buffer, messageBytes.LimitBytes) = (buffer, allBytes);
    }

    /// <summary>Finds the moment from which new subscriptions get all messages. The feeds run until the caller disposes it.</summary>
    /// <param name="mayReachEvents">True if a topic may match keyspace notifications.</param>
    /// <param name="gone">Cancelled when the client must get its reply.</param>
    /// <returns>Null if some shard does not answer.</returns>
    public async Task<SubscriptionStart?> FindStartAsync(bool mayReachEvents, CancellationToken gone)
    {
        if (IsLocal) return new SubscriptionStart(FromStart, Feeds: null, ReachesEvents: true, static () => { });
        int ofChanges = mayReachEvents ? 1 : 0;
        SubscriptionStart? start = null;
        Count(1, ofChanges);
        try
        {
            Adjust();
            ChangeFeed?[] needed;
            lock (gate) needed = [messages.Feed, mayReachEvents ? changes.Feed : null];
            Task<SlotPlace[]?> finding = FindPlacesAsync(needed, gone);
            await ((Task)finding.WaitAsync(gone)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await router.Yield();
            if (!finding.IsCompleted || await finding.ConfigureAwait(false) is not { } since) return null;
            return start = new SubscriptionStart(since, needed, mayReachEvents, Release);
        }
        finally
        {
            if (start is null) Release();
        }

        void Release()
        {
            Count(-1, -ofChanges);
            Adjust();
        }
    }

    /// <summary>Subscribes a client. It gets every message that is published after this call, and none from before the start.</summary>
    /// <param name="subscriber">The client.</param>
    /// <param name="topics">The topics. Those that the client has already stay as they are.</param>
    /// <param name="start">The result of <see cref="FindStartAsync"/>. It must cover the topics.</param>
    /// <returns>The error, or null.</returns>
    public RespError? Subscribe(Subscriber subscriber, byte[][] topics, SubscriptionStart? start) =>
        start is null ? NoShard : Add(subscriber, topics, start.Places, start.Feeds);

    /// <summary>Completes when the leaders count the present subscriptions, and no ended ones.</summary>
    public Task ReportAsync() => reports?.ReportAsync() ?? Task.CompletedTask;

    /// <summary>Returns the topics that a client has subscribed to.</summary>
    public byte[][] TopicsOf(Subscriber subscriber)
    {
        lock (gate) return [.. subscriber.Subscriptions.Keys];
    }

    /// <summary>Ends subscriptions at once. Call <see cref="ReportAsync"/> afterwards.</summary>
    /// <param name="subscriber">The client.</param>
    /// <param name="topics">The topics; null for all that the client has.</param>
    public void Unsubscribe(Subscriber subscriber, IEnumerable<byte[]>? topics = null)
    {
        lock (gate)
        {
            foreach (byte[] topic in topics ?? [.. subscriber.Subscriptions.Keys])
            {
                if (!subscriber.Subscriptions.TryGetValue(topic, out Subscription? removed)) continue;
                subscriber.Subscriptions.RemoveAndShrink(topic);
                queues.Remove(removed);
                ofSlots.Remove(removed);
                subscriptionBytes.Return(removed.Bytes);
                Count(removed, -1);
            }

            if (subscriber.Count == 0) queues.Drop(subscriber);
        }

        Adjust();
    }

    /// <summary>Queues a message for the subscribers of a hub that <see cref="IsLocal"/>.</summary>
    public void Publish(ReadOnlySpan<byte> channel, byte[] payload)
    {
        Subscriber[] changed;
        lock (gate)
        {
            queues.Deliver(new ChannelMessage(Topics.Of(TopicKind.Channel, channel), payload, key: null), slot: 0, revision: 1);
            changed = TakeChanged();
        }

        Notify(changed);
    }

    /// <summary>Gives a notice of this node to its own subscribers of exactly that channel. No pattern matches it.</summary>
    public void Announce(ReadOnlySpan<byte> channel, byte[] payload)
    {
        Subscriber[] changed;
        lock (gate)
        {
            queues.Announce(new ChannelMessage(Topics.Of(TopicKind.Channel, channel), payload, key: null));
            changed = TakeChanged();
        }

        Notify(changed);
    }

    /// <summary>Returns the topics of the ordinary users' channels or shard channels that have subscribers at this node.</summary>
    public byte[][] TopicsOf(TopicKind kind)
    {
        lock (gate) return [.. queues.ChannelTopics.Where(topic => Topics.KindOf(topic) == kind && Topics.ApplicationOf(topic) == 0)];
    }

    /// <summary>Returns the number of subscribers that a channel or a shard channel has at this node.</summary>
    public int SubscribersOf(byte[] topic)
    {
        lock (gate) return queues.SubscribersOf(topic);
    }

    /// <summary>Releases the message that a client took last, and returns the number of those that wait.</summary>
    public int ReleaseAndCount(Subscriber subscriber)
    {
        lock (gate)
        {
            queues.Release(subscriber);
            return subscriber.Waiting.Count;
        }
    }

    /// <summary>Takes the next message of a client, and skips those of ended subscriptions. Returns false if none waits.</summary>
    public bool TryTake(Subscriber subscriber, out Delivery delivery)
    {
        lock (gate)
        {
            while (queues.TryTake(subscriber, out delivery))
                if (subscriber.Subscriptions.GetValueOrDefault(delivery.Subscription.Topic) == delivery.Subscription) return true;

            return false;
        }
    }

    /// <summary>Waits until the feeds run, and then returns the places of all slots; null if some shard does not answer.</summary>
    private async Task<SlotPlace[]?> FindPlacesAsync(ChangeFeed?[] feeds, CancellationToken gone)
    {
        foreach (ChangeFeed feed in feeds.OfType<ChangeFeed>())
            if (!await feed.WhenStartedAsync().ConfigureAwait(false)) return null;

        return gone.IsCancellationRequested ? null : await router.Loop.RunAsync<SlotPlace[]?>(async _ =>
        {
            SlotPlace[]? places = await watches()!.FindPlacesAsync(WatchFilter.Messages, gone).ConfigureAwait(false);
            return new(places, WantsRetry: places is null);
        }, gone).ConfigureAwait(false);
    }

    private RespError? Add(Subscriber subscriber, byte[][] topics, SlotPlace[] since, ChangeFeed?[]? feeds)
    {
        lock (gate)
        {
            bool haveFeedsEnded = feeds is not null
                && (feeds[0] is null || feeds[0] != messages.Feed || (feeds[1] is not null && feeds[1] != changes.Feed));
            if (haveFeedsEnded) return NoShard;
            Subscription[] added = [.. topics.Distinct(ByteKeys.Instance).Where(topic => !subscriber.Subscriptions.ContainsKey(topic))
                .Select(topic => new Subscription(subscriber, topic, since))];
            long bytes = added.Sum(static one => (long)one.Bytes);
            if (!subscriptionBytes.TryTake(bytes)) return NoMemory;
            if (!queues.TryAdd(added))
            {
                subscriptionBytes.Return(bytes);
                return TooManyPatterns;
            }

            foreach (Subscription one in added)
            {
                subscriber.Subscriptions.Add(one.Topic, one);
                ofSlots.Add(one);
                Count(one, 1);
            }

            return null;
        }
    }

    private void Count(Subscription subscription, int change)
    {
        subscription.Subscriber.CountOf(Topics.KindOf(subscription.Topic)) += change;
        Count(change, KeyspaceEvents.MayReach(subscription.Topic) ? change : 0);
        reports?.Add(subscription.Topic, change);
    }

    private void Count(int ofMessages, int ofChanges)
    {
        lock (gate) (messages.Users, changes.Users) = (messages.Users + ofMessages, changes.Users + ofChanges);
    }

    /// <summary>Starts the feeds that are needed, and stops the others.</summary>
    private void Adjust()
    {
        if (IsLocal) return;
        foreach (Source source in (ReadOnlySpan<Source>)[messages, changes])
        {
            ChangeFeed? before, after;
            lock (gate)
            {
                bool isNeeded = source.Users > 0 && (source == messages || events.AreOn());
                before = source.Feed;
                after = source.Feed = isNeeded ? before ?? NewFeed(source) : null;
            }

            if (before == after) continue;
            if (after is null) before!.Stop();
            else _ = RunAsync(source, after);
        }
    }

    private ChangeFeed NewFeed(Source source) =>
        new((feed, batch) => Take(source, feed, batch)) { Earlier = source == messages ? () => changes.Feed : null };

    /// <summary>Runs a feed. If it ends by itself, its subscribers would miss messages, so they are disconnected.</summary>
    private async Task RunAsync(Source source, ChangeFeed feed)
    {
        WatchEnd end = await feed.RunAsync(router, watches, source.Filter).ConfigureAwait(false);
        Subscriber[] lost;
        lock (gate)
        {
            if (source.Feed != feed) return;
            source.Feed = null;
            foreach (Subscription one in queues.All)
                if (source == messages || KeyspaceEvents.MayReach(one.Topic)) queues.CutOff(one.Subscriber);

            lost = TakeChanged();
        }

        if (lost.Length > 0 && end != WatchEnd.ShuttingDown)
            FeedEnded(log, lost.Length, end == WatchEnd.Compacted ? "the node lags too far behind a shard" : "a shard is unreachable");

        foreach (Subscriber one in lost) one.Disconnect(isStopping: end == WatchEnd.ShuttingDown);
    }

    private void Take(Source source, ChangeFeed feed, WatchBatch batch)
    {
        Subscriber[] changed;
        lock (gate)
        {
            bool isOfOtherShard = router.IsOtherShard(batch.Shard);
            while (source.Feed == feed && batch.TryTake(out WatchedChange change)) Deliver(change, isOfOtherShard);
            changed = TakeChanged();
        }

        Notify(changed);
    }

    private void EndMoved()
    {
        Subscriber[] changed;
        lock (gate)
        {
            foreach (Subscription one in ofSlots.Moved) queues.EndMoved(one);
            changed = TakeChanged();
        }

        Notify(changed);
    }

    private void Deliver(in WatchedChange change, bool isOfOtherShard)
    {
        if (change.Kind != KeyChangeKind.Message)
        {
            DeliverEvent(change, events, KeyspaceEvents.NameOf(change, events), change.Key, isOfOtherShard);
            return;
        }

        ReadOnlySpan<byte> topic = change.Key[ReservedKeys.Messages.Length..];
        if (EventTopic.TryRead(topic, out KeyEvents channels, out ReadOnlySpan<byte> name))
            DeliverEvent(change, channels, name, change.Value, isOfOtherShard);
        else if (queues.MayHaveReceiver(topic))
            queues.Deliver(new(topic.ToArray(), change.Value.ToArray(), key: null), change.Slot, change.Revision, isOfOtherShard);
    }

    private void DeliverEvent(
        in WatchedChange change, KeyEvents channels, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key, bool isOfOtherShard)
    {
        if (changes.Users == 0) return; // no subscription can match
        foreach (ChannelMessage one in KeyspaceEvents.MessagesOf(channels, name, key))
            queues.Deliver(one, change.Slot, change.Revision, isOfOtherShard);
    }

    private void Notify(Subscriber[] changed)
    {
        foreach (Subscriber one in changed)
        {
            if (one.UnloggedReason is { } reason)
            {
                one.UnloggedReason = null; // a subscriber may be listed twice
                slowLog.Disconnected(one.Address, reason);
            }

            if (one.IsCutOff) one.Disconnect();
            else one.Wake();
        }
    }

    private Subscriber[] TakeChanged()
    {
        Subscriber[] changed = [.. queues.Changed];
        queues.Changed.Clear();
        return changed;
    }

    [LoggerMessage(EventId = 561, Level = LogLevel.Warning,
        Message = "{Count} subscribers were disconnected, because they could miss messages: {Why}. They can subscribe again")]
    private static partial void FeedEnded(ILogger log, int count, string why);

    /// <summary>A kind of changes, and the feed that reads them while subscriptions need it.</summary>
    private sealed class Source(WatchFilter filter)
    {
        public WatchFilter Filter => filter;

        public int Users { get; set; }

        public ChangeFeed? Feed { get; set; }
    }
}

/// <summary>The moment from which subscriptions get messages. It serves all requests that had arrived before it was looked for.</summary>
/// <param name="Places">The places of all slots.</param>
/// <param name="Feeds">The feeds that ran then; null for a hub that needs none.</param>
/// <param name="ReachesEvents">True if it also serves topics that may match keyspace notifications.</param>
/// <param name="Release">Lets the feeds stop.</param>
internal sealed record SubscriptionStart(SlotPlace[] Places, ChangeFeed?[]? Feeds, bool ReachesEvents, Action Release) : IDisposable
{
    /// <inheritdoc/>
    public void Dispose() => Release();
}
