using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Channels;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Store;
using Xunit;

namespace Gache.Node.Tests.Channels;

/// <summary>Messages wait for their subscribers within bounds (P10).</summary>
public sealed class MessageQueuesTests
{
    private static readonly byte[] News = Topics.Of(TopicKind.Channel, "news"u8, Scope.Ordinary);
    private static readonly SlotPlace[] Since = [new(0, 99, 1, 50), new(100, 16_383, 1, 7)];

    private readonly ByteBudget budget = new(1 << 20);
    private readonly MovedClock time = new();

    [Theory]
    [InlineData(99, 50, false)]
    [InlineData(99, 51, true)]
    [InlineData(100, 7, false)]
    [InlineData(100, 8, true)]
    public void A_message_from_before_a_subscription_is_not_delivered(int slot, ulong revision, bool isDelivered)
    {
        var queues = new MessageQueues(budget, time);
        Subscriber subscriber = Subscribe(queues);
        queues.Deliver(new ChannelMessage(News, [], key: null), slot, revision);
        Assert.Equal(isDelivered, queues.TryTake(subscriber, out _));
    }

    [Fact]
    public void A_large_message_counts_once_for_all_its_subscribers()
    {
        var queues = new MessageQueues(budget, time);
        Subscriber[] all = [.. Enumerable.Range(0, 1_000).Select(_ => Subscribe(queues))];
        for (int i = 0; i < 2; i++) queues.Deliver(new ChannelMessage(News, new byte[400_000], key: null), 0, 100);
        Assert.All(all, static one => Assert.Equal(2, one.Waiting.Count));
        foreach (Subscriber one in all) queues.Drop(one);
        Assert.Equal(0, budget.Taken);
    }

    [Theory]
    [InlineData(1 << 20)]
    [InlineData(int.MaxValue)]
    public void A_subscriber_that_reads_nothing_is_cut_off_and_the_others_go_on(int limitBytes)
    {
        var limit = new ByteBudget(limitBytes);
        var queues = new MessageQueues(limit, time);
        (Subscriber slow, Subscriber quick) = (Subscribe(queues), Subscribe(queues));
        byte[] payload = new byte[100_000];
        for (int i = 0; i < 400; i++)
        {
            queues.Deliver(new ChannelMessage(News, payload, key: null), 0, 100);
            Assert.InRange(limit.Taken, 1, Math.Min(limitBytes, queues.Buffer.HardBytes) + payload.Length);
            Assert.True(queues.TryTake(quick, out _));
            queues.Release(quick);
        }

        Assert.Equal((true, false, 0), (slow.IsCutOff, quick.IsCutOff, limit.Taken));
    }

    [Fact]
    public void Messages_that_are_being_written_count_too()
    {
        var queues = new MessageQueues(budget, time);
        List<Subscriber> all = [];
        for (byte i = 0; i < 20; i++)
        {
            byte[] topic = Topics.Of(TopicKind.Channel, [i], Scope.Ordinary);
            all.Add(Subscribe(queues, topic));
            queues.Deliver(new ChannelMessage(topic, new byte[300_000], key: null), 0, 100);
            Assert.True(queues.TryTake(all[^1], out _));
        }

        Assert.Equal(3, all.Count(static one => !one.IsCutOff));
    }

    [Theory]
    [InlineData("user/*", 500)]
    [InlineData("*/user", 5)]
    public void Patterns_are_bounded_by_what_they_cost_a_publisher(string form, int least)
    {
        var queues = new MessageQueues(budget, time);
        int count = 0;
        while (queues.TryAdd(Pattern(count))) count++;
        Assert.InRange(count, least, 2 * least);
        Assert.True(queues.TryAdd(Pattern(0), To(News), ToPattern("other/*/set")));
        Assert.False(queues.TryAdd(ToPattern("new/*"), ToPattern($"sa?{count,1910}{form}"))); // a shorter prefix meets the same messages
        Assert.Equal(count + 1, queues.Patterns);
        queues.Remove(queues.All.First(one => one.Topic.AsSpan().SequenceEqual(Pattern(1).Topic)));
        Assert.True(queues.TryAdd(Pattern(count)));

        Subscription Pattern(int number) => ToPattern($"same/?{number,1900}{form}");
    }

    [Fact]
    public void Patterns_with_different_prefixes_do_not_add_up()
    {
        var queues = new MessageQueues(budget, time);
        Subscription[] all = [.. Enumerable.Range(0, 50_000).Select(static i => ToPattern($"devices/{i:D36}/*/set"))];
        Assert.True(queues.TryAdd(all));
        queues.Deliver(new ChannelMessage(TopicOf(TopicKind.Channel, $"devices/{4_711:D36}/lamp/set"), [], key: null), 0, 100);
        Assert.Same(all[4_711].Subscriber, Assert.Single(queues.Changed));
    }

    [Fact]
    public void A_message_reaches_exactly_the_matching_subscriptions_while_they_come_and_go()
    {
        var queues = new MessageQueues(budget, time);
        var random = new Random(1);
        List<Subscription> present = [];
        for (int i = 0; i < 8_000; i++)
        {
            bool isGrowing = i % 1_000 < 400;
            if (present.Count == 0 || random.Next(10) < (isGrowing ? 8 : 2))
            {
                present.Add(i % 4 == 0 ? To(TopicOf(TopicKind.Channel, Text("ab"))) : ToPattern(Text(@"aaaabbbb**?[]\")));
                Assert.True(queues.TryAdd(present[^1]));
            }
            else
            {
                Subscription leaving = present[random.Next(present.Count)];
                present.Remove(leaving);
                queues.Remove(leaving);
            }

            byte[] topic = TopicOf(TopicKind.Channel, Text(@"aaaabbbb*\"));
            queues.Deliver(new ChannelMessage(topic, [], key: null), 0, 100);
            IEnumerable<Subscription> matching = present.Where(one => Glob.IsMatch(Topics.NameOf(one.Topic), Topics.NameOf(topic)));
            Assert.True(matching.Select(static one => one.Subscriber).ToHashSet().SetEquals(queues.Changed));
            Assert.Equal(present.Count(one => one.Topic.AsSpan().SequenceEqual(topic)), queues.SubscribersOf(topic));
            queues.Changed.ForEach(queues.Drop);
            queues.Changed.Clear();
        }

        present.ForEach(queues.Remove);
        Assert.Equal((0, 0), (queues.Channels, queues.Patterns));

        string Text(string letters) => random.GetString(letters, random.Next(6));
    }

    [Fact]
    public void The_soft_limit_cuts_off_only_a_subscriber_that_stays_above_it()
    {
        var queues = new MessageQueues(budget, time) { Buffer = new(HardBytes: 0, SoftBytes: 1_000, SoftSeconds: 60) };
        (Subscriber slow, Subscriber quick) = (Subscribe(queues), Subscribe(queues));
        foreach (int seconds in (int[])[0, 60, 61])
        {
            time.Seconds = seconds;
            queues.Deliver(new ChannelMessage(News, new byte[2_000], key: null), 0, 100);
            queues.Drop(quick);
            Assert.Equal((seconds > 60, false), (slow.IsCutOff, quick.IsCutOff));
        }
    }

    private static Subscriber Subscribe(MessageQueues queues, byte[]? topic = null)
    {
        Subscription added = To(topic ?? News);
        Assert.True(queues.TryAdd(added));
        return added.Subscriber;
    }

    private static Subscription To(byte[] topic) => new(new Subscriber(static () => { }), topic, Since);

    private static Subscription ToPattern(string pattern) => To(TopicOf(TopicKind.Pattern, pattern));

    private static byte[] TopicOf(TopicKind kind, string name) =>
        Topics.Of(kind, System.Text.Encoding.ASCII.GetBytes(name), Scope.Ordinary);

    private sealed class MovedClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }
}
