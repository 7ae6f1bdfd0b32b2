using System.Runtime.CompilerServices;
using Gache.Archive.Objects;
using Gache.Log.Files;
using Gache.Primitives.Files;
using Gache.Replication.Archives;

namespace Gache.Archive.Stores;

/// <summary>Keeps objects as files that only this user may read.</summary>
/// <param name="root">The folder. It is created for its first object.</param>
internal sealed class FolderStore(string root) : IObjectStore
{
    /// <summary>A node may use the same disk, and takes no writes when that is full.</summary>
    private const long LeastFreeBytes = 512 << 20;

    private const ulong LeastFreeInodes = 10_000;

    /// <summary>Returns true if a file system has too few inodes left for a node. Some without a limit report none as free.</summary>
    public static bool LacksInodes(ulong total, ulong free) => free > 0 && free < Math.Min(LeastFreeInodes, total / 2);

    /// <inheritdoc/>
    public string AddressOf(string name) => Path.Join(root, name);

    /// <inheritdoc/>
    public async IAsyncEnumerable<string> ListAsync(string folder, string after, [EnumeratorCancellation] CancellationToken cancel)
    {
        await Task.Yield(); // a large folder takes long, and the deletion of old objects must hold up no round
        string[]? names = Use(AddressOf(folder), path => new DirectoryInfo(path).EnumerateFileSystemInfos()
            .Select(static one => one is DirectoryInfo ? one.Name + "/" : one.Name)
            .Where(name => string.CompareOrdinal(name, after) > 0)
            .Order(StringComparer.Ordinal)
            .ToArray());
        foreach (string name in names ?? [])
        {
            cancel.ThrowIfCancellationRequested();
            yield return name;
        }
    }

    /// <inheritdoc/>
    public Task<Stream?> OpenAsync(string name, CancellationToken cancel) =>
        Task.Run(() => Use<Stream>(AddressOf(name), File.OpenRead), cancel);

    /// <inheritdoc/>
    public IUpload Create(string name) => new Upload(Path.GetFullPath(AddressOf(name)));

    /// <inheritdoc/>
    public Task DeleteAsync(string name, CancellationToken cancel) => Task.FromResult(Use(AddressOf(name), static path =>
    {
        File.Delete(path);
        string folder = Path.GetDirectoryName(path)!;
        if (!Directory.EnumerateFileSystemEntries(folder).Any()) Directory.Delete(folder);
        return path;
    }));

    /// <summary>Returns null if the path does not exist. A path that may not be read is never taken for that.</summary>
    private static T? Use<T>(string path, Func<string, T> work) where T : class
    {
        try
        {
            return work(path);
        }
        catch (IOException missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new ArchiveException(ArchiveFault.Refused, $"{path} cannot be used: {failure.Message}");
        }
    }

    /// <summary>Writes a file under another name, which it gets when it is synced.</summary>
    private sealed class Upload(string path) : IUpload
    {
        private OutputFile? file;

        public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel) => Do(() =>
        {
            string folder = Path.GetDirectoryName(path)!;
            if (file is null) CreateFolder(folder);
            if (file is null && RealFileSystem.CountInodes(folder) is var (total, free) && LacksInodes(total, free))
            {
                throw new IOException($"the disk has only {free} of {total} inodes left, and a node may need them. "
                    + "Delete other files, but none of the archive or of a node. Or use another disk. "
                    + "With a longer --interval, the archive creates fewer files");
            }

            if (RealFileSystem.Instance.FreeBytes(folder) < LeastFreeBytes) throw new IOException("the disk has less than 512 MiB left");
            (file ??= OutputFile.Open(path, isSecret: true)).Write(bytes.Span);
        });

        public Task FinishAsync(CancellationToken cancel) => Do(file!.Finish).AsTask();

        public ValueTask DisposeAsync() => Do(() => file?.Dispose());

        private static void CreateFolder(string folder)
        {
            if (Directory.Exists(folder)) return;
            string parent = Path.GetDirectoryName(folder)!;
            CreateFolder(parent);
            Directory.CreateDirectory(folder);
            RealFileSystem.Instance.SyncFolder(parent);
        }

        private ValueTask Do(Action work)
        {
            try
            {
                work();
                return default;
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or FileFailedException)
            {
                throw new ArchiveException(ArchiveFault.Refused, $"{Path.GetDirectoryName(path)} cannot be written: {failure.Message}");
            }
        }
    }
}
