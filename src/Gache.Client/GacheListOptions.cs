namespace Gache.Client;

/// <summary>The options of a listing.</summary>
public sealed class GacheListOptions
{
    /// <summary>True if entries have their values.</summary>
    public bool WithValues { get; init; }

    /// <summary>True if entries have <see cref="GacheEntry.ExpiresIn"/>.</summary>
    public bool WithTtl { get; init; }

    /// <summary>True for the byte order of the keys over all shards. Otherwise the keys come slot by slot.</summary>
    public bool IsSorted { get; init; }

    /// <summary>The most keys of one request: 1 to 1,000.</summary>
    public int PageSize { get; init; } = 1_000;
}

/// <summary>A page of a listing. It may be short or empty although more pages follow.</summary>
public sealed class GachePage
{
    /// <summary>The keys.</summary>
    public IReadOnlyList<GacheEntry> Entries { get; init; } = [];

    /// <summary>Where the next page begins; null after the last page.</summary>
    public string? Cursor { get; init; }

    /// <summary>
    /// On the first page, a <see cref="GacheWatchOptions.From"/> that misses no change since the listing began. It is null if a shard
    /// was slow to answer.
    /// </summary>
    public string? WatchFrom { get; init; }
}
