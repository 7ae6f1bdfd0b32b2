namespace Gache.Store.Changes;

/// <summary>Makes and reads the topic of a keyspace notification. The notification is a message, whose content is the stored key.</summary>
/// <remarks>Format: a byte that begins no other topic, the kinds of channels (1 byte), and the name of the event.</remarks>
public static class EventTopic
{
    /// <summary>The longest topic, in bytes.</summary>
    internal const int MaxBytes = 64;

    private const byte Mark = (byte)'e';
    private const int HeadBytes = 2;

    /// <summary>Reads a topic. Returns false if it is that of another message.</summary>
    public static bool TryRead(ReadOnlySpan<byte> topic, out KeyEvents channels, out ReadOnlySpan<byte> name)
    {
        bool isOne = topic is [Mark, _, _, ..];
        channels = isOne ? (KeyEvents)(topic[1] << 8) : KeyEvents.None;
        name = isOne ? topic[HeadBytes..] : default;
        return isOne;
    }

    /// <summary>Writes a topic into a buffer of <see cref="MaxBytes"/>, and returns the used part.</summary>
    internal static Span<byte> Write(KeyEvents events, scoped ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        buffer[0] = Mark;
        buffer[1] = (byte)((int)(events & (KeyEvents.ByKey | KeyEvents.ByEvent)) >> 8);
        name.CopyTo(buffer[HeadBytes..]);
        return buffer[..(HeadBytes + name.Length)];
    }
}
