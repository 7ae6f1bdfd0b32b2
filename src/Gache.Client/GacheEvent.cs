namespace Gache.Client;

/// <summary>What an event of a watch reports.</summary>
public enum GacheEventKind
{
    /// <summary>The first event. The watch reports every change from here on, so now is the time to read the present state.</summary>
    Ready,

    /// <summary>A key was written.</summary>
    Put,

    /// <summary>A key was deleted.</summary>
    Delete,

    /// <summary>A key has expired.</summary>
    Expire,
}

/// <summary>An event of a watch.</summary>
/// <param name="kind">What happened.</param>
/// <param name="entry">The key that changed.</param>
/// <param name="id">The position of the event.</param>
public sealed class GacheEvent(GacheEventKind kind, GacheEntry? entry, string id)
{
    /// <summary>What happened.</summary>
    public GacheEventKind Kind { get; } = kind;

    /// <summary>The key, its new value and the revision of the change; null for <see cref="GacheEventKind.Ready"/>.</summary>
    public GacheEntry? Entry { get; } = entry;

    /// <summary>The position of the event. A later watch continues there with <see cref="GacheWatchOptions.From"/>.</summary>
    public string Id { get; } = id;
}

/// <summary>The options of a watch.</summary>
public sealed class GacheWatchOptions
{
    /// <summary>True to watch exactly one key instead of a prefix.</summary>
    public bool IsSingleKey { get; init; }

    /// <summary>False to leave the values out.</summary>
    public bool WithValues { get; init; } = true;

    /// <summary>A <see cref="GacheEvent.Id"/> or <see cref="GachePage.WatchFrom"/> of the same keys; null starts now.</summary>
    public string? From { get; init; }
}
