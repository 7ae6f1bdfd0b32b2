using System.IO.Hashing;

namespace Gache.Commands.Types.HyperLogLogs;

/// <summary>Remembers the counts of values by their hashes. A count follows from the bytes, so no change can make one wrong.</summary>
internal static class RecentCounts
{
    private static readonly Counted?[] Places = new Counted?[1_024];

    /// <summary>Returns the hash under which the count of a value is remembered.</summary>
    public static UInt128 HashOf(HyperLogLogValue value) => XxHash128.HashToUInt128(value.Bytes);

    /// <summary>Returns the count for a hash; null if it is unknown. Any thread may call this.</summary>
    public static long? Find(UInt128 hash) => PlaceOf(hash) is { } known && known.Hash == hash ? known.Count : null;

    /// <summary>Remembers a count in place of another. Any thread may call this.</summary>
    public static void Add(UInt128 hash, long count) => Volatile.Write(ref PlaceOf(hash), new Counted(hash, count));

    private static ref Counted? PlaceOf(UInt128 hash) => ref Places[(uint)hash % Places.Length];

    private sealed record Counted(UInt128 Hash, long Count);
}
