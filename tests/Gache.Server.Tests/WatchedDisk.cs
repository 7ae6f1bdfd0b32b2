using Gache.Log.Files;

namespace Gache.Server.Tests;

/// <summary>The real disk, with an action in the place of each file's sync.</summary>
internal sealed class WatchedDisk(Action sync) : IFileSystem
{
    private readonly RealFileSystem disk = RealFileSystem.Instance;

    public IFile Open(string path) => new WatchedFile(disk.Open(path), sync);

    public IFile Create(string path, long sizeBytes) => new WatchedFile(disk.Create(path, sizeBytes), sync);

    public void SyncFolder(string folder) => disk.SyncFolder(folder);

    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    public IReadOnlyList<string> ListFolders(string folder) => disk.ListFolders(folder);

    public bool Exists(string path) => disk.Exists(path);

    public void CreateFolder(string folder) => disk.CreateFolder(folder);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string path) => disk.Delete(path);

    public long FreeBytes(string folder) => disk.FreeBytes(folder);

    private sealed class WatchedFile(IFile file, Action sync) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public long WrittenLength => file.WrittenLength;

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void Sync() => sync();

        public void ForgetCached() => file.ForgetCached();

        public void Dispose() => file.Dispose();
    }
}
