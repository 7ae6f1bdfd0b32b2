namespace Gache.Client;

/// <summary>The result of one operation.</summary>
public sealed class GacheResult
{
    /// <summary>True if the operation was done.</summary>
    public bool Succeeded => Error is null;

    /// <summary>
    /// Why the operation was not done, or null. A single call returns only three codes here, and throws all others:
    /// <c>precondition-failed</c>, <c>key-not-found</c> and <c>out-of-range</c>.
    /// </summary>
    public GacheException? Error { get; init; }

    /// <summary>The key's revision afterwards; after a failed condition, its present one. 0 if there is no such key.</summary>
    public ulong Revision { get; init; }

    /// <summary>True if a set has created the key.</summary>
    public bool IsNew { get; init; }

    /// <summary>The sum after an addition.</summary>
    public long Sum { get; init; }

    /// <summary>What a get has read; null if there is no such key, and for other operations.</summary>
    public GacheEntry? Entry { get; init; }
}
