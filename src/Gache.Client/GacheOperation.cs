namespace Gache.Client;

/// <summary>What an operation does.</summary>
public enum GacheOperationKind
{
    /// <summary>Reads a key.</summary>
    Get,

    /// <summary>Sets a value.</summary>
    Set,

    /// <summary>Removes a key.</summary>
    Delete,

    /// <summary>Adds to a number.</summary>
    Add,

    /// <summary>Renews the time to live.</summary>
    Touch,

    /// <summary>Sets a JSON document.</summary>
    SetDocument,

    /// <summary>Changes a part of a JSON document.</summary>
    PatchDocument,
}

/// <summary>One operation on one key: by itself, in a batch, or in a transaction.</summary>
public sealed class GacheOperation
{
    private GacheOperation(GacheOperationKind kind, GacheBytes key, TimeSpan? ttl, GacheCondition condition)
    {
        if (ttl <= TimeSpan.Zero) throw new ArgumentOutOfRangeException(nameof(ttl), ttl, "A TTL must be above zero.");
        (Kind, Key, Ttl, Condition) = (kind, key, ttl, condition);
    }

    /// <summary>What the operation does.</summary>
    public GacheOperationKind Kind { get; }

    /// <summary>The key: 1 to 2,048 bytes.</summary>
    public GacheBytes Key { get; }

    /// <summary>The time to live, or null.</summary>
    public TimeSpan? Ttl { get; }

    /// <summary>The condition. An operation in a transaction has none; the transaction has comparisons instead.</summary>
    public GacheCondition Condition { get; }

    /// <summary>The value of a set, or the text of a patch.</summary>
    public GacheBytes Value { get; private init; }

    /// <summary>True if a set keeps the time that the key has left.</summary>
    public bool KeepsTtl { get; private init; }

    /// <summary>The amount of an addition.</summary>
    public long Amount { get; private init; }

    /// <summary>The lowest sum that an addition may have, or null.</summary>
    public long? Min { get; private init; }

    /// <summary>The highest sum that an addition may have, or null.</summary>
    public long? Max { get; private init; }

    /// <summary>True for the operations that only a request of their own can carry.</summary>
    internal bool WritesDocument => Kind is GacheOperationKind.SetDocument or GacheOperationKind.PatchDocument;

    /// <summary>Returns an operation that reads a key.</summary>
    public static GacheOperation Get(GacheBytes key) => new(GacheOperationKind.Get, key, null, default);

    /// <summary>Returns an operation that sets a value. Without <paramref name="ttl"/> the key is permanent afterwards.</summary>
    public static GacheOperation Set(GacheBytes key, GacheBytes value, TimeSpan? ttl = null, GacheCondition condition = default) =>
        new(GacheOperationKind.Set, key, ttl, condition) { Value = value };

    /// <summary>Returns an operation that sets a value and keeps the time that the key has left.</summary>
    public static GacheOperation SetKeepingTtl(GacheBytes key, GacheBytes value, GacheCondition condition = default) =>
        new(GacheOperationKind.Set, key, null, condition) { Value = value, KeepsTtl = true };

    /// <summary>Returns an operation that sets a JSON document. Without <paramref name="ttl"/> the key is permanent afterwards.</summary>
    /// <remarks>
    /// Only <see cref="IGacheClient.ExecuteAsync"/> takes it, and never repeats it after an unknown outcome. The result's revision is 0 if
    /// the key has changed again meanwhile.
    /// </remarks>
    public static GacheOperation SetDocument(GacheBytes key, GacheBytes json, TimeSpan? ttl = null, GacheCondition condition = default) =>
        new(GacheOperationKind.SetDocument, key, ttl, condition) { Value = json };

    /// <summary>Returns an operation that merges a patch (RFC 7396) into an existing document, which keeps its TTL.</summary>
    /// <inheritdoc cref="SetDocument" path="/remarks"/>
    public static GacheOperation PatchDocument(GacheBytes key, GacheBytes patch, GacheCondition condition = default) =>
        new(GacheOperationKind.PatchDocument, key, null, condition) { Value = patch };

    /// <summary>Returns an operation that removes a key.</summary>
    public static GacheOperation Delete(GacheBytes key, GacheCondition condition = default) =>
        new(GacheOperationKind.Delete, key, null, condition);

    /// <summary>Returns an operation that adds to a number. <paramref name="ttl"/> counts only if it creates the key.</summary>
    public static GacheOperation Add(
        GacheBytes key, long amount, long? min = null, long? max = null, TimeSpan? ttl = null, GacheCondition condition = default) =>
        new(GacheOperationKind.Add, key, ttl, condition) { Amount = amount, Min = min, Max = max };

    /// <summary>Returns an operation that sets the time that a key has left. Its value and its revision stay.</summary>
    public static GacheOperation Touch(GacheBytes key, TimeSpan ttl, GacheCondition condition = default) =>
        new(GacheOperationKind.Touch, key, ttl, condition);
}
