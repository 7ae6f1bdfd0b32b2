using Gache.Search.Collections;
using Gache.Search.Indexing;
using Gache.Search.Parsing;

namespace Gache.Search.Matching;

/// <summary>
/// The distances from one query vector to all slots of an index, or to some sorted slots. Another thread may compute them.
/// That thread can read a vector while it is overwritten. Such a slot has a later version, so its distance is never used.
/// </summary>
internal sealed class DistanceCache(VectorClause clause, VectorIndex vectors, List<int>? slots)
{
    /// <summary>About 0.2 ms of reading memory.</summary>
    public const int SliceBytes = 1536 * 1024;

    /// <summary>Chunks stay out of the large object heap, whose growth would start full collections.</summary>
    private const int ChunkLength = 4096;

    private readonly Cells view = vectors.ShareVectors();
    private readonly long version = vectors.Version;
    private readonly int count = slots?.Count ?? vectors.Count;
    private readonly double[][] chunks = new double[(vectors.Count / ChunkLength) + 1][];
    private volatile int done;

    public VectorClause Clause => clause;

    public bool IsDone => done == count;

    public bool HasAllSlots => slots is null && IsDone;

    /// <summary>Returns the work for one distance, in bytes. A short vector costs mostly its call.</summary>
    public static int CostOf(VectorClause clause) => clause.Field.Space!.StoredBytes + 128;

    public void RunSlice()
    {
        int end = Math.Min(count, done + (SliceBytes / CostOf(clause)));
        for (int at = done; at < end; at++)
        {
            if (at % ChunkLength == 0) chunks[at / ChunkLength] = new double[ChunkLength];
            chunks[at / ChunkLength][at % ChunkLength] = clause.DistanceTo(view[slots?[at] ?? at]);
        }

        done = end;
    }

    /// <summary>Returns a distance if the slot is unchanged. Only the thread that owns the index may call it.</summary>
    public bool TryGet(int slot, out double distance)
    {
        uint at = (uint)(slots?.BinarySearch(slot) ?? slot);
        bool isKnown = at < done && (vectors.Version == version || vectors.StampAt(slot).Version <= version);
        distance = isKnown ? chunks[at / ChunkLength][at % ChunkLength] : 0;
        return isKnown;
    }
}
