namespace Gache.Store;

/// <summary>The limits that the store's formats depend on. They are checked before a command is proposed, never when it is applied (P5).</summary>
public static class StoreLimits
{
    /// <summary>The longest key over HTTP, and the longest prefix, in bytes. A key has at least one.</summary>
    public const int MaxKeyBytes = 2_048;

    /// <summary>The longest name of a key for Redis clients, in bytes.</summary>
    /// <remarks>Formats hold a length in two bytes.</remarks>
    public const int MaxLongNameBytes = 65_000;

    /// <summary>The same with the longest prefix of a database, which an application in one slot has.</summary>
    public const int MaxLongKeyBytes = MaxLongNameBytes + 13;

    /// <summary>The longest key or prefix over HTTP, with the prefix of an application.</summary>
    public const int MaxPrefixedKeyBytes = MaxKeyBytes + MaxLongKeyBytes - MaxLongNameBytes;

    /// <summary>The longest topic of a message, in bytes: its kind, and a channel of 2,000 bytes.</summary>
    public const int MaxTopicBytes = 2_001;

    /// <summary>The largest value, in bytes; <c>--max-value</c> may only lower it.</summary>
    /// <remarks>A call between nodes holds 15 MiB.</remarks>
    public const int MaxValueBytes = 14 * 1024 * 1024;

    /// <summary>The largest packed hash or list, in bytes.</summary>
    public const int MaxPackedBytes = 8 * 1024 * 1024;

    /// <summary>A value with more bytes is handled alone: it begins a page or an answer, and a command asks for its memory.</summary>
    public const int HugeValueBytes = 8 * 1024 * 1024;

    /// <summary>A <c>--max-value</c> of at least this many bytes lets a string grow to <see cref="MaxStringBytes"/>.</summary>
    public const int ValueBytesForLongStrings = 8 * 1024 * 1024;

    /// <summary>The largest value of a record, in bytes. An item has some bytes of its type beside the client's value.</summary>
    internal const int MaxStoredBytes = MaxValueBytes + (16 * 1024);

    /// <summary>The longest string that has items, in bytes, as in Redis.</summary>
    public const int MaxStringBytes = 512 * 1024 * 1024;
}
