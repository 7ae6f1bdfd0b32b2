namespace Gache.Log.Files;

/// <summary>The operations that a log and its snapshots need from a disk. The disk is real, or simulated with faults.</summary>
/// <remarks>All calls are synchronous, so call them from a thread that may block. A name is durable only after <see cref="SyncFolder"/>.</remarks>
public interface IFileSystem
{
    /// <summary>Opens an existing file for reading and writing.</summary>
    /// <exception cref="FileFailedException">It does not exist or cannot be opened.</exception>
    IFile Open(string path);

    /// <summary>Creates a new file of <paramref name="sizeBytes"/> zero bytes. Reserves the space for them if the system can.</summary>
    /// <exception cref="FileFailedException">The file exists already, or the volume is full.</exception>
    IFile Create(string path, long sizeBytes);

    /// <summary>Makes creations, renames and deletions in this folder durable.</summary>
    /// <exception cref="FileFailedException">The sync failed. The changes may not be durable (P3).</exception>
    void SyncFolder(string folder);

    /// <summary>Returns the names of the files in a folder, without path, in ordinal order.</summary>
    /// <exception cref="FileFailedException">The folder cannot be read.</exception>
    IReadOnlyList<string> List(string folder);

    /// <summary>Returns the names of the folders in a folder, without path, in ordinal order.</summary>
    /// <exception cref="FileFailedException">The folder cannot be read.</exception>
    IReadOnlyList<string> ListFolders(string folder);

    /// <summary>Returns true if the path is a file or a folder.</summary>
    bool Exists(string path);

    /// <summary>Creates a folder and the missing ones above it. Does nothing if it exists. The caller syncs the folder above.</summary>
    /// <exception cref="FileFailedException">The folder cannot be created.</exception>
    void CreateFolder(string folder);

    /// <summary>Renames a file within its volume. Atomically replaces a file that has the new name.</summary>
    /// <exception cref="FileFailedException">The file cannot be renamed.</exception>
    void Rename(string from, string to);

    /// <summary>Deletes a file. Anyone who has it open can continue to read it.</summary>
    /// <exception cref="FileFailedException">The file does not exist or cannot be deleted.</exception>
    void Delete(string path);

    /// <summary>Returns how many more bytes can be written to the volume of this folder.</summary>
    /// <exception cref="FileFailedException">The free space cannot be determined.</exception>
    long FreeBytes(string folder);
}
