namespace Gache.Store.Items;

/// <summary>The value of a key that holds a JSON document, from feature level 8 on. The store never reads the text.</summary>
/// <remarks>
/// Format (P5): <see cref="Type"/>, then the canonical text. The record is a head, which no client can forge. It counts as a compact one,
/// because it has no other records. So snapshots, moves, backups, expiry and eviction need no code for it.
/// </remarks>
internal static class DocumentRecord
{
    /// <summary>The first byte.</summary>
    public const byte Type = (byte)ValueKind.Json | CompactFormat.Flag;

    /// <summary>The bytes before the text.</summary>
    public const int HeadBytes = 1;

    /// <summary>Returns true if the value of a head is a document.</summary>
    public static bool Is(ReadOnlySpan<byte> head) => head is [Type, _, ..];

    /// <summary>Returns the text, given the value of a head; empty if that is no document.</summary>
    public static ReadOnlySpan<byte> TextOf(ReadOnlySpan<byte> head) => Is(head) ? head[HeadBytes..] : default;
}
