using Gache.Lifecycle;
using Gache.Log.Files;
using Gache.Simulation.Files;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Disks;

/// <summary>Changes one byte of one file, like a disk that returns other data than it was given.</summary>
internal static class Rot
{
    // The type and length of a batch head, as a record has them (src/Gache.Log/DESIGN.md).
    private static readonly byte[] BatchHead = [24, 0, 0, 1];

    /// <summary>Changes a random byte in a random file of a data folder.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="folder">The identity in the folder.</param>
    /// <param name="random">The random source.</param>
    /// <returns>The file and offset in words; null if there was no byte that may be changed.</returns>
    public static string? Spread(SimulatedFileSystem disk, FolderIdentity folder, SeededRandom random)
    {
        var data = new DataFolder(new OverlayFileSystem(disk), Machine.DataFolder);
        string log = data.LogOf(folder.Node);
        string place = random.Pick([Machine.DataFolder, log, log, data.SnapshotsOf(folder.Node)]);
        string[] paths = [.. disk.List(place).Select(name => $"{place}/{name}")];
        if (paths.Length == 0) return null;
        string path = random.Pick(paths);
        using IFile file = disk.Open(path);
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes);
        int end = path.StartsWith(log, StringComparison.Ordinal)
            && path == paths.Last(other => other.StartsWith(log, StringComparison.Ordinal)
                && other.EndsWith(".log", StringComparison.Ordinal))
            ? ProvenEnd(bytes) : bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        if (end <= 0) return null;
        int offset = random.Next(end);
        disk.Corrupt(path, offset, (byte)random.Next(1, 256));
        return $"byte {offset} of {path}";
    }

    // A wrong byte can make the last batch look torn (P4), so it stays intact. So does the one before, in case
    // something else looks like a batch head. A segment without a batch has only its head.
    private static int ProvenEnd(ReadOnlySpan<byte> segment)
    {
        int last = segment.LastIndexOf(BatchHead);
        return last < 0 ? segment.LastIndexOfAnyExcept((byte)0) + 1 : Math.Max(0, segment[..last].LastIndexOf(BatchHead) - sizeof(uint));
    }
}
