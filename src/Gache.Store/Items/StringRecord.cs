namespace Gache.Store.Items;

/// <summary>The value of a key whose string begins like a <see cref="PackedValue"/>, from feature level 11 on.</summary>
/// <remarks>
/// Format (P5): <see cref="Type"/>, then the string. As an ordinary value, such a string could be taken for a hash or a list.
/// The record is a compact head, as that of a document is. So snapshots, moves and backups keep its type without any code for it.
/// </remarks>
internal static class StringRecord
{
    /// <summary>The first byte.</summary>
    public const byte Type = (byte)ValueKind.String | CompactFormat.Flag;

    /// <summary>The bytes before the string.</summary>
    public const int HeadBytes = DocumentRecord.HeadBytes;

    /// <summary>Returns true if the value of a head has this format.</summary>
    public static bool Is(ReadOnlySpan<byte> head) => head is [Type, _, ..];

    /// <summary>Returns the string, given the value of a head; empty if that has another format.</summary>
    public static ReadOnlySpan<byte> BytesOf(ReadOnlySpan<byte> head) => Is(head) ? head[HeadBytes..] : default;
}
