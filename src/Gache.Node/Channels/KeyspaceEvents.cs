using System.Text;
using Gache.Commands.Channels;
using Gache.Store;

namespace Gache.Node.Channels;

/// <summary>The messages of keyspace notifications, in the form that they have in Redis.</summary>
internal static class KeyspaceEvents
{
    /// <summary>Returns true if notifications can reach a topic.</summary>
    public static bool MayReach(byte[] topic)
    {
        ReadOnlySpan<byte> name = Topics.NameOf(topic), first = "__key"u8;
        if (Topics.KindOf(topic) != TopicKind.Pattern) return Topics.KindOf(topic) == TopicKind.Channel && name.StartsWith(first);
        byte[] beginning = Gache.Commands.Glob.BeginningOf(name);
        return beginning.AsSpan().StartsWith(first) || first.StartsWith(beginning);
    }

    /// <summary>Returns the messages of an event, one for each kind of channel.</summary>
    public static List<ChannelMessage> MessagesOf(KeyEvents channels, ReadOnlySpan<byte> name, ReadOnlySpan<byte> storedKey)
    {
        int database = Databases.Of(storedKey);
        if (database == Databases.None) return [];
        byte[] key = Databases.NameOf(storedKey).ToArray(), happened = name.ToArray();
        (Scope scope, int number) = (Scope.OfDatabase(database), Databases.NumberOf(database));
        List<ChannelMessage> messages = [];
        if (channels.HasFlag(KeyEvents.ByKey)) messages.Add(Message("keyspace", key, happened));
        if (channels.HasFlag(KeyEvents.ByEvent)) messages.Add(Message("keyevent", happened, key));
        return messages;

        ChannelMessage Message(string space, byte[] end, byte[] payload) =>
            new(Topics.Of(TopicKind.Channel, [.. Encoding.ASCII.GetBytes($"__{space}@{number}__:"), .. end], scope), payload, key)
            {
                IsOfRedirectedKey = database == 0,
            };
    }
}
