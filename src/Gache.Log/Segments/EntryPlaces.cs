using Gache.Log.Files;

namespace Gache.Log.Segments;

/// <summary>The place of an entry's payload in the log.</summary>
/// <param name="Segment">The number of the segment.</param>
/// <param name="Offset">The offset of the first byte in its file.</param>
public readonly record struct PayloadPlace(ulong Segment, long Offset);

/// <summary>A segment that stays open until this is disposed, also after the log has deleted it.</summary>
public sealed class BorrowedSegment : IDisposable
{
    private readonly Segment segment;

    internal BorrowedSegment(Segment segment) => this.segment = segment;

    /// <summary>The number of the segment.</summary>
    public ulong Number => segment.Number;

    /// <summary>The file. Only read it, and do not dispose it.</summary>
    public IFile File => segment.File;

    /// <inheritdoc/>
    public void Dispose() => segment.EndReading();
}

/// <summary>Remembers the exact place of each large entry until it is applied. Any thread may use it.</summary>
internal sealed class EntryPlaces
{
    /// <summary>No value in a smaller payload can leave memory.</summary>
    public const int LeastPayloadBytes = 2_048;

    private const int KeptPlaces = 4_096;

    private readonly Lock gate = new();
    private readonly List<(ulong Index, uint Segment, int Offset)> places = []; // in the order of the indexes
    private int first; // earlier places are forgotten

    /// <summary>Notes an entry that is written at a position. It replaces the entries from its index on.</summary>
    public void Add(ulong index, LogPosition position)
    {
        lock (gate)
        {
            while (places.Count > first && places[^1].Index >= index) places.RemoveAt(places.Count - 1);
            int offset = (int)position.Offset + RecordFormat.HeadSize + RecordFormat.EntryBodyWithoutPayload;
            places.Add((index, (uint)position.Segment, offset));
        }
    }

    /// <summary>Returns the place of a large entry, and forgets those of earlier ones.</summary>
    public PayloadPlace? Take(ulong index)
    {
        lock (gate)
        {
            while (first < places.Count && places[first].Index < index) first++;
            Shrink();
            return first < places.Count && places[first].Index == index ? new(places[first].Segment, places[first].Offset) : null;
        }
    }

    /// <summary>Forgets the entries in this segment and in earlier ones.</summary>
    public void ForgetUpTo(ulong segment)
    {
        lock (gate)
        {
            while (first < places.Count && places[first].Segment <= segment) first++;
            Shrink();
        }
    }

    private void Shrink()
    {
        if (first < KeptPlaces || first < places.Count / 2) return;
        places.RemoveRange(0, first);
        places.Capacity = places.Count + (2 * KeptPlaces);
        first = 0;
    }
}
