using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Store;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.PubSub;

/// <summary>Commands that begin and end subscriptions.</summary>
internal static class SubscribeCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        .. Pair("", "channel", "channels"),
        .. Pair("P", "pattern", "all channels that match patterns"),
        .. Pair("S", "channel", "shard channels"),
    ];

    /// <summary>Answers the PING of a client that <see cref="RedisSession.OnlyReceives"/>.</summary>
    public static void Pong(in RespArgs args, RespWriter reply)
    {
        reply.Array(2);
        reply.Bulk("pong"u8);
        reply.Bulk(args.Count == 2 ? args.Span(1) : default);
    }

    /// <summary>Returns a task that a session must await before it runs the commands that have just arrived.</summary>
    public static Task AwaitPending(RedisSession session)
    {
        PendingSubscriptions pending = session.Host.Channels.Pending;
        if (pending.BeforePublish.IsCompleted) return Task.CompletedTask;
        bool mayChange = false;
        for (int i = 0; i < session.Arrived.Count; i++)
        {
            if (session.RowAt(i) is not { } row) continue;
            bool runsQueue = row.Has(CommandTraits.RunsTransaction);
            if (UsesChannels(row) || (runsQueue && session.Queue?.Calls.Any(static call => UsesChannels(call.Row)) is true))
                return pending.BeforePublish;

            mayChange |= row.MayChange;
        }

        return mayChange ? pending.BeforeWrite : Task.CompletedTask;
    }

    /// <summary>Returns true if the next command must not overtake messages: PING, and all commands that end subscriptions.</summary>
    public static bool MustCatchUp(RedisSession session, RedisCommand command) =>
        session is { Subscriber.Count: > 0, CaughtUpCommands: 0, Queue: null } && command.Has(CommandTraits.ForSubscribers)
        && !(command.IsSubscription && MeaningOf(command).Subscribes);

    /// <summary>Sends the messages that must precede the next reply. The following commands of a subscriber share this wait.</summary>
    public static ValueTask CatchUpAsync(RedisSession session, RedisCommand command)
    {
        if (!command.Has(CommandTraits.HealthCheck)) session.HoldPublishers();
        int end = session.Next + 1;
        while (end < session.Arrived.Count && session.RowAt(end)?.Has(CommandTraits.ForSubscribers) is true) end++;
        session.CaughtUpCommands = end - session.Next;
        return new MessageSender(session, session.Reply, session.Connection.FlushAsync).SendAcknowledgedAsync();
    }

    /// <summary>Returns true for a command that may publish, or count subscribers.</summary>
    private static bool UsesChannels(CommandRow row) =>
        row.Script != ScriptArgument.None || row is { Group: CommandGroup.Channels, Run: not null };

    private static RedisCommand[] Pair(string letter, string argument, string what) =>
    [
        new($"{letter}SUBSCRIBE", CommandGroup.Channels, $"{argument}…", -2, $"subscribes to {what}")
        {
            Applications = ForApplications,
            Needs = Rights.Read, Traits = CommandTraits.ForSubscribers, Later = AnswerAsync,
        },
        new($"{letter}UNSUBSCRIBE", CommandGroup.Channels, $"[{argument}…]", -1,
            "unsubscribes from the given channels or patterns, or from all if none is given")
        {
            Applications = ForApplications,
            Traits = CommandTraits.ForSubscribers, Later = AnswerAsync,
        },
    ];

    /// <summary>Each application has channels of its own (P13). Those of a Sentinel are the same for all clients.</summary>
    private static byte[][] TopicsOf(RedisSession session, RespArgs args, TopicKind kind)
    {
        Scope scope = session.Host.Sentinel is null ? session.Scope : Scope.Ordinary;
        return [.. Enumerable.Range(1, args.Count - 1).Select(i => Topics.Of(kind, args.Span(i), scope))];
    }

    private static (TopicKind Kind, bool Subscribes) MeaningOf(RedisCommand command) => command.Name switch
    {
        "SUBSCRIBE" => (TopicKind.Channel, true),
        "PSUBSCRIBE" => (TopicKind.Pattern, true),
        "SSUBSCRIBE" => (TopicKind.Shard, true),
        "UNSUBSCRIBE" => (TopicKind.Channel, false),
        "PUNSUBSCRIBE" => (TopicKind.Pattern, false),
        _ => (TopicKind.Shard, false),
    };

    /// <summary>Executes a command, and those of this group that follow it. They share their waits for the leaders.</summary>
    private static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        (TopicKind kind, bool subscribes) = MeaningOf(session.RowAt(session.Next)!);
        byte[][] topics = subscribes ? TopicsOf(session, args, kind) : [];
        if (subscribes && ErrorOf(session, topics) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        bool needsStart = topics.Any(topic => session.Subscriber?.Subscriptions.ContainsKey(topic) is not true);
        int before = session.Subscriber?.Count ?? 0;
        using IDisposable? pending = needsStart ? HoldPublishers(session, topics) : null;
        using (SubscriptionStart? start = needsStart ? await FindStartAsync(session).ConfigureAwait(false) : null)
        {
            if (!subscribes)
            {
                Unsubscribe(session, args, kind, reply);
            }
            else if (Subscribe(session, args, topics, start, reply) is { } error)
            {
                reply.Error(error);
                return;
            }

            for (int arguments = args.Count; TryJoinNext(session, start, ref arguments, reply);) session.Joined++;
        }

        // Without a start the commands can only have ended subscriptions.
        if (needsStart || session.Subscriber?.Count < before) await session.Host.Channels.ReportAsync().ConfigureAwait(false);
    }

    private static IDisposable HoldPublishers(RedisSession session, byte[][] topics)
    {
        ChannelHub hub = session.Host.Channels;
        return hub.Pending.Begin(getsEvents: (hub.GetsEvents || session.Scope.IsApplication) && topics.Any(KeyspaceEvents.MayReach));
    }

    /// <summary>Executes the next command, unless it needs a wait of its own or gets an error. Then it runs as a first one.</summary>
    private static bool TryJoinNext(RedisSession session, SubscriptionStart? start, ref int arguments, RespWriter reply)
    {
        int at = session.Next + session.Joined + 1;
        if (at == session.Arrived.Count || session.RowAt(at) is not { IsSubscription: true } command) return false;
        RespArgs args = session.Arrived[at];
        if (!command.Takes(args.Count) || (arguments += args.Count) > RedisLogin.MaxUnmeteredArguments) return false;
        Invocation invocation = session.InvocationOf(command, args);
        if (session.Login.Identify(out Grant grant) is not null) return false;
        if (RedisLogin.Authorize(grant, invocation, out _) is null) return false;
        if (session.MovedTo(invocation) is not null) return false;
        (TopicKind kind, bool subscribes) = MeaningOf(command);
        if (!subscribes)
        {
            if (at >= session.Next + session.CaughtUpCommands && session.Subscriber?.Count > 0) return false;
            Unsubscribe(session, args, kind, reply);
            return true;
        }

        byte[][] topics = TopicsOf(session, args, kind);
        return ErrorOf(session, topics) is null && Subscribe(session, args, topics, start, reply) is null;
    }

    /// <summary>Returns the start, or null. Tries again if the time ends while a large command stops the shard.</summary>
    private static async Task<SubscriptionStart?> FindStartAsync(RedisSession session)
    {
        while (true)
        {
            TimeSpan left = session.Deadline.LeftToStart;
            using var gone = new CancellationTokenSource(left, session.Host.Router.Time);
            SubscriptionStart? start = await session.Host.Channels.FindStartAsync(gone.Token).ConfigureAwait(false);
            if (start is not null || session.Deadline.LeftToStart > left / 2) return start; // an early failure is no timeout
            if (session.Host.Shard is not { Status.IsStopped: true } || !session.Deadline.TryRenew()) return null;
        }
    }

    /// <summary>Subscribes, and writes the confirmations. Returns the error, or null.</summary>
    private static RespError? Subscribe(RedisSession session, RespArgs args, byte[][] topics, SubscriptionStart? start, RespWriter reply)
    {
        Subscriber subscriber = session.Subscriber ??= new Subscriber(session.Connection.Abort, session.Connection.Close)
        {
            Address = session.Details.Address,
        };
        subscriber.IsRedirected = session.IsRedirected;
        HashSet<byte[]> added = new(topics.Where(topic => !subscriber.Subscriptions.ContainsKey(topic)), ByteKeys.Instance);
        int count = CountOf(subscriber, Topics.KindOf(topics[0]));
        if (added.Count > 0 && session.Host.Channels.Subscribe(subscriber, [.. added], start) is { } error) return error;
        foreach (byte[] topic in topics) Confirm(args, topic, count += added.Remove(topic) ? 1 : 0, reply);
        return null;
    }

    private static void Unsubscribe(RedisSession session, RespArgs args, TopicKind kind, RespWriter reply)
    {
        Subscriber subscriber = session.Subscriber ?? new Subscriber(static () => { });
        byte[][] topics = args.Count > 1 || subscriber.CountOf(kind) == 0 // it may have very many of another kind
            ? TopicsOf(session, args, kind)
            : [.. subscriber.Subscriptions.Keys.Where(topic => Topics.KindOf(topic) == kind)];
        HashSet<byte[]> removed = new(topics.Where(subscriber.Subscriptions.ContainsKey), ByteKeys.Instance);
        int count = CountOf(subscriber, kind);
        if (removed.Count > 0) session.Host.Channels.Unsubscribe(subscriber, removed);
        if (topics.Length == 0) Confirm(args, topic: null, count, reply);
        foreach (byte[] topic in topics) Confirm(args, topic, count -= removed.Remove(topic) ? 1 : 0, reply);
    }

    /// <summary>Checks names and rights. A pattern needs only some channel that may be read, because each message is checked.</summary>
    private static RespError? ErrorOf(RedisSession session, byte[][] topics)
    {
        if (session.Login.Identify(out Grant grant) is { } unknown) return unknown;
        KeyRights rights = session.Host.ChannelGrantOf(grant).KeyRights;
        foreach (byte[] topic in topics)
        {
            if (Topics.ErrorOfName(Topics.NameOf(topic), Topics.ScopeOf(topic)) is { } tooLong) return tooLong;
            bool isPattern = Topics.KindOf(topic) == TopicKind.Pattern;
            byte[] name = isPattern ? Glob.BeginningOf(Topics.NameOf(topic)) : Topics.NameOf(topic).ToArray();
            bool mayMatch = isPattern && (rights.Rules is { } rules
                ? rules.AllowsPattern(System.Text.Encoding.UTF8.GetString(Topics.NameOf(topic))) && !Store.ReservedKeys.IsReserved(name)
                : rights.Read.Any(prefix => prefix.AsSpan().StartsWith(name)));
            if (!mayMatch && (!rights.AllowsChannel(KeyAccess.Read, name) || Store.ReservedKeys.IsReserved(name)))
                return CommandErrors.NoRight("channel", KeyAccess.Read, Topics.NameOf(topic));
        }

        return Topics.KindOf(topics[0]) == TopicKind.Shard && session.IsRedirected ? ErrorOfOtherShard(session, topics) : null;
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
