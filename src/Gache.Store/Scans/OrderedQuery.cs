using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>A request for the least keys that a shard has in some slots, in byte order.</summary>
/// <param name="Prefix">The prefix of the keys, or empty for all keys.</param>
/// <param name="After">The key to continue after, or empty to begin.</param>
/// <param name="Slots">The slots. A shard reads those of them that it serves, from the first on, until its work is used up.</param>
/// <param name="MaxKeys">The maximum number of keys: 1 to <see cref="ScanQuery.MaxKeysOfPage"/>.</param>
/// <param name="MaxBytes">The page ends when its keys and values reach this many bytes. It has at least one key, if there is one.</param>
public sealed record OrderedQuery(ReadOnlyMemory<byte> Prefix, ReadOnlyMemory<byte> After, SlotSet Slots, int MaxKeys, int MaxBytes)
{
    /// <summary>The last key of interest, or empty for no such limit.</summary>
    public ReadOnlyMemory<byte> Until { get; init; }

    /// <summary>True to read the values too.</summary>
    public bool WithValues { get; init; }

    /// <summary>True to tell <see cref="ScannedKey.ExpiresInMilliseconds"/>.</summary>
    public bool WithExpiry { get; init; }

    /// <inheritdoc cref="ScanQuery.Without"/>
    public SlotSet? Without { get; init; }

    /// <inheritdoc cref="ScanQuery.MaxPackedBytes"/>
    public int MaxPackedBytes { get; init; }
}

/// <summary>The answer of one shard to an <see cref="OrderedQuery"/>, as of one index.</summary>
/// <param name="Keys">All keys of <paramref name="Slots"/> up to <paramref name="Through"/>, in byte order.</param>
/// <param name="Slots">The slots that were read.</param>
/// <param name="Through">The key at which a limit ended the page, or empty if these slots have no further key of interest.</param>
public sealed record OrderedPage(IReadOnlyList<ScannedKey> Keys, SlotSet Slots, ReadOnlyMemory<byte> Through);
