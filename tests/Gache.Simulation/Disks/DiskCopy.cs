using Gache.Log.Files;

namespace Gache.Simulation.Disks;

/// <summary>
/// Copies a data folder, as an operator does with <c>cp -r</c> while the node is down. The copy may be put back much later.
/// </summary>
internal static class DiskCopy
{
    /// <summary>Copies a folder with its subfolders to another disk, and syncs them there.</summary>
    public static void Copy(IFileSystem from, IFileSystem to, string folder)
    {
        to.CreateFolder(folder);
        foreach (string name in from.List(folder))
        {
            string path = Path.Combine(folder, name);
            using IFile source = from.Open(path);
            byte[] bytes = new byte[source.Length];
            source.Read(0, bytes);
            using IFile copy = to.Create(path, bytes.Length);
            copy.Write(0, bytes);
            copy.Sync();
        }

        foreach (string name in from.ListFolders(folder)) Copy(from, to, Path.Combine(folder, name));
        to.SyncFolder(folder);
        string above = Path.GetDirectoryName(folder) ?? "";
        if (above.Length > 0) to.SyncFolder(above);
    }
}
