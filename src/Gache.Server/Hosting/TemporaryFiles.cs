using Gache.Log.Files;
using Microsoft.Win32.SafeHandles;

namespace Gache.Server.Hosting;

/// <summary>The disk of a temporary node. No later process reads its files, so they are never synced and reserve no space.</summary>
internal sealed class TemporaryFiles : IFileSystem
{
    private readonly RealFileSystem disk = RealFileSystem.Instance;

    /// <inheritdoc/>
    public IFile Open(string path) => new UnsyncedFile(disk.Open(path));

    /// <inheritdoc/>
    public IFile Create(string path, long sizeBytes)
    {
        IFile file = disk.Create(path, 0);
        try
        {
            using SafeFileHandle handle = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
            RandomAccess.SetLength(handle, sizeBytes); // the whole file is a hole
            return new UnsyncedFile(file);
        }
        catch (IOException failure)
        {
            file.Dispose();
            disk.Delete(path);
            throw new FileFailedException(FileOperation.Create, path, failure.HResult, failure.Message, failure);
        }
    }

    /// <inheritdoc/>
    public void SyncFolder(string folder)
    {
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string folder) => disk.List(folder);

    /// <inheritdoc/>
    public IReadOnlyList<string> ListFolders(string folder) => disk.ListFolders(folder);

    /// <inheritdoc/>
    public bool Exists(string path) => disk.Exists(path);

    /// <inheritdoc/>
    public void CreateFolder(string folder) => disk.CreateFolder(folder);

    /// <inheritdoc/>
    public void Rename(string from, string to) => disk.Rename(from, to);

    /// <inheritdoc/>
    public void Delete(string path) => disk.Delete(path);

    /// <inheritdoc/>
    public long FreeBytes(string folder) => disk.FreeBytes(folder);

    private sealed class UnsyncedFile(IFile file) : IFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public long WrittenLength => file.WrittenLength;

        public int Read(long offset, Span<byte> into) => file.Read(offset, into);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void Sync()
        {
        }

        public void ForgetCached() => file.ForgetCached();

        public void Dispose() => file.Dispose();
    }
}
