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
    public static int Of(ReadOnlySpan<byte> key)
    {
        int open = key.IndexOf((byte)'{');
        if (open >= 0)
        {
            // Only the first brace counts: after "{}" the whole key is used, even if a later tag is not empty.
            int length = key[(open + 1)..].IndexOf((byte)'}');
            if (length > 0) key = key.Slice(open + 1, length);
        }

        return Crc16.Compute(key) & (Count - 1);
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
