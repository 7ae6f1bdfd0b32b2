using Gache.Log.Files;
using Gache.Primitives;

namespace Gache.Log.Segments;

/// <summary>An open file of the log. It is closed when it is retired and nobody reads it any more.</summary>
internal sealed class Segment(IFile file, SegmentHead head, long zeroedTo)
{
    private readonly Lock gate = new();
    private long zeroed = zeroedTo;
    private int readers;
    private bool isRetired;

    public IFile File => file;

    public ulong Number => head.Number;

    public int Size => head.SegmentSize;

    public uint RecordSeed { get; } = head.RecordSeed();

    /// <summary>Returns the same segment, read through another open handle of its file.</summary>
    public Segment Through(IFile another) => new(another, head, ZeroedTo);

    /// <summary>The offset up to which the file is zero-filled, or claimed for batches. Further zeros begin here.</summary>
    public long ZeroedTo
    {
        get => Volatile.Read(ref zeroed);
        set => Volatile.Write(ref zeroed, value);
    }

    /// <summary>The size of all records in earlier segments in bytes, counted since the log was opened.</summary>
    public long BytesBefore { get; set; }

    public bool TryBeginReading()
    {
        lock (gate)
        {
            if (isRetired) return false;
            readers++;
            return true;
        }
    }

    public void EndReading()
    {
        lock (gate)
        {
            readers--;
            Invariant.Holds(readers >= 0, "a reader of a segment ended twice");
            if (isRetired && readers == 0) file.Dispose();
        }
    }

    /// <summary>Closes the file now, or when its last reader has finished.</summary>
    public void Retire()
    {
        lock (gate)
        {
            if (isRetired) return;
            isRetired = true;
            if (readers == 0) file.Dispose();
        }
    }
}
