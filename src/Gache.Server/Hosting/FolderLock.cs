using System.Globalization;
using Gache.Log.Files;

namespace Gache.Server.Hosting;

/// <summary>Keeps a second process out of a data folder (P7), and tells it which process holds the folder.</summary>
/// <remarks>
/// The operating system locks an open file, so the lock always ends with the process, even after a crash. A file beside it has the process id of the
/// holder.
/// </remarks>
internal sealed class FolderLock : IDisposable
{
    /// <summary>The locked file. It stays when its process is killed.</summary>
    public const string LockName = "lock";

    /// <summary>The file with the process id. It stays, too.</summary>
    public const string HolderName = "lock.holder";

    /// <summary>The folder that each new ext4 file system has.</summary>
    public const string OfDisk = "lost+found";

    private readonly FileStream file;

    private FolderLock(FileStream file) => this.file = file;

    /// <summary>Takes the lock, and creates the folder if it is missing. A folder without data becomes private.</summary>
    /// <returns>Null if this process has the lock now; else the reason, and what to do.</returns>
    public static string? Take(string folder, out FolderLock? taken, string option = "--raft-dir")
    {
        taken = null;
        string holder = Path.Combine(folder, HolderName);
        try
        {
            if (Obstacle(folder, option) is { } obstacle) return obstacle;
            PrivateFiles.CreateFolder(folder);
            if (PrivateFiles.IsOpenToOthers(folder) && !DataIn(folder).Any()) PrivateFiles.Restrict(folder);
            taken = new FolderLock(new FileStream(Path.Combine(folder, LockName), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
            File.WriteAllText(holder, Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
            foreach (string name in (string[])[LockName, HolderName]) PrivateFiles.Restrict(Path.Combine(folder, name));
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            taken?.Dispose();
            return $"the data directory {folder} is not writable for this user. "
                + $"Change its owner, or choose another directory with {option}";
        }
        catch (IOException failure)
        {
            taken?.Dispose();
            return IsHeld(folder)
                ? $"the data directory {folder} is in use by {HolderOf(holder)}. Each node needs its own directory: "
                    + $"stop the other node, or choose another directory with {option}"
                : $"the data directory {folder} cannot be used: {failure.Message}";
        }
    }

    /// <summary>Returns a warning if other users can enter an existing data folder; else null.</summary>
    public static string? WarningOf(string folder) => PrivateFiles.IsOpenToOthers(folder)
        ? $"other users of this machine can read the data directory: run chmod 700 {folder}"
        : null;

    /// <summary>Returns what is in a folder, except what a new disk has, and the files of the lock.</summary>
    public static IEnumerable<string> DataIn(string folder) => Directory.Exists(folder)
        ? Directory.EnumerateFileSystemEntries(folder).Where(path => Path.GetFileName(path) is not (OfDisk or LockName or HolderName))
        : [];

    /// <inheritdoc/>
    public void Dispose() => file.Dispose();

    /// <summary>Returns an error text if a file or a broken link stands in place of the folder or of one above it; null if none does.</summary>
    private static string? Obstacle(string folder, string option)
    {
        string? part = folder;
        while (part is not null && !Directory.Exists(part) && !File.Exists(part)) part = Path.GetDirectoryName(part); // a broken link exists as a file
        if (part is null || Directory.Exists(part)) return null;
        if (File.ResolveLinkTarget(part, returnFinalTarget: true) is { } target && !File.Exists(target.FullName))
            return $"the data directory {folder} does not exist: {part} is a link to {target.FullName}, which does not exist. If that directory is on another disk, mount the disk first";
        return part == folder
            ? $"the data directory {folder} is a file; choose another path with {option}"
            : $"the data directory {folder} cannot be created, because {part} is a file; choose another path with {option}";
    }

    /// <summary>Returns true if a process has the lock of a folder.</summary>
    public static bool IsHeld(string folder)
    {
        try
        {
            using var probe = new FileStream(Path.Combine(folder, LockName), FileMode.Open, FileAccess.ReadWrite, FileShare.None);
            return false;
        }
        catch (IOException missing) when (missing is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private static string HolderOf(string holder)
    {
        try
        {
            return $"process {File.ReadAllText(holder).Trim()}";
        }
        catch (IOException)
        {
            return "another process";
        }
    }
}
