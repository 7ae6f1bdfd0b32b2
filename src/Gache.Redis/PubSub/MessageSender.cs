using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Primitives;

namespace Gache.Redis.PubSub;

/// <summary>Sends messages and invalidations while the connection waits for commands or items. So none splits a reply.</summary>
/// <param name="session">The connection.</param>
/// <param name="reply">Writes the messages.</param>
/// <param name="flush">Sends them.</param>
internal sealed class MessageSender(RedisSession session, RespWriter reply, Func<ValueTask> flush)
{
    /// <summary>Sends messages until a task has ended, and returns its result. Those that wait already are sent in any case.</summary>
    /// <param name="reading">Reads the connection's next bytes, and writes nothing.</param>
    public async ValueTask<T> SendUntilAsync<T>(Task<T> reading)
    {
        Subscriber subscriber = session.Subscriber!;
        if (!reading.IsCompleted) reading.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(subscriber.Wake);
        while (true)
        {
            Task woken = subscriber.NextWake();
            if (session.Tracking is { } tracking) await tracking.SendAsync().ConfigureAwait(false);
            bool hasMore = await SendWaitingAsync(subscriber).ConfigureAwait(false);
            if (session.IsEnding) session.Connection.Abort();
            if (reading.IsCompleted || session.IsEnding) return await reading.ConfigureAwait(false);
            if (Planted.Is(PlantedFault.SubscriberMissesWake)) (hasMore, woken) = (false, subscriber.NextWake());
            if (!hasMore) await woken.ConfigureAwait(false);
        }
    }

    /// <summary>Sends all messages that were acknowledged before this call. Call it only between replies.</summary>
    public async ValueTask SendAcknowledgedAsync()
    {
        (bool wasMuted, reply.IsMuted) = (reply.IsMuted, false); // CLIENT REPLY is only about replies
        await SendUntilAsync(CatchUpAsync()).ConfigureAwait(false);
        await SendWaitingAsync(session.Subscriber!).ConfigureAwait(false); // the last ones may have come during a flush
        reply.IsMuted = wasMuted;

        async Task<bool> CatchUpAsync()
        {
            await session.Host.Channels.CatchUpAsync().ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Sends the messages that wait now. Returns true if more have come meanwhile.</summary>
    private async ValueTask<bool> SendWaitingAsync(Subscriber subscriber)
    {
        RedisHost server = session.Host;
        for (int left = server.Channels.ReleaseAndCount(subscriber); left > 0 && !session.IsEnding; left--)
        {
            if (server.Access is { IsBehind: true } behind) await behind.CatchUpAsync().ConfigureAwait(false);
            if (!server.Channels.TryTake(subscriber, out Delivery delivery)) break;
            if (delivery.Message.EndsSubscription) EndSubscription(subscriber, delivery.Subscription.Topic);
            if (delivery.Message.EndsSubscription || !MayReceive(delivery)) continue;
            byte[] payload = delivery.Message.Payload;
            WriteHead(delivery);
            if (payload.Length <= server.FlushAt) reply.Bulk(payload);
            else await SendInPiecesAsync(payload).ConfigureAwait(false);
            if (reply.Unflushed >= server.FlushAt) await flush().ConfigureAwait(false);
        }

        if (reply.Unflushed > 0) await flush().ConfigureAwait(false);
        return server.Channels.ReleaseAndCount(subscriber) > 0;
    }

    /// <summary>Ends the subscription of a shard channel whose slot has moved. The client then subscribes at the new owner.</summary>
    private void EndSubscription(Subscriber subscriber, byte[] topic)
    {
        session.Host.Channels.Unsubscribe(subscriber, [topic]);
        _ = session.Host.Channels.ReportAsync();
        reply.Push(3);
        reply.Bulk("sunsubscribe"u8);
        reply.Bulk(Topics.NameOf(topic));
        reply.Number(subscriber.CountOf(TopicKind.Shard));
    }

    /// <summary>Checks the client's present rights (P13). A client that has lost its login or a channel is disconnected.</summary>
    private bool MayReceive(in Delivery delivery)
    {
        bool hasLogin = session.Login.Identify(out Grant grant) is null;
        grant = session.Host.ChannelGrantOf(grant);
        bool mayRead = hasLogin && grant.MayReceive(Topics.NameOf(delivery.Message.Topic));
        bool mayMissSome = Topics.KindOf(delivery.Subscription.Topic) == TopicKind.Pattern && grant.User.Rules is null;
        session.IsEnding |= !hasLogin || (!mayRead && !mayMissSome);
        return mayRead && (delivery.Message.Key is not { } key || grant.For(Rights.Read, key) is not null);
    }

    private void WriteHead(in Delivery delivery)
    {
        TopicKind kind = Topics.KindOf(delivery.Subscription.Topic);
        reply.Push(kind == TopicKind.Pattern ? 4 : 3);
        reply.Bulk(kind == TopicKind.Pattern ? "pmessage"u8 : kind == TopicKind.Shard ? "smessage"u8 : "message"u8);
        if (kind == TopicKind.Pattern) reply.Bulk(Topics.NameOf(delivery.Subscription.Topic));
        reply.Bulk(Topics.NameOf(delivery.Message.Topic));
    }

    /// <summary>Sends a large message without a whole copy for each of its subscribers (P10).</summary>
    private async ValueTask SendInPiecesAsync(byte[] payload)
    {
        reply.BeginBulk(payload.Length);
        await session.SendAsync(payload).ConfigureAwait(false);
        reply.Raw("\r\n"u8);
    }
}
