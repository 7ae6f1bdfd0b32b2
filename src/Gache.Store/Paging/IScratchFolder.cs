namespace Gache.Store.Paging;

/// <summary>Creates the files for data that has left memory. They are never synced, and no later process reads them.</summary>
public interface IScratchFolder
{
    /// <summary>Creates a file, and reserves its space. Returns null if the disk lacks that space. Any thread may call this.</summary>
    /// <param name="bytes">The size of the file.</param>
    IScratchFile? TryCreate(long bytes);
}

/// <summary>A file of an <see cref="IScratchFolder"/>. Several threads may use it at once. Disposing it frees its space.</summary>
public interface IScratchFile : IDisposable
{
    /// <summary>Fills a buffer.</summary>
    /// <exception cref="IOException">The read failed.</exception>
    void Read(long offset, Span<byte> into);

    /// <summary>Fills a buffer if that needs no wait for the disk. Otherwise it returns false.</summary>
    bool TryReadCached(long offset, Span<byte> into);

    /// <summary>Writes bytes.</summary>
    /// <exception cref="IOException">The write failed.</exception>
    void Write(long offset, ReadOnlySpan<byte> bytes);
}
