using Gache.Log.Files;
using Gache.Replication;

namespace Gache.Node.Saves;

/// <summary>A queue on the disk for pages of a backup that the client has not read yet. Most backups never create its file.</summary>
/// <param name="create">Creates a file that has no name; null if the node has no disk.</param>
/// <param name="status">Returns the node's status, with its free disk space.</param>
internal sealed class BackupSpool(Func<IFile>? create, Func<ReplicaStatus> status) : IDisposable
{
    private const int PieceBytes = 64 * 1024;

    private static readonly long ReservedBytes = 2 * new ReplicaOptions().ReservedDiskBytes;

    /// <summary>All spools of a node have the same name for a moment.</summary>
    private static readonly Lock Creating = new();

    private IFile? file;
    private byte[] piece = [];
    private long maxBytes;
    private long written;
    private long read;

    /// <summary>True if all that was written has been read.</summary>
    public bool IsEmpty => read == written;

    /// <summary>True if another page leaves enough space for the log and the next snapshot.</summary>
    /// <remarks>The status lags by half a second, so the file also stays within the space that was spare at its begin.</remarks>
    public bool HasSpace => create is not null && SpareBytes > 0 && (file is null || written < maxBytes);

    /// <summary>True if it takes disk space.</summary>
    public bool HasFile => file is not null;

    private long SpareBytes => SpareBytesOf(status());

    /// <summary>Returns the disk space that a node's log and its next snapshot do not need, in bytes. It may be negative.</summary>
    public static long SpareBytesOf(ReplicaStatus status) =>
        status.FreeDiskBytes - ReservedBytes - (status.DataBytes / 8 * 9);

    /// <summary>Appends a page. Call this only if <see cref="HasSpace"/> is true.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public void Write(ReadOnlySpan<byte> page)
    {
        if (file is null)
            lock (Creating) (maxBytes, piece, file) = (SpareBytes, new byte[PieceBytes], create!());

        file.Write(written, page);
        written += page.Length;
    }

    /// <summary>Takes the oldest bytes. They are valid until the next call.</summary>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public ReadOnlySpan<byte> Read()
    {
        Span<byte> bytes = piece.AsSpan(0, (int)Math.Min(PieceBytes, written - read));
        file!.Read(read, bytes); // the client checks the checksums
        read += bytes.Length;
        if (IsEmpty) read = written = 0;
        return bytes;
    }

    /// <inheritdoc/>
    public void Dispose() => file?.Dispose();
}
