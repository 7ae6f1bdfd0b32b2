namespace Gache.Store.Slots;

/// <summary>The slots: the parts of the key space. The rule is that of Redis Cluster, so that habits and tools of its users work here too.</summary>
#if GACHE_CLIENT
internal
#else
public
#endif
static class Slot
{
    /// <summary>The number of slots, with or without a cluster.</summary>
    public const int Count = 16_384;

    /// <summary>Returns the slot of a key: CRC-16/XMODEM mod 16,384 of the first <c>{tag}</c>, or of the whole key if it has no tag or an empty one.</summary>
    public static int Of(ReadOnlySpan<byte> key) => Of(key, seed: 0);

    /// <summary>Returns a number that stands for a prefix without a brace. Clients get it in place of a hidden prefix.</summary>
    public static int SeedOf(ReadOnlySpan<byte> prefix) => Crc16.Compute(prefix);

    /// <summary>Returns the slot of a key behind the prefix whose <see cref="SeedOf"/> is given.</summary>
    public static int Of(ReadOnlySpan<byte> key, int seed)
    {
        int open = key.IndexOf((byte)'{');
        if (open >= 0)
        {
            // Only the first brace counts: after "{}" the whole key is used, even if a later tag is not empty.
            int length = key[(open + 1)..].IndexOf((byte)'}');
            if (length > 0) return Crc16.Compute(key.Slice(open + 1, length)) & (Count - 1);
        }

        return Crc16.Compute(key, seed) & (Count - 1);
    }

    /// <summary>
    /// Returns the slot of all keys with this prefix. They have one slot only if the prefix contains a complete, non-empty <c>{tag}</c>; otherwise the result is null.
    /// </summary>
    public static int? OfPrefix(ReadOnlySpan<byte> prefix)
    {
        int open = prefix.IndexOf((byte)'{');
        return open >= 0 && prefix[(open + 1)..].IndexOf((byte)'}') > 0 ? Of(prefix) : null;
    }
}
