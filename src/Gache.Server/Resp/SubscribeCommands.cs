using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Commands;
using Gache.Node.Sessions;
using Gache.Primitives;

namespace Gache.Server.Resp;

/// <summary>Commands that begin and end subscriptions.</summary>
internal static class SubscribeCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        .. Pair("", TopicKind.Channel, "channel", "channels"),
        .. Pair("P", TopicKind.Pattern, "pattern", "all channels that match patterns"),
        .. Pair("S", TopicKind.Shard, "channel", "shard channels"),
    ];

    /// <summary>Answers the PING of a client that <see cref="RedisSession.OnlyReceives"/>.</summary>
    public static void Pong(in RespArgs args, RespWriter reply)
    {
        reply.Array(2);
        reply.Bulk("pong"u8);
        reply.Bulk(args.Count == 2 ? args.Span(1) : default);
    }

    private static RedisCommand[] Pair(string letter, TopicKind kind, string argument, string what) =>
    [
        new($"{letter}SUBSCRIBE", CommandGroup.Channels, $"{argument}…", -2, $"receives the messages of {what}")
        {
            Needs = Rights.Read, Traits = CommandTraits.ForSubscribers,
            Later = (session, args, reply) => SubscribeAsync(session, args, kind, reply),
        },
        new($"{letter}UNSUBSCRIBE", CommandGroup.Channels, $"[{argument}…]", -1, "ends these subscriptions, or all of this kind")
        {
            Traits = CommandTraits.ForSubscribers, Later = (session, args, reply) => UnsubscribeAsync(session, args, kind, reply),
        },
    ];

    private static byte[][] TopicsOf(RespArgs args, TopicKind kind) =>
        [.. Enumerable.Range(1, args.Count - 1).Select(i => Topics.Of(kind, args.Span(i)))];

    private static async Task SubscribeAsync(RedisSession session, RespArgs args, TopicKind kind, RespWriter reply)
    {
        byte[][] topics = TopicsOf(args, kind);
        Subscriber subscriber = session.Subscriber ??= new Subscriber(session.Client.Abort, session.Client.Close);
        HashSet<byte[]> added = new(topics.Where(topic => !subscriber.Subscriptions.ContainsKey(topic)), ByteKeys.Instance);
        int count = CountOf(subscriber, kind);
        RespError? error = session.Login.Identify(out Grant grant) ?? ErrorOf(topics, session.Server.ChannelGrantOf(grant).KeyRights);
        subscriber.IsRedirected = session.IsRedirected;
        if (kind == TopicKind.Shard && subscriber.IsRedirected) error ??= ErrorOfOtherShard(session, topics);
        if (error is null && added.Count > 0) error = await AddAsync(session, subscriber, [.. added]).ConfigureAwait(false);

        if (error is not null) reply.Error(error);
        else foreach (byte[] topic in topics) Confirm(args, topic, count += added.Remove(topic) ? 1 : 0, reply);
    }

    /// <summary>Subscribes, and tries again if the time ends while a large command stops the shard. Returns an error, or null.</summary>
    private static async Task<RespError?> AddAsync(RedisSession session, Subscriber subscriber, byte[][] topics)
    {
        while (true)
        {
            TimeSpan left = session.Deadline.LeftToStart;
            using var gone = new CancellationTokenSource(left);
            RespError? error = await session.Server.Channels.SubscribeAsync(subscriber, topics, gone.Token).ConfigureAwait(false);
            if (error is null || session.Deadline.LeftToStart > left / 2) return error; // an early error is no timeout
            if (session.Server.Shard is not { Status.IsStopped: true } || !session.Deadline.TryRenew()) return error;
        }
    }

    private static async Task UnsubscribeAsync(RedisSession session, RespArgs args, TopicKind kind, RespWriter reply)
    {
        Subscriber subscriber = session.Subscriber ?? new Subscriber(static () => { });
        byte[][] topics = args.Count > 1 || subscriber.CountOf(kind) == 0 // it may have very many of another kind
            ? TopicsOf(args, kind)
            : [.. subscriber.Subscriptions.Keys.Where(topic => Topics.KindOf(topic) == kind)];
        HashSet<byte[]> removed = new(topics.Where(subscriber.Subscriptions.ContainsKey), ByteKeys.Instance);
        int count = CountOf(subscriber, kind);
        if (removed.Count > 0) await session.Server.Channels.UnsubscribeAsync(subscriber, removed).ConfigureAwait(false);
        if (topics.Length == 0) Confirm(args, topic: null, count, reply);
        foreach (byte[] topic in topics) Confirm(args, topic, count -= removed.Remove(topic) ? 1 : 0, reply);
    }

    /// <summary>Checks names and rights. A pattern needs only some channel that may be read, because each message is checked.</summary>
    private static RespError? ErrorOf(byte[][] topics, KeyRights rights)
    {
        foreach (byte[] topic in topics)
        {
            if (Topics.NameOf(topic).Length > Topics.MaxNameBytes) return Topics.TooLong;
            bool isPattern = Topics.KindOf(topic) == TopicKind.Pattern;
            byte[] name = isPattern ? Glob.BeginningOf(Topics.NameOf(topic)) : Topics.NameOf(topic).ToArray();
            bool mayMatch = isPattern && rights.Read.Any(prefix => prefix.AsSpan().StartsWith(name));
            if (!mayMatch && (!rights.Allows(KeyAccess.Read, name) || Store.ReservedKeys.IsReserved(name)))
                return CommandErrors.NoRight("channel", KeyAccess.Read, Topics.NameOf(topic));
        }

        return null;
    }

    /// <summary>Sends a client in cluster mode to the shard of its shard channels. Returns null if that is this node's shard.</summary>
    private static RespError? ErrorOfOtherShard(RedisSession session, byte[][] topics)
    {
        int[] slots = [.. topics.Select(static topic => Store.Slots.Slot.Of(Topics.NameOf(topic))).Distinct()];
        int ofOthers = slots.Count(session.Host.Router.IsOfOtherShard);
        if (ofOthers == 0) return null;
        if (ofOthers < slots.Length) return RedisErrors.CrossSlot;
        return session.MovedTo(slots[0]) ?? ChannelHub.NoShard;
    }

    /// <summary>Returns the number that a confirmation shows. Shard channels are counted apart.</summary>
    private static int CountOf(Subscriber subscriber, TopicKind kind) =>
        kind == TopicKind.Shard ? subscriber.CountOf(kind) : subscriber.Count - subscriber.CountOf(TopicKind.Shard);

    private static void Confirm(in RespArgs args, byte[]? topic, int count, RespWriter reply)
    {
        reply.Push(3);
        reply.Bulk(args.Text(0).ToLowerInvariant());
        if (topic is null) reply.Null();
        else reply.Bulk(Topics.NameOf(topic));
        reply.Number(count);
    }
}
