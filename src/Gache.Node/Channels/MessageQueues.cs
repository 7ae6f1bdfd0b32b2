using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Node.Channels;

/// <summary>Finds the subscriptions of a message, and queues it for them within a budget (P10). The hub's lock guards it.</summary>
/// <param name="budget">Limits the memory of all messages that wait.</param>
/// <param name="time">The clock of the soft limit.</param>
internal sealed class MessageQueues(ByteBudget budget, TimeProvider time)
{
    /// <summary>The bound on the weights of the patterns that one message is compared with. That then takes milliseconds.</summary>
    private const int MaxPatternWeight = 1 << 20;

    private const int KeptDeliveries = 256;

    // Both tables hold the oldest subscription of each topic, which leads to the others.
    private readonly Dictionary<byte[], Subscription> channels = new(ByteKeys.Instance);
    private readonly PatternIndex<Subscription> patterns = new();
    private readonly List<KeyValuePair<byte[], Subscription>> candidates = [];
    private readonly HashSet<Subscriber> behind = []; // those that hold messages

    /// <summary>The limits of each subscriber. As in Redis, they are checked when it gets a message.</summary>
    public SubscriberBuffer Buffer { get; set; } = SubscriberBuffer.Default;

    /// <summary>The subscribers that have got a message, or were cut off. The caller tells them and empties the list.</summary>
    public List<Subscriber> Changed { get; } = [];

    /// <summary>The number of channels with subscribers.</summary>
    public int Channels => channels.Count;

    /// <summary>The number of patterns with subscribers among the ordinary users.</summary>
    public int Patterns => patterns.CountOf(Scope.Ordinary);

    /// <summary>All subscriptions.</summary>
    public IEnumerable<Subscription> All => channels.Values.Concat(patterns.Values).SelectMany(ListFrom);

    /// <summary>The topics of all channels and shard channels with subscribers.</summary>
    public IEnumerable<byte[]> ChannelTopics => channels.Keys;

    /// <summary>Returns the number of subscribers of a channel or a shard channel.</summary>
    public int SubscribersOf(byte[] topic) => channels.GetValueOrDefault(topic)?.Count ?? 0;

    /// <summary>Adds subscriptions. Adds none and returns false if some message would have to try too many patterns.</summary>
    public bool TryAdd(params ReadOnlySpan<Subscription> added)
    {
        for (int i = 0; i < added.Length; i++)
        {
            if (FirstOf(added[i].Topic) is { } first) first.Append(added[i]);
            else SetFirst(added[i].Topic, added[i]);
            if (patterns.HeaviestPathOf(Topics.ScopeOf(added[i].Topic)) <= MaxPatternWeight) continue;
            foreach (Subscription one in added[..(i + 1)]) Remove(one);
            return false;
        }

        return true;
    }

    /// <summary>Removes a subscription. Its waiting messages are skipped.</summary>
    public void Remove(Subscription removed) => SetFirst(removed.Topic, FirstOf(removed.Topic)!.Remove(removed));

    /// <summary>Returns true if a message on this topic may have a receiver.</summary>
    public bool MayHaveReceiver(ReadOnlySpan<byte> topic) =>
        patterns.CountOf(Topics.ScopeOf(topic)) > 0 || channels.GetAlternateLookup<ReadOnlySpan<byte>>().ContainsKey(topic);

    /// <summary>Queues a message for all subscriptions that began before it.</summary>
    /// <param name="message">The message.</param>
    /// <param name="slot">The slot in which it was published.</param>
    /// <param name="revision">Its revision.</param>
    /// <param name="isOfOtherShard">True if it is from the log of a shard that this node is no member of.</param>
    public void Deliver(ChannelMessage message, int slot, ulong revision, bool isOfOtherShard = false)
    {
        Queue(channels.GetValueOrDefault(message.Topic));
        if (Topics.KindOf(message.Topic) != TopicKind.Channel) return;
        patterns.FindCandidates(message.Topic, candidates);
        foreach ((byte[] pattern, Subscription matching) in candidates)
            if (Glob.IsMatch(Topics.NameOf(pattern), Topics.NameOf(message.Topic))) Queue(matching);

        candidates.Clear();

        void Queue(Subscription? first)
        {
            for (Subscription? one = first; one is not null; one = one.Next)
            {
                if (one.Subscriber.IsCutOff || one.HasMoved || !one.Includes(slot, revision)) continue;
                bool isHeardElsewhere = isOfOtherShard && message.IsOfRedirectedKey && one.Subscriber.IsRedirected;
                if (isOfOtherShard && one.Slot == slot) EndMoved(one);
                else if (!isHeardElsewhere) Enqueue(new Delivery(message, one));
            }
        }
    }

    /// <summary>Queues the notice that ends a subscription whose slot has moved, unless it is queued already.</summary>
    public void EndMoved(Subscription moved)
    {
        if (moved.HasMoved) return;
        moved.HasMoved = true;
        Enqueue(new Delivery(new ChannelMessage(moved.Topic, [], key: null) { EndsSubscription = true }, moved));
    }

    /// <summary>Queues a message that is in no log, for the subscribers of exactly its channel.</summary>
    public void Announce(ChannelMessage message)
    {
        foreach (Subscription one in ListFrom(channels.GetValueOrDefault(message.Topic)))
            if (!one.Subscriber.IsCutOff) Enqueue(new Delivery(message, one));
    }

    /// <summary>Releases the last message of a subscriber, and takes the next one. Returns false if none waits.</summary>
    public bool TryTake(Subscriber subscriber, out Delivery delivery)
    {
        Release(subscriber);
        subscriber.Sending = subscriber.Waiting.TryDequeue(out delivery) ? delivery.Message : null;
        return subscriber.Sending is not null;
    }

    /// <summary>Releases the message that a subscriber took last, because it is written.</summary>
    public void Release(Subscriber subscriber)
    {
        if (subscriber.Sending is not { } message) return;
        (subscriber.Sending, subscriber.WaitingBytes) = (null, subscriber.WaitingBytes - message.Bytes);
        budget.Return(Delivery.Bytes + (--message.Holders == 0 ? message.Bytes : 0));
        if (subscriber.Waiting.Count > 0) return;
        behind.Remove(subscriber);
        if (subscriber.Waiting.Capacity > KeptDeliveries) subscriber.Waiting.TrimExcess();
    }

    /// <summary>Drops the messages of a subscriber, and queues no more. Its connection must end.</summary>
    public void CutOff(Subscriber subscriber, SlowReason? reason = null)
    {
        if (subscriber.IsCutOff) return;
        (subscriber.IsCutOff, subscriber.UnloggedReason) = (true, reason);
        Changed.Add(subscriber);
        Drop(subscriber);
    }

    /// <summary>Drops the messages of a subscriber.</summary>
    public void Drop(Subscriber subscriber)
    {
        while (subscriber.Waiting.Count > 0) TryTake(subscriber, out _);
        Release(subscriber);
    }

    private static IEnumerable<Subscription> ListFrom(Subscription? first)
    {
        for (Subscription? one = first; one is not null; one = one.Next) yield return one;
    }

    private void Enqueue(Delivery delivery)
    {
        (ChannelMessage message, Subscriber subscriber) = (delivery.Message, delivery.Subscription.Subscriber);

        // The slowest make space, before the first receiver gets a message. So one message always fits.
        while (message.Holders == 0 && budget.Taken + message.Bytes > budget.LimitBytes && behind.Count > 0)
            CutOff(behind.MaxBy(static one => one.WaitingBytes)!, SlowReason.MemoryNeeded);

        if (subscriber.IsCutOff) return;
        budget.Take(Delivery.Bytes + (message.Holders++ == 0 ? message.Bytes : 0));
        subscriber.Waiting.Enqueue(delivery);
        behind.Add(subscriber);
        if (subscriber.Waiting.Count == 1) Changed.Add(subscriber);
        if (Buffer.SoftBytes == 0 || subscriber.WaitingBytes <= Buffer.SoftBytes) subscriber.AboveSoftLimitSince = null;
        subscriber.WaitingBytes += message.Bytes;
        if (IsOverLimit(subscriber)) CutOff(subscriber, SlowReason.SubscriberBuffer);
    }

    private bool IsOverLimit(Subscriber subscriber)
    {
        if (Buffer.HardBytes > 0 && subscriber.WaitingBytes > Buffer.HardBytes) return true;
        if (Buffer.SoftBytes == 0 || subscriber.WaitingBytes <= Buffer.SoftBytes) return false;
        subscriber.AboveSoftLimitSince ??= time.GetTimestamp();
        return (long)time.GetElapsedTime(subscriber.AboveSoftLimitSince.Value).TotalSeconds > Buffer.SoftSeconds;
    }

    private Subscription? FirstOf(byte[] topic) =>
        Topics.KindOf(topic) == TopicKind.Pattern ? patterns.Find(topic) : channels.GetValueOrDefault(topic);

    private void SetFirst(byte[] topic, Subscription? first)
    {
        bool isPattern = Topics.KindOf(topic) == TopicKind.Pattern;
        if (first is null && isPattern) patterns.Remove(topic);
        else if (first is null) channels.RemoveAndShrink(topic);
        else if (isPattern) patterns.Set(topic, first);
        else channels[topic] = first;
    }
}
