using System.IO.Hashing;
using Gache.Commands.Types;
using Gache.Store;

namespace Gache.Transfer.Model;

/// <summary>A summary of a key that is equal on both sides if the key is, in whatever order and pages its items were read.</summary>
/// <param name="Key">The key.</param>
/// <param name="Count">The number of its items; 0 if the key was deleted while it was read.</param>
/// <param name="Sum">The sum of the hashes of its items.</param>
internal sealed record KeyDigest(SourceKey Key, long Count, UInt128 Sum)
{
    /// <summary>An expiry that was read as a time to live is not exact, and neither are two clocks.</summary>
    public long ExpiryToleranceMilliseconds { get; init; } = 5_000;

    private const int HyperLogLogHeadBytes = 16;

    /// <summary>A field that expires sooner is not compared, because it may be gone when the other side is read.</summary>
    private const long LeastFieldLifeMilliseconds = 60_000;

    /// <summary>The date at which the key or its last field expires, in milliseconds since 1970.</summary>
    public long EndsAt => Math.Min(Key.ExpiresAt ?? long.MaxValue, LastItemEndsAt);

    private long LastItemEndsAt { get; init; } = long.MaxValue;

    /// <summary>True if <see cref="DifferenceTo"/> does not compare <see cref="UnreplicatedSum"/>.</summary>
    public bool IgnoresUnreplicated { get; init; }

    /// <summary>The sum of the hashes of a stream's consumers and counts of deliveries. Redis replicates only some of them.</summary>
    public UInt128 UnreplicatedSum { get; private init; }

    /// <summary>The dates of a hash's fields, added up by one byte of their hashes. A hash of a date would allow no tolerance.</summary>
    private Dictionary<byte, (long Fields, double Sum)>? FieldDates { get; init; }

    /// <summary>Reads the items of a key, and returns its digest.</summary>
    /// <exception cref="BadKeyException">The key cannot be read.</exception>
    public static KeyDigest Of(SourceKey key)
    {
        if (key.Type == ValueKind.String) return OfString(key);
        (long count, UInt128 sum, UInt128 unreplicated, UInt128 lastId, long endsAt) = (0, 0, 0, 0, 0);
        Dictionary<byte, (long Fields, double Sum)>? dates = null;
        foreach (KeyItem item in key.Items)
        {
            count++;
            endsAt = Math.Max(endsAt, item.ExpiresAt ?? long.MaxValue);
            if (item.ExpiresAt is { } date)
            {
                if (date < key.ReadAt + LeastFieldLifeMilliseconds) continue;
                UInt128 hash = HashOf(item, seed: -1);
                (long fields, double total) = (dates ??= []).GetValueOrDefault((byte)hash);
                (sum, dates[(byte)hash]) = (sum + hash, (fields + 1, total + date));
                continue;
            }

            if (item.Kind is KeyItemKind.Entry or KeyItemKind.Counters) lastId = EntryId.Parse(item.Values[0]);
            if (item.Kind == KeyItemKind.Counters) continue;
            UInt128 ofItem = key.Type == ValueKind.Json
                ? DocumentText.HashOf(DocumentText.Of(item))
                : HashOf(item, key.Type == ValueKind.List ? count : (long)item.Kind);
            if (item.Kind == KeyItemKind.Consumer) unreplicated += ofItem;
            else sum += ofItem;
            if (item.Kind == KeyItemKind.Pending) unreplicated += XxHash128.HashToUInt128(item.Values[4], (long)(ulong)ofItem);
        }

        return new KeyDigest(key with { Items = [] }, count, sum + lastId)
        {
            FieldDates = dates, LastItemEndsAt = endsAt, UnreplicatedSum = unreplicated,
        };
    }

    /// <summary>Returns how the target's key differs from this one, or null.</summary>
    public string? DifferenceTo(KeyDigest target) => (Key.ExpiresAt, target.Key.ExpiresAt) switch
    {
        _ when Key.Type != target.Key.Type =>
            $"the key is a {DataType.Of(Key.Type).Name} in the source, and a {DataType.Of(target.Key.Type).Name} in the target",
        _ when Sum != target.Sum && Count != target.Count => $"the key has {Count} items in the source, and {target.Count} in the target",
        _ when Sum != target.Sum && (FieldDates ?? target.FieldDates) is not null => "the content or the expiry of a field differs",
        _ when Sum != target.Sum => "the content differs",
        _ when !IgnoresUnreplicated && UnreplicatedSum != target.UnreplicatedSum =>
            "the stream's consumers or their delivery counts differ",
        _ when !Key.IsExpiryAssumed && !HasFieldDatesOf(target) => "the expiry of a field differs",
        (null, not null) => "the key has an expiry in the target, but not in the source",
        (not null, null) => "the key has an expiry in the source, but not in the target",
        ({ } own, { } other) when !Key.IsExpiryAssumed && Math.Abs(own - other) > ExpiryToleranceMilliseconds =>
            $"the expiry differs by {Math.Abs(own - other) / 1000} s",
        _ => null,
    };

    private bool HasFieldDatesOf(KeyDigest target) => FieldDates is null || FieldDates.All(own =>
        Math.Abs(own.Value.Sum - (target.FieldDates?.GetValueOrDefault(own.Key).Sum ?? 0)) / own.Value.Fields
        <= ExpiryToleranceMilliseconds);

    /// <summary>The pieces of a string count as one item.</summary>
    private static KeyDigest OfString(SourceKey key)
    {
        var hash = new XxHash128();
        long count = 0;
        foreach (KeyItem piece in key.Items)
        {
            ReadOnlySpan<byte> bytes = piece.Values[0];
            if (count == 0 && bytes.Length >= HyperLogLogHeadBytes && bytes.StartsWith("HYLL"u8))
            {
                // The second half of its head is a cached count, which even PFCOUNT changes.
                hash.Append(bytes[..(HyperLogLogHeadBytes / 2)]);
                bytes = bytes[HyperLogLogHeadBytes..];
            }

            hash.Append(bytes);
            count = 1;
        }

        return new KeyDigest(key with { Items = [] }, count, count == 0 ? 0 : hash.GetCurrentHashAsUInt128());
    }

    private static UInt128 HashOf(KeyItem item, long seed)
    {
        UInt128 hash = (ulong)seed;
        for (int i = 0; i < item.Values.Length; i++)
        {
            // Servers estimate a group's count of read entries, and a delivery's date may come from an idle time.
            // The count of deliveries has a sum of its own.
            if ((item.Kind, i) is (KeyItemKind.Group, 2) or (KeyItemKind.Pending, 3 or 4)) continue;
            hash = XxHash128.HashToUInt128(item.Values[i], (long)(ulong)hash);
        }

        return hash;
    }
}
