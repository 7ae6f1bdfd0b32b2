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
    private readonly CatchUpRounds rounds;
    private readonly OwnSubscribers? reports;
    private ChangeFeed? feed; // runs while it has users
    private int feedUsers; // subscriptions, and starts that are not disposed
    private int eventSubscriptions; // those that may match keyspace notifications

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
        rounds = new CatchUpRounds(
            router,
            () => Volatile.Read(ref feed) is { } running ? FindPlacesAsync(running, default) : Task.FromResult<SlotPlace[]?>(null),
            places => Volatile.Read(ref feed)?.ReachAsync(places) ?? Task.FromResult(false));
        Pending = new PendingSubscriptions(router.Time);
    }

    /// <summary>The subscriptions that later commands must wait for.</summary>
    public PendingSubscriptions Pending { get; }

    /// <summary>True if all messages come from <see cref="Publish"/>. Such a hub needs no shard, and no other node knows of it.</summary>
    public bool IsLocal => reports is null;

    /// <summary>True if the cluster's settings turn keyspace notifications on.</summary>
    public bool GetsEvents { get; set; }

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

    /// <summary>Finds the moment from which new subscriptions get all messages. The feed runs until the caller disposes it.</summary>
    /// <param name="gone">Cancelled when the client must get its reply.</param>
    /// <returns>Null if some shard does not answer.</returns>
    public async Task<SubscriptionStart?> FindStartAsync(CancellationToken gone)
    {
        if (IsLocal) return new SubscriptionStart(FromStart, Feed: null, static () => { });
        SubscriptionStart? start = null;
        lock (gate) feedUsers++;
        try
        {
            if (Adjust() is not { } running) return null;
            Task<SlotPlace[]?> finding = FindPlacesAsync(running, gone);
            await ((Task)finding.WaitAsync(gone)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await router.Yield();
            if (!finding.IsCompleted || await finding.ConfigureAwait(false) is not { } since) return null;
            return start = new SubscriptionStart(since, running, Release);
        }
        finally
        {
            if (start is null) Release();
        }

        void Release()
        {
            lock (gate) feedUsers--;
            Adjust();
        }
    }

    /// <summary>Subscribes a client. It gets every message that is published after this call, and none from before the start.</summary>
    /// <param name="subscriber">The client.</param>
    /// <param name="topics">The topics. Those that the client has already stay as they are.</param>
    /// <param name="start">The result of <see cref="FindStartAsync"/>.</param>
    /// <returns>The error, or null.</returns>
    public RespError? Subscribe(Subscriber subscriber, byte[][] topics, SubscriptionStart? start) =>
        start is null ? NoShard : Add(subscriber, topics, start);

    /// <summary>Completes when the leaders count the present subscriptions, and no ended ones.</summary>
    public Task ReportAsync() => reports?.ReportAsync() ?? Task.CompletedTask;

    /// <summary>Completes when all messages that were acknowledged before this call are queued, or soon if a shard is silent.</summary>
    /// <remarks>The caller must have a subscription, so that the feed runs.</remarks>
    public Task CatchUpAsync() => IsLocal ? Task.CompletedTask : rounds.JoinAsync();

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
                subscriptionBytes.Return(removed.Bytes, Topics.ScopeOf(topic));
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
            byte[] topic = Topics.Of(TopicKind.Channel, channel, Scope.Ordinary);
            queues.Deliver(new ChannelMessage(topic, payload, key: null), slot: 0, revision: 1);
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
            queues.Announce(new ChannelMessage(Topics.Of(TopicKind.Channel, channel, Scope.Ordinary), payload, key: null));
            changed = TakeChanged();
        }

        Notify(changed);
    }

    /// <summary>Returns the topics of the ordinary users' channels or shard channels that have subscribers at this node.</summary>
    public byte[][] TopicsOf(TopicKind kind)
    {
        lock (gate) return [.. queues.ChannelTopics.Where(one => Topics.KindOf(one) == kind && Topics.ScopeOf(one) == Scope.Ordinary)];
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

    /// <summary>Waits until the feed runs, and then returns the places of all slots; null if some shard does not answer.</summary>
    private async Task<SlotPlace[]?> FindPlacesAsync(ChangeFeed running, CancellationToken gone)
    {
        if (!await running.WhenStartedAsync().ConfigureAwait(false)) return null;
        return gone.IsCancellationRequested ? null : await router.Loop.RunAsync<SlotPlace[]?>(async _ =>
        {
            SlotPlace[]? places = await watches()!.FindPlacesAsync(WatchFilter.Messages, gone).ConfigureAwait(false);
            return new(places, WantsRetry: places is null);
        }, gone).ConfigureAwait(false);
    }

    private RespError? Add(Subscriber subscriber, byte[][] topics, SubscriptionStart start)
    {
        lock (gate)
        {
            if (start.Feed != feed) return NoShard; // it has ended since
            Subscription[] added = [.. topics.Distinct(ByteKeys.Instance).Where(topic => !subscriber.Subscriptions.ContainsKey(topic))
                .Select(topic => new Subscription(subscriber, topic, start.Places))];
            long bytes = added.Sum(static one => (long)one.Bytes);
            Scope scope = topics is [var first, ..] ? Topics.ScopeOf(first) : Scope.Ordinary; // a client has one
            if (!subscriptionBytes.TryTake(bytes, scope)) return NoMemory;
            if (!queues.TryAdd(added))
            {
                subscriptionBytes.Return(bytes, scope);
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
        feedUsers += change;
        if (KeyspaceEvents.MayReach(subscription.Topic)) eventSubscriptions += change;
        reports?.Add(subscription.Topic, change);
    }

    /// <summary>Starts the feed if it has users, and else stops it. Returns the feed; null for none.</summary>
    private ChangeFeed? Adjust()
    {
        if (IsLocal) return null;
        ChangeFeed? before, after;
        lock (gate)
        {
            before = feed;
            after = feed = feedUsers > 0 ? before ?? new ChangeFeed(Take) : null;
        }

        if (after is null) before?.Stop();
        else if (before is null) _ = RunAsync(after);
        return after;
    }

    /// <summary>Runs the feed. If it ends by itself, the subscribers would miss messages, so they are disconnected.</summary>
    private async Task RunAsync(ChangeFeed running)
    {
        WatchEnd end = await running.RunAsync(router, watches).ConfigureAwait(false);
        Subscriber[] lost;
        lock (gate)
        {
            if (feed != running) return;
            feed = null;
            foreach (Subscription one in queues.All) queues.CutOff(one.Subscriber);
            lost = TakeChanged();
        }

        if (lost.Length > 0 && end != WatchEnd.ShuttingDown)
            FeedEnded(log, lost.Length, end == WatchEnd.Compacted ? "the node lags too far behind a shard" : "a shard is unreachable");

        foreach (Subscriber one in lost) one.Disconnect(isStopping: end == WatchEnd.ShuttingDown);
    }

    private void Take(ChangeFeed running, WatchBatch batch)
    {
        Subscriber[] changed;
        lock (gate)
        {
            bool isOfOtherShard = router.IsOtherShard(batch.Shard);
            while (feed == running && batch.TryTake(out WatchedChange change)) Deliver(change, isOfOtherShard);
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
        ReadOnlySpan<byte> topic = change.Key[ReservedKeys.Messages.Length..];
        if (EventTopic.TryRead(topic, out KeyEvents channels, out ReadOnlySpan<byte> name))
            DeliverEvent(change, channels, name, change.Value, isOfOtherShard);
        else if (queues.MayHaveReceiver(topic))
            queues.Deliver(new(topic.ToArray(), change.Value.ToArray(), key: null), change.Slot, change.Revision, isOfOtherShard);
    }

    private void DeliverEvent(
        in WatchedChange change, KeyEvents channels, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key, bool isOfOtherShard)
    {
        if (eventSubscriptions == 0) return; // no subscription can match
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
}

/// <summary>The moment from which subscriptions get messages. It serves all requests that had arrived before it was looked for.</summary>
/// <param name="Places">The places of all slots.</param>
/// <param name="Feed">The feed that ran then; null for a hub that needs none.</param>
/// <param name="Release">Lets the feed stop.</param>
internal sealed record SubscriptionStart(SlotPlace[] Places, ChangeFeed? Feed, Action Release) : IDisposable
{
    /// <inheritdoc/>
    public void Dispose() => Release();
}
