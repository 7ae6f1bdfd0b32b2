using Gache.Log.Files;

namespace Gache.Log.Past;

/// <summary>The folder for segments and snapshots that no start needs any more. See DESIGN.md, "The past". Any thread may use it.</summary>
/// <param name="files">The disk.</param>
/// <param name="folder">The folder. It is created for its first file.</param>
public sealed class PastFolder(IFileSystem files, string folder)
{
    /// <summary>The name of the folder, which lies beside that of the log.</summary>
    public const string Name = "past";

    private volatile bool isKeeping;
    private long retired;

    /// <summary>True if old files move here. Otherwise they are deleted.</summary>
    public bool IsKeeping
    {
        get => isKeeping;
        set => isKeeping = value;
    }

    /// <summary>The number of files that were moved here or deleted since the log was opened.</summary>
    public long Retired => Interlocked.Read(ref retired);

    /// <summary>Returns the paths of all files, in ordinal order.</summary>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public IReadOnlyList<string> List() => files.Exists(folder) ? [.. files.List(folder).Select(name => Path.Combine(folder, name))] : [];

    /// <summary>Deletes a file of this folder.</summary>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public void Delete(string path) => files.Delete(path);

    /// <summary>Removes an old file from its folder, which the caller must sync.</summary>
    /// <param name="path">The file.</param>
    /// <param name="name">Its name here, if it is kept.</param>
    internal void Retire(string path, string name)
    {
        if (!isKeeping || !TryKeep(path, name)) files.Delete(path);
        Interlocked.Increment(ref retired);
    }

    private bool TryKeep(string path, string name)
    {
        try
        {
            if (!files.Exists(folder)) DurableFolder.Create(files, folder);
            files.Rename(path, Path.Combine(folder, name));
            return true;
        }
        catch (FileFailedException failure) when (failure.Operation is FileOperation.CreateFolder or FileOperation.Rename)
        {
            return false; // a full disk may have no space for a new name, and the past must never end a node
        }
    }
}
