using Gache.Log.Files;
using Gache.Store;
using Gache.Store.Paging;

namespace Gache.Replication.Paging;

/// <summary>The place for the data that a store does not hold in memory. Its files have no names, so they go with the process.</summary>
/// <param name="Files">The file system.</param>
/// <param name="Folder">The directory of the scratch files.</param>
public sealed record ScratchSpace(IFileSystem Files, string Folder) : IScratchFolder
{
    /// <summary>The directory that <c>TMPDIR</c> names, for a tool that writes no local files of its own.</summary>
    public static ScratchSpace Temporary => new(RealFileSystem.Instance, Path.GetTempPath());

    /// <summary>The memory for the stores of a tool, in bytes. A tool may run in the small container of a node.</summary>
    public long MemoryBytes { get; init; } = Math.Min(256 << 20, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    /// <summary>The disk space that the tool's result needs, in bytes; 0 if it is unknown.</summary>
    public long ResultBytes { get; init; }

    /// <summary>The disk space that must stay free beside that, in bytes. A node needs it for its log.</summary>
    public long ReservedBytes { get; init; } = 64 << 20;

    /// <summary>The name that a file has while it is created; null for a random one, in a directory that others use, too.</summary>
    public string? Name { get; init; }

    /// <summary>Times the reads from the system's cache.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Lets the store of a tool keep the data here that exceeds its memory.</summary>
    /// <param name="store">The store.</param>
    /// <param name="stores">The number of stores that share <see cref="MemoryBytes"/>.</param>
    public void Attach(KeyValueStore store, int stores = 1) =>
        (store.Pager.Folder, store.Pager.BudgetBytes) = (this, MemoryBytes / stores);

    /// <inheritdoc/>
    public IScratchFile? TryCreate(long bytes)
    {
        try
        {
            return HasRoomFor(bytes) ? new PagedFile(Create(bytes), Time) : null;
        }
        catch (FileFailedException)
        {
            return null;
        }
    }

    internal bool HasRoomFor(long bytes) => Files.FreeBytes(Folder) - bytes >= ResultBytes + ReservedBytes;

    internal IFile Create(long bytes)
    {
        string path = Path.Combine(Folder, Name ?? $"gache-scratch-{Path.GetRandomFileName()}");
        if (Files.Exists(path)) Files.Delete(path); // left by a process that ended between the next two calls
        IFile file = Files.Create(path, bytes);
        Files.Delete(path);
        return file;
    }

    private sealed class PagedFile(IFile file, TimeProvider time) : IScratchFile
    {
        private const int WritebackBytes = 1 << 20;
        private const int MaxCachedBytes = 256 << 10;
        private const int SkippedAfterSlowRead = 256;

        private static readonly TimeSpan SlowRead = TimeSpan.FromMicroseconds(500);

        private long unwrittenBytes;
        private int skipped;

        public void Read(long offset, Span<byte> into)
        {
            if (file.Read(offset, into) < into.Length) throw new IOException($"{file.Path} is too short");
        }

        /// <remarks>Some file systems and sandboxes wait although they are asked not to.</remarks>
        public bool TryReadCached(long offset, Span<byte> into)
        {
            if (into.Length > MaxCachedBytes || skipped-- > 0) return false;
            long began = time.GetTimestamp();
            bool isRead = file.TryReadCached(offset, into);
            skipped = time.GetElapsedTime(began) > SlowRead ? SkippedAfterSlowRead : 0;
            return isRead;
        }

        /// <remarks>The system would write many changed pages out at once, and the log's syncs would wait for that.</remarks>
        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            file.Write(offset, bytes);
            if ((unwrittenBytes += bytes.Length) < WritebackBytes) return;
            file.BeginWriteback();
            unwrittenBytes = 0;
        }

        public void Dispose() => file.Discard();
    }
}
