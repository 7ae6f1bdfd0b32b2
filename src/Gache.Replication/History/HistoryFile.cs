using System.Collections.Concurrent;
using Gache.Log.Files;

namespace Gache.Replication.History;

/// <summary>Holds the older part of a history in a row of files without names. No start reads them.</summary>
/// <remarks>
/// Nothing depends on the files. Chunks that cannot be written stay in memory. A chunk that reads back differently
/// counts as trimmed. DESIGN.md says why there are several files.
/// </remarks>
/// <param name="create">Creates a file.</param>
/// <param name="background">Writes the files, one chunk after the other.</param>
/// <param name="bytes">The most bytes that the history holds.</param>
/// <param name="failed">Called once, on the background thread, when a file has failed. Nothing is stored after that.</param>
internal sealed class HistoryFile(Func<IFile> create, IBackground background, long bytes, Action<FileFailedException> failed) : IDisposable
{
    private const int PartCount = 8;
    private const long SyncEveryBytes = 1 << 20;

    private readonly ConcurrentDictionary<long, Part> parts = new(); // by number; a chunk lies whole in the part where it starts
    private readonly long partBytes = Math.Max(1, bytes / PartCount);
    private volatile bool isOver;
    private long length;
    private int queued;

    /// <summary>True if more may be stored.</summary>
    public bool IsUsable => !isOver;

    /// <summary>True if no chunk waits for the background thread.</summary>
    public bool IsIdle => Volatile.Read(ref queued) == 0;

    /// <summary>The current length of all files in bytes, approximately.</summary>
    public long Length => Interlocked.Read(ref length);

    /// <summary>Writes a chunk that is complete, and frees its memory.</summary>
    /// <param name="chunk">The chunk.</param>
    /// <param name="syncs">True to sync after each MiB. The system would write the whole file at once, and the log would wait.</param>
    public void Store(HistoryChunk chunk, bool syncs)
    {
        Interlocked.Increment(ref queued);
        background.Run(() => Write(chunk, syncs));
    }

    /// <summary>Reads the chunk that starts at a place of the history. If that chunk is gone, the bytes may be another one's.</summary>
    /// <returns>False if it cannot be read.</returns>
    public bool TryRead(long start, Span<byte> into)
    {
        (long number, long offset) = Math.DivRem(start, partBytes);
        try
        {
            return parts.TryGetValue(number, out Part? part) && part.File.Read(offset, into) == into.Length;
        }
        catch (Exception e) when (e is FileFailedException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Gives the space back to the disk. Nothing that is stored may still be part of the history.</summary>
    public void Close() => background.Run(() => CloseParts(static _ => true));

    /// <summary>Closes the files for good.</summary>
    public void Dispose()
    {
        isOver = true;
        CloseParts(static _ => true);
    }

    private void Write(HistoryChunk chunk, bool syncs)
    {
        Interlocked.Decrement(ref queued);
        if (isOver || !chunk.TryLease(out HistoryLease lease)) return;
        try
        {
            CloseParts(static part => part.LastChunk.IsGone);
            (long number, long offset) = Math.DivRem(chunk.Start, partBytes);
            if (!parts.TryGetValue(number, out Part? part)) parts[number] = part = new Part(create(), chunk, Bytes: 0);
            part.File.Write(offset, lease.Bytes);
            parts[number] = part with { LastChunk = chunk, Bytes = part.Bytes + lease.Bytes.Length };
            Interlocked.Add(ref length, lease.Bytes.Length);
            chunk.Stored(lease.Bytes);
            if (syncs && (offset + lease.Bytes.Length) / SyncEveryBytes > offset / SyncEveryBytes) part.File.Sync();
        }
        catch (FileFailedException e)
        {
            isOver = true;
            failed(e);
        }
        finally
        {
            lease.Dispose();
        }
    }

    private void CloseParts(Func<Part, bool> isUnneeded)
    {
        foreach ((long number, Part part) in parts)
        {
            if (!isUnneeded(part) || !parts.TryRemove(number, out _)) continue;
            part.File.Dispose();
            Interlocked.Add(ref length, -part.Bytes);
        }
    }

    private sealed record Part(IFile File, HistoryChunk LastChunk, long Bytes);
}
