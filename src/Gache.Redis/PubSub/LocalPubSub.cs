using Gache.Commands;
using Gache.Commands.Channels;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Store;

namespace Gache.Redis.PubSub;

/// <summary>Answers PUBSUB for the subscribers of this node alone. Clients in cluster mode ask each node, and add the answers up.</summary>
internal static class LocalPubSub
{
    /// <summary>Returns the row of PUBSUB with this form for redirected clients, and any other row as it is.</summary>
    public static RedisCommand AddTo(RedisCommand row) =>
        row.Name == "PUBSUB" ? row with { IfRedirected = row with { Run = null, ReachOf = null, Answer = Answer } } : row;

    private static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        ChannelHub hub = session.Host.Channels;
        session.Login.Identify(out Grant grant);
        if (args.Is(1, "CHANNELS"u8) && args.Count <= 3) List(hub.TopicsOf(TopicKind.Channel), args, grant.KeyRights, reply);
        else if (args.Is(1, "SHARDCHANNELS"u8) && args.Count <= 3) List(hub.TopicsOf(TopicKind.Shard), args, grant.KeyRights, reply);
        else if (args.Is(1, "NUMSUB"u8)) Count(hub, TopicKind.Channel, args, grant.KeyRights, reply);
        else if (args.Is(1, "SHARDNUMSUB"u8)) Count(hub, TopicKind.Shard, args, grant.KeyRights, reply);
        else if (args.Is(1, "NUMPAT"u8) && args.Count == 2) reply.Number(hub.TopicCounts.Patterns);
        else reply.Error(RedisCommands.UnknownSubcommand(args));
    }

    private static void List(byte[][] topics, RespArgs args, KeyRights rights, RespWriter reply)
    {
        byte[][] found = Array.FindAll(topics, topic =>
            MaySee(rights, Topics.NameOf(topic)) && (args.Count == 2 || Glob.IsMatch(args.Span(2), Topics.NameOf(topic))));
        reply.Array(found.Length);
        foreach (byte[] topic in found) reply.Bulk(Topics.NameOf(topic));
    }

    private static void Count(ChannelHub hub, TopicKind kind, in RespArgs args, KeyRights rights, RespWriter reply)
    {
        for (int i = 2; i < args.Count; i++)
        {
            if (MaySee(rights, args.Span(i))) continue;
            reply.Error(CommandErrors.NoRight("channel", KeyAccess.Read, args.Span(i)));
            return;
        }

        reply.Array(2 * (args.Count - 2));
        for (int i = 2; i < args.Count; i++)
        {
            reply.Bulk(args.Span(i));
            reply.Number(hub.SubscribersOf(Topics.Of(kind, args.Span(i), Scope.Ordinary)));
        }
    }

    private static bool MaySee(KeyRights rights, ReadOnlySpan<byte> channel) =>
        rights.AllowsChannel(KeyAccess.Read, channel) || rights.AllowsChannel(KeyAccess.Write, channel);
}
