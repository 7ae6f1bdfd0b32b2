namespace Gache.Client;

/// <summary>A key and what is known about it.</summary>
/// <param name="key">The key.</param>
/// <param name="value">The value.</param>
/// <param name="revision">The revision of its last write.</param>
public sealed class GacheEntry(GacheBytes key, GacheBytes value, ulong revision)
{
    /// <summary>The name that Redis has for the type of JSON documents.</summary>
    internal const string DocumentType = "ReJSON-RL";

    /// <summary>The key.</summary>
    public GacheBytes Key { get; } = key;

    /// <summary>The value. It is empty if values were not asked for, if the key is deleted, and for most collections.</summary>
    public GacheBytes Value { get; } = value;

    /// <summary>The revision of the last write. It rises with every change of the key.</summary>
    public ulong Revision { get; } = revision;

    /// <summary>The time that is left; null for a permanent key, and in listings and events that do not have it.</summary>
    public TimeSpan? ExpiresIn { get; init; }

    /// <summary>The type of a collection in a listing or an event: hash, list, set, zset or stream. Null for a plain value.</summary>
    /// <remarks>It is "string" if the value of a large string could not be sent. The item count then is its length in bytes.</remarks>
    public string? CollectionType { get; init; }

    /// <summary>True if the key holds a JSON document. The value is its text, and the collection type is "ReJSON-RL".</summary>
    public bool IsDocument => CollectionType == DocumentType;

    /// <summary>The number of items of that collection, or the bytes of a document.</summary>
    public long ItemCount { get; init; }
}
