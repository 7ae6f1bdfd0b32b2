using Gache.Store;

namespace Gache.Commands.Channels;

/// <summary>The kinds of things to which a client subscribes. The values are in the log and in calls between nodes.</summary>
public enum TopicKind : byte
{
    /// <summary>Not a topic.</summary>
    None = 0,

    /// <summary>A channel.</summary>
    Channel = (byte)'c',

    /// <summary>A pattern of channels.</summary>
    Pattern = (byte)'p',

    /// <summary>A shard channel. It is apart from the channel of the same name, and no pattern matches it.</summary>
    Shard = (byte)'s',
}

/// <summary>Makes and reads topics. A topic is a channel or a pattern, after one byte for its <see cref="TopicKind"/>.</summary>
public static class Topics
{
    /// <summary>The longest name of a channel or a pattern, in bytes.</summary>
    public const int MaxNameBytes = StoreLimits.MaxTopicBytes - 1;

    private const int BytesOfIndexedPattern = 384;
    private const int KeptCapacity = 16;

    /// <summary>The error for a longer name.</summary>
    public static readonly RespError TooLong = new(ErrorKind.NameLength, $"ERR a channel has at most {MaxNameBytes} bytes");

    /// <summary>Returns the topic of a name.</summary>
    public static byte[] Of(TopicKind kind, ReadOnlySpan<byte> name) => [(byte)kind, .. name];

    /// <summary>Returns the kind of a topic.</summary>
    public static TopicKind KindOf(ReadOnlySpan<byte> topic) => (TopicKind)topic[0];

    /// <summary>Returns the name of a topic.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> topic) => topic[1..];

    /// <summary>Returns the memory that a topic takes in a <see cref="PatternIndex{T}"/>, in bytes; 0 for a channel.</summary>
    public static int IndexBytesOf(ReadOnlySpan<byte> topic) =>
        KindOf(topic) == TopicKind.Pattern ? BytesOfIndexedPattern + topic.Length : 0;

    /// <summary>Removes a topic, and shrinks a mostly empty table, because no budget counts its free places (P10).</summary>
    /// <returns>False if the topic was missing.</returns>
    public static bool RemoveAndShrink<T>(this Dictionary<byte[], T> table, byte[] topic)
    {
        if (!table.Remove(topic)) return false;
        if (table.Capacity > KeptCapacity + (4 * table.Count)) table.TrimExcess(2 * table.Count);
        return true;
    }
}
