using Gache.Log.Files;
using Gache.Store.Overflow;
using Gache.Store.Snapshots;

namespace Gache.Replication.Overflow;

/// <summary>Reads cold values from a snapshot. Their offsets count only the bytes of chunks, so a value continues across chunks.</summary>
/// <remarks>One thread adds the chunks. No value is read before it has finished.</remarks>
internal sealed class SnapshotValues : ValueFile
{
    private readonly List<long> chunkOffsets = [];
    private volatile IFile? file;

    /// <inheritdoc/>
    public override string Path => file!.Path;

    /// <inheritdoc/>
    public override bool IsComplete => file is not null;

    /// <summary>Notes where the store's next chunk begins in the file.</summary>
    public void AddChunk(long offset) => chunkOffsets.Add(offset);

    /// <summary>Takes over an open handle of the durable snapshot.</summary>
    public void Complete(IFile durable) => file = durable;

    /// <inheritdoc/>
    public override bool TryRead(long offset, Span<byte> into)
    {
        while (!into.IsEmpty)
        {
            (long chunk, long position) = Math.DivRem(offset, SnapshotCapture.RecordBytesOfChunk);
            int count = (int)Math.Min(into.Length, SnapshotCapture.RecordBytesOfChunk - position);
            long start = chunkOffsets[(int)chunk] + (SnapshotCapture.ChunkBytes - SnapshotCapture.RecordBytesOfChunk) + position;
            if (file!.Read(start, into[..count]) < count) return false;
            offset += count;
            into = into[count..];
        }

        return true;
    }

    /// <inheritdoc/>
    protected override void Close() => file?.Dispose();
}
