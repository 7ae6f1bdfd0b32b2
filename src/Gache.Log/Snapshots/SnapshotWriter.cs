using System.Buffers.Binary;
using Gache.Log.Files;
using Gache.Primitives;

namespace Gache.Log.Snapshots;

/// <summary>Writes a snapshot chunk by chunk. The file gets its name only when all of it is in stable storage.</summary>
public sealed class SnapshotWriter : IDisposable
{
    /// <summary>The maximum size of a chunk in bytes.</summary>
    public const int MaxChunkBytes = SnapshotChunkFormat.MaxBytes;

    // Syncing much data at once delays the log's sync, which waits for the same disk.
    private const long SyncEveryBytes = 1 << 20;
    private const long UrgentSyncEveryBytes = 64 << 20; // another node may use the disk

    private readonly SnapshotFolder? folder; // null for a file of the caller
    private readonly SnapshotFileHead head;
    private readonly ByteWriter buffer = new(MaxChunkBytes + SnapshotChunkFormat.HeadBytes);
    private readonly string temporaryPath;
    private IFile? file;
    private long startedBytes; // the disk has been told to write them
    private long syncedBytes;
    private ulong chunks;

    /// <summary>Starts a snapshot in an empty file that belongs to no folder. <see cref="End"/> completes it.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public SnapshotWriter(IFile file, SnapshotFileHead head)
    {
        ArgumentNullException.ThrowIfNull(file);
        ArgumentNullException.ThrowIfNull(head);
        (this.file, this.head, temporaryPath) = (file, head, file.Path);
        head.EncodeTo(buffer);
        WriteBuffer();
    }

    internal SnapshotWriter(SnapshotFolder folder, SnapshotFileHead head)
    {
        (this.folder, this.head) = (folder, head);
        temporaryPath = folder.NewTemporaryPath(head.Meta, out file);
        head.EncodeTo(buffer);
        try
        {
            WriteBuffer();
        }
        catch (FileFailedException)
        {
            Abandon(); // nobody else knows this file: it would stay open on a disk that is full
            throw;
        }
    }

    /// <summary>The size of the file so far, in bytes.</summary>
    public long Length { get; private set; }

    /// <summary>True if the node does not run yet. The disk then writes while the caller makes the next chunks.</summary>
    public bool IsUrgent { get; set; }

    /// <summary>Writes one chunk. A reader gets the same chunk back.</summary>
    /// <param name="chunk">1 to <see cref="MaxChunkBytes"/> bytes.</param>
    /// <exception cref="FileFailedException">The disk failed or is full. Call <see cref="Abandon"/> then.</exception>
    public void Append(ReadOnlySpan<byte> chunk)
    {
        Invariant.Holds(chunk.Length is > 0 and <= MaxChunkBytes, $"a chunk of {chunk.Length} bytes");
        WriteFramed((uint)chunk.Length, chunk);
        chunks++;
        if (Length - startedBytes < SyncEveryBytes) return;
        startedBytes = Length;
        if (IsUrgent && Length - syncedBytes < UrgentSyncEveryBytes)
        {
            file!.BeginWriteback();
            return;
        }

        file!.Sync();
        syncedBytes = Length;
    }

    /// <summary>Writes bytes of any length as one chunk after the other.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full. Call <see cref="Abandon"/> then.</exception>
    public void AppendAll(ReadOnlySpan<byte> bytes)
    {
        for (; !bytes.IsEmpty; bytes = bytes[Math.Min(bytes.Length, MaxChunkBytes)..]) Append(bytes[..Math.Min(bytes.Length, MaxChunkBytes)]);
    }

    /// <summary>Completes and syncs the file, gives it its name and syncs the folder. From now on the snapshot exists.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full. Call <see cref="Abandon"/> then.</exception>
    public SnapshotFile Finish()
    {
        Invariant.Holds(file is not null && folder is not null, "a snapshot is finished twice, or has no folder");
        WriteTrailer();
        file.Sync();
        file.Dispose();
        file = null;
        return folder.Publish(temporaryPath, head.Meta);
    }

    /// <summary>Completes a snapshot in a file of the caller. The file stays open.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public void End()
    {
        WriteTrailer();
        file = null;
    }

    /// <summary>Gives up: closes and deletes the file.</summary>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public void Abandon()
    {
        if (file is null) return;
        Dispose();
        folder?.DeleteTemporary(temporaryPath);
    }

    /// <summary>Closes the file. An unfinished file stays until <see cref="SnapshotFolder.DeleteLeftovers"/>.</summary>
    public void Dispose()
    {
        file?.Dispose();
        file = null;
    }

    private void WriteTrailer()
    {
        Span<byte> trailer = stackalloc byte[SnapshotChunkFormat.TrailerBytes - SnapshotChunkFormat.HeadBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(trailer, chunks);
        BinaryPrimitives.WriteUInt64LittleEndian(trailer[8..], (ulong)(Length + SnapshotChunkFormat.TrailerBytes));
        WriteFramed(SnapshotChunkFormat.Trailer, trailer);
    }

    private void WriteFramed(uint length, ReadOnlySpan<byte> bytes)
    {
        buffer.WriteUInt32(length);
        buffer.WriteUInt32(SnapshotChunkFormat.Checksum(Length, length, bytes));
        buffer.WriteBytes(bytes);
        WriteBuffer();
    }

    private void WriteBuffer()
    {
        Invariant.Holds(file is not null, "a snapshot is written after its end");
        file.Write(Length, buffer.Written);
        Length += buffer.Length;
        buffer.Clear();
    }
}
