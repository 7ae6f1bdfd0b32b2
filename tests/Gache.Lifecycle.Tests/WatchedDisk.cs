using Gache.Log.Files;

namespace Gache.Lifecycle.Tests;

/// <summary>A disk on which a test can watch or hold new files and syncs.</summary>
internal sealed class WatchedDisk(IFileSystem disk) : IFileSystem
{
    /// <summary>Called with the path of a file before it is created.</summary>
    public Action<string> BeforeCreate { get; init; } = static _ => { };

    /// <summary>Called in the place of a file's sync.</summary>
    public Action<IFile> Sync { get; init; } = static file => file.Sync();

    public IFile Open(string path) => new WatchedFile(disk.Open(path), Sync);

    public IFile Create(string path, long sizeBytes)
    {
        BeforeCreate(path);
        return new WatchedFile(disk.Create(path, sizeBytes), Sync);
    }

    public void SyncFolder(string folder) => disk.SyncFolder(folder);

    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    public IReadOnlyList<string> ListFolders(string folder) => disk.ListFolders(folder);

    public bool Exists(string path) => disk.Exists(path);

    public void CreateFolder(string folder) => disk.CreateFolder(folder);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public long FreeBytes(string folder) => disk.FreeBytes(folder);

    private sealed class WatchedFile(IFile file, Action<IFile> sync) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public long WrittenLength => file.WrittenLength;

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void Sync() => sync(file);

        public void ForgetCached() => file.ForgetCached();

        public void Dispose() => file.Dispose();
    }
}
