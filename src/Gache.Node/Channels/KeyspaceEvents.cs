using System.Text;
using Gache.Commands.Channels;
using Gache.Replication.History;
using Gache.Store;
using Gache.Store.Changes;

namespace Gache.Node.Channels;

/// <summary>The forms that keyspace notifications have in Redis: the letters of their setting, and their messages.</summary>
internal static class KeyspaceEvents
{
    private const string Classes = "g$lshzxetd";
    private const string Letters = Classes + "nKEm"; // one for each bit of KeyEvents

    /// <summary>Reads the letters of <c>notify-keyspace-events</c>. Returns null if one is unknown.</summary>
    public static KeyEvents? Parse(string letters)
    {
        letters = letters.Replace("A", Classes, StringComparison.Ordinal);
        return letters.All(Letters.Contains)
            ? (KeyEvents)letters.Aggregate(0, static (all, letter) => all | (1 << Letters.IndexOf(letter, StringComparison.Ordinal)))
            : null;
    }

    /// <summary>Returns the letters, in the order in which Redis shows them.</summary>
    public static string LettersOf(KeyEvents events) =>
        string.Concat(Letters.Where((_, bit) => ((int)events & (1 << bit)) != 0)).Replace(Classes, "A", StringComparison.Ordinal);

    /// <summary>Returns true if notifications can reach a topic.</summary>
    public static bool MayReach(byte[] topic)
    {
        ReadOnlySpan<byte> name = Topics.NameOf(topic), first = "__key"u8;
        if (Topics.KindOf(topic) != TopicKind.Pattern) return Topics.KindOf(topic) == TopicKind.Channel && name.StartsWith(first);
        byte[] beginning = Gache.Commands.Glob.BeginningOf(name);
        return beginning.AsSpan().StartsWith(first) || first.StartsWith(beginning);
    }

    /// <summary>Returns the event for a change that a shard below feature level 4 has made; empty for none.</summary>
    /// <remarks>Its history knows no commands. So every new string is a <c>set</c>, and no event fits a changed collection.</remarks>
    public static ReadOnlySpan<byte> NameOf(scoped in WatchedChange change, KeyEvents wanted) => change.Kind switch
    {
        KeyChangeKind.Put when change.Collection is { IsString: false } || PackedValue.Is(change.Value) => default,
        KeyChangeKind.Put when wanted.HasFlag(KeyEvents.Strings) => "set"u8,
        KeyChangeKind.Delete when wanted.HasFlag(KeyEvents.Generic) => "del"u8,
        KeyChangeKind.Expire when wanted.HasFlag(KeyEvents.Expired) => "expired"u8,
        _ => default,
    };

    /// <summary>Returns the messages of an event, one for each kind of channel.</summary>
    public static List<ChannelMessage> MessagesOf(KeyEvents channels, ReadOnlySpan<byte> name, ReadOnlySpan<byte> storedKey)
    {
        int database = Databases.Of(storedKey);
        if (database == Databases.None || name.IsEmpty) return [];
        byte[] key = Databases.NameOf(storedKey).ToArray(), happened = name.ToArray();
        List<ChannelMessage> messages = [];
        if (channels.HasFlag(KeyEvents.ByKey)) messages.Add(Message("keyspace", key, happened));
        if (channels.HasFlag(KeyEvents.ByEvent)) messages.Add(Message("keyevent", happened, key));
        return messages;

        ChannelMessage Message(string space, byte[] end, byte[] payload) =>
            new(Topics.Of(TopicKind.Channel, [.. Encoding.ASCII.GetBytes($"__{space}@{database}__:"), .. end]), payload, key)
            {
                IsOfRedirectedKey = database == 0,
            };
    }
}
