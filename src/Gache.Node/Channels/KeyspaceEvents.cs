using System.Text;
using Gache.Commands.Channels;
using Gache.Store;
using Gache.Store.Changes;

namespace Gache.Node.Channels;

/// <summary>The keyspace notifications that are on, as the letters of Redis's <c>notify-keyspace-events</c>.</summary>
/// <param name="Letters">The letters, in the order in which Redis shows them.</param>
internal sealed record KeyspaceEvents(string Letters)
{
    private const string Classes = "g$lshzxetd";
    private const string AllLetters = Classes + "nKEm";

    /// <summary>No notifications.</summary>
    public static KeyspaceEvents Off { get; } = new("");

    /// <summary>True if any change is reported.</summary>
    public bool IsOn => Letters.AsSpan().ContainsAny("KE") && Letters.AsSpan().ContainsAny("Ag$x");

    /// <summary>Reads the letters. Returns null if one is unknown. Those of events that gache lacks are accepted.</summary>
    public static KeyspaceEvents? Parse(string letters)
    {
        letters = letters.Replace("A", Classes, StringComparison.Ordinal);
        if (!letters.All(AllLetters.Contains)) return null;
        return new(string.Concat(AllLetters.Where(letters.Contains)).Replace(Classes, "A", StringComparison.Ordinal));
    }

    /// <summary>Returns true if notifications can reach a topic.</summary>
    public static bool MayReach(byte[] topic)
    {
        ReadOnlySpan<byte> name = Topics.NameOf(topic), first = "__key"u8;
        if (Topics.KindOf(topic) != TopicKind.Pattern) return Topics.KindOf(topic) == TopicKind.Channel && name.StartsWith(first);
        byte[] beginning = Gache.Commands.Glob.BeginningOf(name);
        return beginning.AsSpan().StartsWith(first) || first.StartsWith(beginning);
    }

    /// <summary>Returns the notifications of a change. Every new string is a <c>set</c>, because the history knows no commands.</summary>
    public List<ChannelMessage> Of(KeyChangeKind kind, ReadOnlySpan<byte> storedKey)
    {
        (char letter, string name) = kind switch
        {
            KeyChangeKind.Put => ('$', "set"),
            KeyChangeKind.Delete => ('g', "del"),
            _ => ('x', "expired"),
        };
        int database = Databases.Of(storedKey);
        if (database == Databases.None || !Letters.AsSpan().ContainsAny('A', letter)) return [];
        byte[] key = Databases.NameOf(storedKey).ToArray(), happened = Encoding.ASCII.GetBytes(name);
        List<ChannelMessage> messages = [];
        if (Has('K')) messages.Add(Message("keyspace", key, happened));
        if (Has('E')) messages.Add(Message("keyevent", happened, key));
        return messages;

        ChannelMessage Message(string space, byte[] end, byte[] payload) =>
            new(Topics.Of(TopicKind.Channel, [.. Encoding.ASCII.GetBytes($"__{space}@{database}__:"), .. end]), payload, key);
    }

    private bool Has(char letter) => Letters.Contains(letter, StringComparison.Ordinal);
}
