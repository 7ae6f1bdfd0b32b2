using System.Globalization;
using System.Text;
using Gache.Commands.Channels;
using Gache.Node.Channels;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>
/// Each client publishes rising numbers on a channel of its own, and subscribers come and go at all nodes. A subscriber that is not
/// disconnected gets each acknowledged message of its time once and in order, and none that was refused or acknowledged before.
/// </summary>
internal sealed class Publications(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int MostListeners = 8;
    private const int MostLastLooks = 60;

    private static readonly byte[] Pattern = Topics.Of(TopicKind.Pattern, "*"u8, Scope.Ordinary);

    private readonly Dictionary<int, string> channels = [];
    private readonly List<Published> published = []; // a message is its index
    private readonly List<Listener> listeners = [];
    private int lastLooks;

    /// <summary>True if each message is the notification about a key that ends with its number.</summary>
    public bool AreOfKeys { get; init; }

    private bool IsCalm => redis.Now - TimeSpan.FromSeconds(2) >= redis.World.CalmSince;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        listeners.RemoveAll(static one => !one.IsConnected);
        if ((listeners.Count < MostListeners || IsCalm) && random.Chance(0.3)) Subscribe(connection.Node);
        if (!channels.TryGetValue(connection.Client, out string? channel)) channels[connection.Client] = channel = redis.NewKey();
        var message = new Published(channel, redis.NextPlace());
        published.Add(message);
        string line = random.Chance(0.3)
            ? $"EVAL publish 1 {channel} {channel} %{published.Count - 1}"
            : $"PUBLISH {channel} %{published.Count - 1}";
        string[] lines = random.Chance(0.2) ? [line, $"SPUBLISH {channel} -1", $"PUBSUB NUMSUB {channel}"] : [line];
        if (AreOfKeys) lines = [$"{(random.Chance(0.5) ? "SET" : "GETSET")} {channel}#{published.Count - 1} v"]; // plain, or rehearsed
        RedisReply[] replies = await connection.SendAsync(lines).ConfigureAwait(false);
        message.Reply = replies[0];
        for (int i = 0; i < lines.Length; i++)
            if (replies[i].IsExecuted) redis.Count(lines[i].Split(' ')[0]);

        if (replies[0].IsUnknown) channels.Remove(connection.Client); // it may still come, after later ones
    }

    /// <inheritdoc/>
    public Task<bool> TryFinishAsync(RedisSocket connection)
    {
        foreach (Listener listener in listeners.Where(static one => one.IsConnected))
        {
            Receive(listener);
            int missed = Enumerable.Range(0, published.Count).FirstOrDefault(i => IsOwed(listener, i) && !listener.Got.Contains(i), -1);
            if (missed < 0) continue;
            if (++lastLooks == MostLastLooks) Fail(listener, missed, "a subscriber missed a message");
            return Task.FromResult(false);
        }

        return Task.FromResult(true);
    }

    private bool IsOwed(Listener listener, int number) => published[number] is { Reply.IsExecuted: true } one && one.Sent > listener.Since;

    private void Subscribe(RedisProcess node)
    {
        var listener = new Listener(node, redis.NextPlace());
        listeners.Add(listener);
        bool mustSucceed = IsCalm;
        node.Process.After(TimeSpan.Zero, () => redis.Launch(async () =>
        {
            using (SubscriptionStart? start = await node.Host.Channels.FindStartAsync(default).ConfigureAwait(false))
            {
                if (node.Host.Channels.Subscribe(listener.Subscriber, [Pattern], start) is not null)
                {
                    if (mustSucceed) redis.World.Fail(new("a healed node refuses a subscription", node.Process.Name));
                    listener.HasLeft = true;
                    return;
                }
            }

            await node.Host.Channels.ReportAsync().ConfigureAwait(false);
            listener.Since = redis.NextPlace();
            if (random.Chance(0.7)) node.Process.After(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(10)), () => Leave(listener));
        }));
    }

    private void Leave(Listener listener) => redis.Launch(async () =>
    {
        TimeSpan began = redis.Now;
        int[] owed = [.. Enumerable.Range(0, published.Count).Where(i => IsOwed(listener, i))];
        await listener.Node.Host.Channels.CatchUpAsync().ConfigureAwait(false);
        Receive(listener);
        if (listener.IsConnected && redis.Now - began < Subscriptions.NoTimeout && owed.Except(listener.Got).ToArray() is [int missed, ..])
            Fail(listener, missed, "a subscriber left without an acknowledged message");

        listener.HasLeft = true;
        listener.Node.Host.Channels.Unsubscribe(listener.Subscriber);
        await listener.Node.Host.Channels.ReportAsync().ConfigureAwait(false);
    });

    private void Receive(Listener listener)
    {
        while (listener.Node.Host.Channels.TryTake(listener.Subscriber, out Delivery delivery))
        {
            // Other workloads cause messages, too.
            if (Encoding.ASCII.GetString(delivery.Message.Payload).Split(AreOfKeys ? '#' : '%') is not [_, string digits]) continue;
            int number = int.Parse(digits, CultureInfo.InvariantCulture);
            Published one = published[number];
            int last = listener.Got.LastOrDefault(i => published[i].Channel == one.Channel, -1);
            bool hasGap = Enumerable.Range(last + 1, Math.Max(0, number - last - 1))
                .Any(i => published[i].Channel == one.Channel && IsOwed(listener, i));
            if (one.Reply is { IsRefused: true }) Fail(listener, number, "a refused message was delivered");
            else if (one.Reply is { IsExecuted: true } reply && reply.Places.Answered < listener.Asked)
                Fail(listener, number, "a subscriber got a message from before its time");
            else if (number <= last) Fail(listener, number, "messages came twice or out of order");
            else if (hasGap) Fail(listener, number, "a subscriber missed a message");
            listener.Got.Add(number);
            redis.Count(AreOfKeys ? RedisCounts.Notifications : RedisCounts.Messages);
        }
    }

    private void Fail(Listener listener, int number, string rule) =>
        redis.World.Fail(new(rule, $"message {number} on {published[number].Channel}, at {listener.Node.Process.Name}"));

    private sealed record Published(string Channel, long Sent)
    {
        public RedisReply? Reply { get; set; }
    }

    /// <summary>A subscriber of all channels. Its times are positions in the order of all events.</summary>
    private sealed record Listener(RedisProcess Node, long Asked)
    {
        public Subscriber Subscriber { get; } = new(static () => { });

        public List<int> Got { get; } = [];

        public long Since { get; set; } = long.MaxValue;

        public bool HasLeft { get; set; }

        public bool IsConnected => Node.Process.IsAlive && !HasLeft && !Subscriber.IsCutOff;
    }
}
