using Gache.Commands.Channels;
using Gache.Node.Clients;
using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Node.Channels;

/// <summary>One client with its subscriptions, and the messages that wait for it. The <see cref="ChannelHub"/>'s lock guards it.</summary>
/// <param name="disconnect">Ends the client's connection. Any thread may call it.</param>
/// <param name="close">Ends it after the replies to running commands; null if there is no such way.</param>
internal sealed class Subscriber(Action disconnect, Action? close = null)
{
    private TaskCompletionSource arrival = new();
    private int channels;
    private int patterns;
    private int shardChannels;

    /// <summary>The subscriptions by their topics.</summary>
    public Dictionary<byte[], Subscription> Subscriptions { get; } = new(ByteKeys.Instance);

    /// <summary>The messages that wait.</summary>
    public Queue<Delivery> Waiting { get; } = new();

    /// <summary>The message that is being written to the client; null if there is none. It still takes its memory.</summary>
    public ChannelMessage? Sending { get; set; }

    /// <summary>The bytes of the messages that wait or are being written.</summary>
    public long WaitingBytes { get; set; }

    /// <summary>The timestamp since which these bytes are above the soft limit; null if they were not at the last message.</summary>
    public long? AboveSoftLimitSince { get; set; }

    /// <summary>True if the client was disconnected, because it would have missed a message.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>The reason why it was cut off as too slow; null if it was not, or if that is logged already.</summary>
    public SlowReason? UnloggedReason { get; set; }

    /// <summary>The client's address, for the log.</summary>
    public string Address { get; init; } = "";

    /// <summary>True if the client is in cluster mode. It subscribes to notifications and shard channels at their own shards.</summary>
    public bool IsRedirected { get; set; }

    /// <summary>The number of all subscriptions.</summary>
    public int Count => channels + patterns + shardChannels;

    /// <summary>Returns the number of subscriptions of a kind.</summary>
    public ref int CountOf(TopicKind kind) =>
        ref kind == TopicKind.Channel ? ref channels : ref kind == TopicKind.Pattern ? ref patterns : ref shardChannels;

    /// <summary>Returns a task that completes at the next <see cref="Wake"/>. Get it before looking for work.</summary>
    public Task NextWake()
    {
        if (arrival.Task.IsCompleted) Interlocked.Exchange(ref arrival, new TaskCompletionSource());
        return arrival.Task;
    }

    /// <summary>Wakes the client's connection, which may go on in this thread. Do not hold a lock.</summary>
    public void Wake() => Volatile.Read(ref arrival).TrySetResult();

    /// <summary>Ends the client's connection. Do not hold a lock.</summary>
    /// <param name="isStopping">True if the reason is that the node stops.</param>
    public void Disconnect(bool isStopping = false) => (isStopping ? close ?? disconnect : disconnect)();
}

/// <summary>One client's subscription to one topic.</summary>
/// <remarks>Those of a topic form a linked list. Most topics have one subscriber, and a table for each would double their memory.</remarks>
/// <param name="subscriber">The client.</param>
/// <param name="topic">The topic.</param>
/// <param name="since">The places of all slots when it began. This node may get earlier messages later than that.</param>
internal sealed class Subscription(Subscriber subscriber, byte[] topic, SlotPlace[] since)
{
    private const int FixedBytes = 320;
    private const int BytesOfPlace = 24;

    private Subscription? previous; // the first of a list has the last one here, or null if it was always alone

    /// <summary>The next subscription to the same topic; null for the last.</summary>
    public Subscription? Next { get; private set; }

    /// <summary>The length of the list. Only its first subscription knows it.</summary>
    public int Count { get; private set; } = 1;

    public Subscriber Subscriber => subscriber;

    public byte[] Topic => topic;

    /// <summary>The slot of a redirected client's shard channel. The subscription ends when it moves. Null for other topics.</summary>
    public int? Slot { get; } =
        subscriber.IsRedirected && Topics.KindOf(topic) == TopicKind.Shard ? Store.Slots.Slot.Of(Topics.NameOf(topic)) : null;

    /// <summary>True once its <see cref="Slot"/> has moved. The notice of that is its last message.</summary>
    public bool HasMoved { get; set; }

    /// <summary>The memory that it takes here and in the counts, in bytes.</summary>
    public int Bytes => FixedBytes + Topic.Length + (2 * Topics.IndexBytesOf(topic)) + (since.Length * BytesOfPlace);

    /// <summary>Appends a subscription to the list that begins with this one.</summary>
    public void Append(Subscription added)
    {
        Subscription last = previous ?? this;
        (last.Next, added.previous, previous) = (added, last, added);
        Count++;
    }

    /// <summary>Removes a subscription from the list that begins with this one. Returns the first one that is left, or null.</summary>
    public Subscription? Remove(Subscription removed)
    {
        Subscription? first = removed == this ? Next : this;
        if (removed != this) removed.previous!.Next = removed.Next;
        if (first is not null)
        {
            (removed.Next ?? first).previous = removed.previous;
            first.Count = Count - 1;
        }

        (removed.previous, removed.Next) = (null, null);
        return first;
    }

    /// <summary>Returns true if a change came after the subscription began. The revisions of a slot rise, also when it moves.</summary>
    public bool Includes(int slot, ulong revision)
    {
        (int low, int high) = (0, since.Length - 1);
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (since[middle].Last < slot) low = middle + 1;
            else high = middle;
        }

        return revision > since[low].Revision;
    }
}

/// <summary>A message. All its receivers at this node share it.</summary>
/// <param name="topic">The channel.</param>
/// <param name="payload">The content.</param>
/// <param name="key">The key that a keyspace notification is about; null for other messages.</param>
internal sealed class ChannelMessage(byte[] topic, byte[] payload, byte[]? key)
{
    private const int FixedBytes = 128;

    public byte[] Topic => topic;

    public byte[] Payload => payload;

    public byte[]? Key => key;

    /// <summary>True for a notification about a key of database 0. Only those keys are redirected to their shards.</summary>
    public bool IsOfRedirectedKey { get; init; }

    /// <summary>True for the notice that a subscription <see cref="Subscription.HasMoved"/>.</summary>
    public bool EndsSubscription { get; init; }

    /// <summary>Its memory, in bytes.</summary>
    public int Bytes => FixedBytes + topic.Length + payload.Length;

    /// <summary>The number of queues that have it.</summary>
    public int Holders { get; set; }
}

/// <summary>A message for one subscription.</summary>
internal readonly record struct Delivery(ChannelMessage Message, Subscription Subscription)
{
    /// <summary>The memory of a place in a queue, in bytes.</summary>
    public const int Bytes = 32;
}
