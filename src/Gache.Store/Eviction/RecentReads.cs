using Gache.Primitives;

namespace Gache.Store.Eviction;

/// <summary>Remembers at which revision of the shard the keys of a cache were last read. It is not replicated state.</summary>
/// <remarks>A hash of the key chooses one place in a fixed table, and a later read takes that place. Owned by the store's owner.</remarks>
/// <param name="mayBeEvicted">Returns true for the stored keys that may be evicted.</param>
/// <param name="maxStoreBytes">The limit of the store's memory. The table takes less than a hundredth of it.</param>
public sealed class RecentReads(Func<ReadOnlySpan<byte>, bool> mayBeEvicted, long maxStoreBytes)
{
    /// <summary>The most hashes that <see cref="TakeUnreported"/> returns.</summary>
    public const int MaxUnreported = 16_384;

    private readonly (uint Hash, uint Revision)[] places = new (uint, uint)[Math.Clamp(maxStoreBytes / 1_024, 1 << 12, 1 << 22)];
    private readonly HashSet<uint> unreported = [];

    /// <summary>True at a follower, which must report its reads to the leader.</summary>
    public bool Reports { get; set; }

    /// <summary>Records a read that another member has reported.</summary>
    public void Note(uint hash, ulong revision) => places[hash % places.Length] = (hash, (uint)revision);

    /// <summary>Returns the hashes of the keys that were read here since the last call.</summary>
    public uint[] TakeUnreported()
    {
        uint[] hashes = [.. unreported];
        unreported.Clear();
        return hashes;
    }

    /// <summary>Records a read of any key.</summary>
    internal void Note(ReadOnlySpan<byte> key, ulong revision)
    {
        if (!mayBeEvicted(key)) return;
        uint hash = Crc32C.Compute(key);
        Note(hash, revision);
        if (Reports && unreported.Count < MaxUnreported) unreported.Add(hash);
    }

    /// <summary>Returns the revision at the last read of a key, given the present one; 0 if it is not known.</summary>
    internal ulong LastReadOf(ReadOnlySpan<byte> key, ulong present)
    {
        uint hash = Crc32C.Compute(key);
        (uint known, uint revision) = places[hash % places.Length];
        return known == hash ? present - Math.Min(present, (uint)present - revision) : 0;
    }
}
