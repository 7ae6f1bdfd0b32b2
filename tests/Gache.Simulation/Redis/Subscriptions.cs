namespace Gache.Simulation.Redis;

/// <summary>
/// A client subscribes by a pipeline of commands, and may read slowly. A client at any node then publishes. Unless the subscriber is
/// disconnected, its connection gets each acknowledged message once and in order, and no refused one. Some subscribers read only when
/// they unsubscribe or ping. The messages must come before that reply.
/// </summary>
internal sealed class Subscriptions(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int MaxListeners = 8;
    private const int MaxMessages = 4;
    private const int MaxLastChecks = 60;

    /// <summary>A wait for messages that is shorter than this has not timed out.</summary>
    public static readonly TimeSpan NoTimeout = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan MaxReadPause = TimeSpan.FromMilliseconds(50);

    private readonly List<Listener> listeners = [];
    private int lastChecks;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        RemoveFinished();
        if (listeners.Count >= MaxListeners || redis.Connect(connection.Client) is not { } subscriber) return;
        string channel = redis.NewKey();
        (string subscribe, string publish) = random.Pick<(string, string)>(
            [($"SUBSCRIBE {channel}", "PUBLISH"), ($"PSUBSCRIBE {channel}[.]*", "PUBLISH"), ($"SSUBSCRIBE {channel}", "SPUBLISH")]);
        if (subscribe[0] == 'P') channel += ".news";

        // The second command of a pipeline shares the first one's wait for the leaders.
        string[] lines = random.Chance(0.5) ? [subscribe] : [$"SUBSCRIBE {channel}-other", subscribe];
        RedisReply[] replies = await subscriber.SendAsync(lines).ConfigureAwait(false);
        var listener = new Listener(subscriber, channel);
        bool asks = random.Chance(0.5);
        if (!asks) Listen(listener);
        listeners.Add(listener);
        for (int left = replies[^1].IsError ? 0 : 1 + random.Next(MaxMessages); left > 0; left--)
        {
            RedisReply reply = (await connection.SendAsync($"{publish} {channel} {left}").ConfigureAwait(false))[0];
            if (!reply.IsError) listener.Acknowledged.Add($"{left}");
            if (!reply.IsUnknown) continue;
            listener.Unknown = $"{left}"; // it may still come, so no later message may follow
            break;
        }

        if (asks)
        {
            string last = random.Chance(0.5) ? "PING" : subscribe.Replace("SUBSCRIBE", "UNSUBSCRIBE", StringComparison.Ordinal);
            if (listener.Acknowledged.Count > 0) await AskAsync(listener, last).ConfigureAwait(false);
            Listen(listener);
        }

        listener.IsPublished = true;
    }

    /// <inheritdoc/>
    public Task<bool> TryFinishAsync(RedisSocket connection)
    {
        RemoveFinished();
        if (listeners is [var waiting, ..] && ++lastChecks == MaxLastChecks) Fail(waiting, "a connection did not get its message");
        return Task.FromResult(listeners.Count == 0);
    }

    private void Listen(Listener listener) =>
        listener.Socket.Listen(listener.Received.Add, random.Chance(0.5) ? () => random.Between(TimeSpan.Zero, MaxReadPause) : null);

    private async Task AskAsync(Listener listener, string command)
    {
        TimeSpan began = redis.Now;
        listener.Socket.Session.Receive = listener.Received.Add;
        RedisReply reply = (await listener.Socket.SendAsync(command).ConfigureAwait(false))[0];
        listener.IsUnsubscribed = command != "PING";
        bool isInTime = !reply.IsError && !listener.Socket.Session.HasLeft && redis.Now - began < NoTimeout;
        if (isInTime && listener.Received.Count < listener.Acknowledged.Count) Fail(listener, "a reply overtook a message");
    }

    /// <summary>Checks the listeners whose messages are all published, and ends those that expect no more.</summary>
    private void RemoveFinished()
    {
        foreach (Listener listener in listeners.FindAll(static one => one.IsPublished))
        {
            string[] received = [.. listener.Received.Select(static message => message.Items()[^1].Text)];
            IEnumerable<string?> allowed = [.. listener.Acknowledged, listener.Unknown];
            if (!received.SequenceEqual(allowed.Take(received.Length))) Fail(listener, "a connection got a wrong message");
            bool hasAll = received.Length >= listener.Acknowledged.Count;
            if (!hasAll && !listener.IsUnsubscribed && listener.Socket is { Node.Process.IsAlive: true, Session.HasLeft: false }) continue;
            if (hasAll && received.Length > 0) redis.Count(RedisCounts.Subscriptions);
            listener.Socket.Close();
            listeners.Remove(listener);
        }
    }

    private void Fail(Listener listener, string rule) => redis.World.Fail(new(
        rule,
        $"{listener.Channel} at {listener.Socket.Machine.Name} had {string.Join(", ", listener.Acknowledged)}, "
            + $"and it got {string.Join("; ", listener.Received)}"));

    private sealed record Listener(RedisSocket Socket, string Channel)
    {
        public List<RedisReply> Received { get; } = [];

        public List<string> Acknowledged { get; } = [];

        public string? Unknown { get; set; }

        public bool IsPublished { get; set; }

        public bool IsUnsubscribed { get; set; }
    }
}
