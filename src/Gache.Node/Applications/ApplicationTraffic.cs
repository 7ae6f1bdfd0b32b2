using Gache.Primitives;

namespace Gache.Node.Applications;

/// <summary>The figures by which a team judges its cache. Each node counts from its start.</summary>
/// <param name="Hits">The keys that its Redis commands have found.</param>
/// <param name="Misses">The keys that they have not found.</param>
/// <param name="EvictedKeys">Its evicted keys. Only a leader counts them.</param>
/// <param name="ExpiredKeys">Its expired keys. Each member of a shard counts them.</param>
/// <param name="BytesIn">The bytes that its Redis clients have sent.</param>
/// <param name="BytesOut">The bytes that they were sent.</param>
internal readonly record struct ApplicationTraffic(long Hits, long Misses, long EvictedKeys, long ExpiredKeys, long BytesIn, long BytesOut)
{
    /// <summary>Reads what <see cref="WriteTo"/> wrote.</summary>
    public static ApplicationTraffic Read(ref ByteReader reader)
    {
        Span<long> all = stackalloc long[6];
        foreach (ref long one in all) one = (long)reader.ReadUInt64();
        return new(all[0], all[1], all[2], all[3], all[4], all[5]);
    }

    /// <summary>Adds up the figures of nodes. The expired keys of a shard are those of the member that has counted the most.</summary>
    public static ApplicationTraffic Sum(IReadOnlyCollection<(UInt128 Shard, ApplicationTraffic Figures)> nodes) => new(
        nodes.Sum(static one => one.Figures.Hits), nodes.Sum(static one => one.Figures.Misses),
        nodes.Sum(static one => one.Figures.EvictedKeys),
        nodes.GroupBy(static one => one.Shard).Sum(static members => members.Max(static one => one.Figures.ExpiredKeys)),
        nodes.Sum(static one => one.Figures.BytesIn), nodes.Sum(static one => one.Figures.BytesOut));

    /// <summary>Encodes the figures for another node.</summary>
    public void WriteTo(ByteWriter writer)
    {
        foreach (long one in (ReadOnlySpan<long>)[Hits, Misses, EvictedKeys, ExpiredKeys, BytesIn, BytesOut])
            writer.WriteUInt64((ulong)one);
    }
}
