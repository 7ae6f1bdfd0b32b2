namespace Gache.Log.Files;

/// <summary>Keeps the other users of this machine away from a node's data. On Windows, files get the rights of their folder.</summary>
public static class PrivateFiles
{
    private const UnixFileMode OfOwner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    // The group does not count: an operator or Kubernetes (fsGroup) gives it its rights on purpose.
    private const UnixFileMode OfOthers = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <summary>Creates a folder that only this user can enter. Missing folders above it get the usual rights.</summary>
    /// <returns>The folder. If it exists, it stays as it is.</returns>
    public static DirectoryInfo CreateFolder(string folder) =>
        OperatingSystem.IsWindows() ? Directory.CreateDirectory(folder) : Directory.CreateDirectory(folder, OfOwner);

    /// <summary>Returns true if every user of this machine has some right to an existing file or folder.</summary>
    public static bool IsOpenToOthers(string path) => !OperatingSystem.IsWindows() && (File.GetUnixFileMode(path) & OfOthers) != 0;

    /// <summary>Takes all rights but the owner's from a file or folder, if this user may do that and the file system has rights.</summary>
    public static void Restrict(string path)
    {
        if (OperatingSystem.IsWindows()) return;
        try
        {
            UnixFileMode mode = File.GetUnixFileMode(path);
            if ((mode & UnixFileMode.StickyBit) == 0) File.SetUnixFileMode(path, mode & OfOwner); // a sticky folder is meant to be shared
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The node still works, and warns of a folder that others can enter.
        }
    }
}
