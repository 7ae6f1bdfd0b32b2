using Gache.Log.Files;

namespace Gache.Cli.StandIn;

/// <summary>The next content of a file. It is complete and synced under another name before it replaces the file.</summary>
internal sealed class DraftFile : IDisposable
{
    private readonly FileStream content;
    private bool isPublished;

    /// <summary>Writes the draft. Its name is always the same, so kills leave at most one. Its lock keeps other servers out.</summary>
    /// <param name="path">The file to replace.</param>
    /// <param name="write">Writes the content.</param>
    /// <param name="original">The draft gets the permissions of this file, if it exists; null for the file to replace.</param>
    public DraftFile(string path, Action<Stream> write, string? original = null)
    {
        original ??= path;
        string folder = Path.GetDirectoryName(path)!;
        CreateFolder(folder);
        content = Create(Path.Combine(folder, $"temp-gache-{Path.GetFileName(path)}.part"));
        try
        {
            if (!OperatingSystem.IsWindows() && File.Exists(original))
                File.SetUnixFileMode(content.SafeFileHandle, File.GetUnixFileMode(original) | UnixFileMode.UserWrite);

            write(content);
            content.Flush(flushToDisk: true);
            Result = RedisFile.Of(path, content);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The file after <see cref="Publish"/>.</summary>
    public RedisFile Result { get; }

    /// <summary>Creates or empties a file, and locks it. It can be renamed or deleted while it is open.</summary>
    public static FileStream Create(string path) =>
        new(path, FileMode.Create, FileAccess.ReadWrite, OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None, bufferSize: 0);

    /// <summary>Creates a folder and those above it, so that they outlive a power failure.</summary>
    public static void CreateFolder(string folder)
    {
        if (Directory.Exists(folder)) return;
        CreateFolder(Path.GetDirectoryName(folder)!);
        Directory.CreateDirectory(folder);
        SyncName(folder);
    }

    /// <summary>Syncs the folder that has, or had, a path.</summary>
    public static void SyncName(string path) => RealFileSystem.Instance.SyncFolder(Path.GetDirectoryName(path)!);

    /// <summary>Copies the content.</summary>
    public void CopyTo(Stream target)
    {
        content.Position = 0;
        content.CopyTo(target);
    }

    /// <summary>Replaces the file.</summary>
    public void Publish()
    {
        File.Move(content.Name, Result.FullName, overwrite: true);
        isPublished = true;
        content.Dispose();
        SyncName(Result.FullName);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        using (content)
        {
            if (!isPublished) File.Delete(content.Name);
        }
    }
}
