namespace Gache.Log.Files;

/// <summary>An open file that is read and written at given offsets. Several threads may use it at once.</summary>
public interface IFile : IDisposable
{
    /// <summary>The path with which the file was opened.</summary>
    string Path { get; }

    /// <summary>The current size in bytes.</summary>
    long Length { get; }

    /// <summary>
    /// The offset from which the file is only reserved. That part reads as zeros, also after a power failure.
    /// It is <see cref="Length"/> if the system cannot tell.
    /// </summary>
    long WrittenLength { get; }

    /// <summary>Reads until <paramref name="into"/> is full or the file ends.</summary>
    /// <returns>How many bytes were read.</returns>
    /// <exception cref="FileFailedException">The read failed.</exception>
    int Read(long offset, Span<byte> into);

    /// <summary>Fills <paramref name="into"/> if the system has all these bytes in memory. Otherwise it returns false at once.</summary>
    bool TryReadCached(long offset, Span<byte> into) => false;

    /// <summary>Writes all the bytes. The file grows if they go beyond its end.</summary>
    /// <exception cref="FileFailedException">The write failed, perhaps after a part of the bytes (P3: never retried).</exception>
    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Returns when everything written before is in stable storage, and with it the file size that is needed to read it (fdatasync).</summary>
    /// <exception cref="FileFailedException">The sync failed (P3: never retried).</exception>
    void Sync();

    /// <summary>Lets the disk begin with what was written, so that the next <see cref="Sync"/> is short. It promises nothing.</summary>
    void BeginWriteback()
    {
    }

    /// <summary>Closes a file that was deleted, and frees its space so that it does not delay the syncs of other files.</summary>
    void Discard() => Dispose();

    /// <summary>Makes later reads come from the disk, as far as the system allows. Otherwise cached pages would hide damage on the disk.</summary>
    void ForgetCached();
}
