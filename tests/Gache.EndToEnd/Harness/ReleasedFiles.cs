using System.Formats.Tar;
using System.IO.Compression;

namespace Gache.EndToEnd.Harness;

/// <summary>The data folders and backups that released versions wrote.</summary>
/// <remarks>The archives have no sparse entries, which <see cref="TarReader"/> cannot read.</remarks>
internal static class ReleasedFiles
{
    /// <summary>Returns the path of a file of a version.</summary>
    public static string PathOf(string version, string file) =>
        Path.Combine(ServerBinary.Root, "tests/Gache.EndToEnd/Released", version, file);

    /// <summary>Unpacks an archive, and leaves holes instead of zeros. Each log file is 64 MiB long, and nearly empty.</summary>
    public static void Unpack(string version, string name, TestFolder folder)
    {
        using var entries = new TarReader(new GZipStream(File.OpenRead(PathOf(version, $"{name}.tar.gz")), CompressionMode.Decompress));
        byte[] block = new byte[64 << 10];
        while (entries.GetNextEntry() is { } entry)
        {
            if (entry.EntryType == TarEntryType.Directory)
            {
                Directory.CreateDirectory(folder[entry.Name]);
                continue;
            }

            using FileStream file = File.Create(folder[entry.Name]);
            file.SetLength(entry.Length);
            while (entry.DataStream?.ReadAtLeast(block, block.Length, throwOnEndOfStream: false) is int length and > 0)
            {
                if (block.AsSpan(0, length).ContainsAnyExcept((byte)0)) file.Write(block, 0, length);
                else file.Seek(length, SeekOrigin.Current);
            }
        }
    }
}
