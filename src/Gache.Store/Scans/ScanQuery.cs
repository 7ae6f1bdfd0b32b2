using Gache.Store.Items;
using Gache.Store.Slots;

namespace Gache.Store.Scans;

/// <summary>A request for the next keys of a shard: slot by slot, and in byte order within a slot.</summary>
/// <param name="Prefix">The prefix of the keys, or empty for all keys.</param>
/// <param name="From">The position to continue from.</param>
/// <param name="LastSlot">The last slot to read.</param>
/// <param name="MaxKeys">The maximum number of keys.</param>
/// <param name="MaxBytes">The page ends when its keys and values reach this many bytes. It has at least one key, if there is one.</param>
/// <param name="WithValues">True to read the values too.</param>
/// <param name="PassesForeign">
/// True to skip slots that this shard does not serve and to list them in <see cref="ScanPage.Passed"/>. If false, the page ends at the first such slot.
/// </param>
public sealed record ScanQuery(ReadOnlyMemory<byte> Prefix, ScanPosition From, int LastSlot, int MaxKeys, int MaxBytes, bool WithValues, bool PassesForeign = false)
{
    /// <summary>Slots that count as not served, although the shard's log says that they are: the shard was started from old data. Null if there are none.</summary>
    public SlotSet? Without { get; init; }

    /// <summary>With values: a large hash or list comes in its packed form, if that has at most this many bytes.</summary>
    public int MaxPackedBytes { get; init; }

    /// <summary>True to tell <see cref="ScannedKey.ExpiresInMilliseconds"/>.</summary>
    public bool WithExpiry { get; init; }

    /// <summary>Keys without this part may be left out, but count against the limits. It is a hint: no other node gets it.</summary>
    public KeyPart Part { get; init; }

    /// <summary>Unless this is 0, a page that would begin with its first slot begins at a random place in it.</summary>
    public uint Seed { get; init; }

    /// <summary>The maximum number of keys in a page.</summary>
    public const int MaxKeysOfPage = 1_000;

    /// <summary>A page ends when it has this many bytes.</summary>
    public const int MaxBytesOfPage = 1024 * 1024;

    /// <summary>A page ends after this many slots with matching keys.</summary>
    public const int MaxSlotsOfPage = 1_024;

    /// <summary>A page ends after it has searched this many blocks: 1 to 5 ms. That covers all slots if each has few keys.</summary>
    public const int MaxBlocksOfPage = 18_000;

    /// <summary>A page ends after it has skipped this many expired keys that are not deleted yet.</summary>
    public const int MaxPassedKeys = 2_048;
}

/// <summary>Bytes that a key must have. All keys have the default.</summary>
/// <param name="Bytes">The bytes.</param>
/// <param name="IsEnd">True if the key must end with them.</param>
public readonly record struct KeyPart(ReadOnlyMemory<byte> Bytes, bool IsEnd)
{
    /// <summary>Returns true if a key has the part.</summary>
    public bool IsIn(ReadOnlySpan<byte> key) => Bytes.IsEmpty || (IsEnd ? key.EndsWith(Bytes.Span) : key.IndexOf(Bytes.Span) >= 0);
}

/// <summary>A key that a scan found.</summary>
/// <param name="Key">The key.</param>
/// <param name="Revision">The key's revision.</param>
/// <param name="Value">The key's value, or null if values were not requested or a collection is not packed.</param>
public readonly record struct ScannedKey(ReadOnlyMemory<byte> Key, ulong Revision, ReadOnlyMemory<byte>? Value)
{
    // A nullable field would take eight more bytes. A full page would then be a large object, which only a full collection frees.
    private readonly ulong expiresInPlusOne;

    /// <summary>The size of the key's collection, packed or not; null for a string.</summary>
    public CollectionSize? Collection { get; init; }

    /// <summary>The time that the key has left. Null if it does not expire, or if the query did not ask.</summary>
    public ulong? ExpiresInMilliseconds
    {
        get => expiresInPlusOne == 0 ? null : expiresInPlusOne - 1;
        init => expiresInPlusOne = value + 1 ?? 0;
    }

    /// <summary>The length of the key and its value, in bytes.</summary>
    public int Bytes => Key.Length + (Value?.Length ?? 0);
}

/// <summary>A page of a scan: keys of a shard, as they were at one index.</summary>
/// <param name="Keys">The keys, in the order of the scan.</param>
/// <param name="End">The reason why the page ended.</param>
/// <param name="Next">The position to continue from.</param>
public sealed record ScanPage(IReadOnlyList<ScannedKey> Keys, ScanEnd End, ScanPosition Next)
{
    /// <summary>The slots before <see cref="Next"/> that the shard does not serve and that this page skipped, or null if the query did not allow that.</summary>
    public SlotSet? Passed { get; init; }
}
