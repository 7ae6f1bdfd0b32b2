namespace Gache.Replication.Snapshots;

/// <summary>Tells how far back in the log a given number of bytes reaches, to the nearest sample.</summary>
/// <param name="sampleEvery">A sample is taken at multiples of this index.</param>
internal sealed class KeptEntries(ulong sampleEvery)
{
    private const int MaxSamples = 65_536;

    private readonly Queue<(ulong Index, long Bytes)> samples = new();
    private long bytes;
    private ulong keepFrom;

    public void Add(ulong index, long entryBytes)
    {
        bytes += entryBytes;
        if (index % sampleEvery != 0) return;
        samples.Enqueue((index, bytes));
        if (samples.Count > MaxSamples) keepFrom = samples.Dequeue().Index + 1;
    }

    public void Restart()
    {
        samples.Clear();
        (bytes, keepFrom) = (0, 0);
    }

    /// <summary>Returns the first index to keep, or 0 if all entries must stay. It is never lower than the one before.</summary>
    /// <param name="leastBytes">At least this many bytes of the latest entries stay.</param>
    /// <param name="needed">The entries from this index on stay, too.</param>
    /// <param name="mostBytes">They stay only as far as this many bytes reach back.</param>
    public ulong KeepFrom(long leastBytes, ulong needed, long mostBytes)
    {
        while (samples.TryPeek(out (ulong Index, long Bytes) first))
        {
            if (bytes - first.Bytes < (first.Index < needed ? leastBytes : mostBytes)) break;
            keepFrom = samples.Dequeue().Index + 1;
        }

        return keepFrom;
    }
}
