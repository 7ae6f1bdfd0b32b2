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
/// <remarks>
/// For the topic of an application, that byte has its top bit set, and the application's id follows in three bytes.
/// </remarks>
public static class Topics
{
    /// <summary>The longest name of a channel or a pattern, in bytes.</summary>
    public const int MaxNameBytes = StoreLimits.MaxTopicBytes - 1;

    private const byte ApplicationBit = 0x80;
    private const int IdBytes = 3;
    private const int BytesOfIndexedPattern = 384;
    private const int KeptCapacity = 16;

    /// <summary>Returns the error for a name that is too long; else null. The id of an application counts.</summary>
    public static RespError? ErrorOfName(ReadOnlySpan<byte> name, Scope scope) =>
        MaxNameBytes - (scope.IsApplication ? IdBytes : 0) is var most && name.Length > most
            ? new(ErrorKind.NameLength, $"ERR a channel has at most {most} bytes")
            : null;

    /// <summary>Returns the topic of a name.</summary>
    /// <param name="kind">The kind.</param>
    /// <param name="name">The channel or the pattern.</param>
    /// <param name="scope">Its owner.</param>
    public static byte[] Of(TopicKind kind, ReadOnlySpan<byte> name, Scope scope) => scope is { IsApplication: true, Application: var id }
        ? [(byte)((byte)kind | ApplicationBit), (byte)(id >> 16), (byte)(id >> 8), (byte)id, .. name]
        : [(byte)kind, .. name];

    /// <summary>Returns true if some bytes from another node are a topic.</summary>
    public static bool IsValid(ReadOnlySpan<byte> topic) => topic.Length is > 0 and <= StoreLimits.MaxTopicBytes
        && Enum.IsDefined(KindOf(topic)) && (topic[0] < ApplicationBit || topic.Length > IdBytes);

    /// <summary>Returns the owner of a topic.</summary>
    public static Scope ScopeOf(ReadOnlySpan<byte> topic) =>
        topic[0] < ApplicationBit ? Scope.Ordinary : Scope.Of((topic[1] << 16) | (topic[2] << 8) | topic[3]);

    /// <summary>Returns the kind of a topic.</summary>
    public static TopicKind KindOf(ReadOnlySpan<byte> topic) => (TopicKind)(topic[0] & ~ApplicationBit);

    /// <summary>Returns the name of a topic.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> topic) => topic[(topic[0] < ApplicationBit ? 1 : 1 + IdBytes)..];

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
