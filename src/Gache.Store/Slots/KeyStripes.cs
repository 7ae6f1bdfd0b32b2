using System.IO.Hashing;

namespace Gache.Store.Slots;

/// <summary>Tells the keys of one slot apart in a table of fixed size. One slot may hold all keys of an application.</summary>
/// <remarks>Different keys may share a stripe. A stripe is in no format.</remarks>
public static class KeyStripes
{
    /// <summary>The number of stripes.</summary>
    public const int Count = 16_384;

    /// <summary>Returns the stripe of a key, from its whole name.</summary>
    public static int Of(ReadOnlySpan<byte> key) => (int)(XxHash3.HashToUInt64(key) % Count);
}
